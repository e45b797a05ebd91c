// SPDX-License-Identifier: MIT
/* file_naming.c - see file_naming.h */
#include "daemon/rpc/edit/file_naming.h"
#include "base/cleanup.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/history/plan_runner.h"
#include "daemon/rpc/save_wait.h"
#include "os/path_field.h"
#include "replica/tree/view/trash.h"

#define EXTENSION_MAX 16

json_t *file_naming_stamp(const struct edit *edit)
{
	struct entry_stamp stamp = {0};

	assert(edit->exists);
	entry_stamp_add(&stamp, &edit->entry, &edit->st);
	return entry_stamp_text(&stamp);
}

enum err file_naming_check_replace(void *arg, struct node *n)
{
	struct edit *edit = arg;
	const enum err e = edit_check_entry(edit, n);

	if (e || !edit->exists)
		return e;
	if (edit->entry.type != TYPE_FILE)
		return edit_refuse(edit->a, ERR_REFUSED, "only a regular file can be replaced");
	json_auto_t *stamp = file_naming_stamp(edit);
	const struct bytes shown = bytes_text(field_text(edit->a->parameters, "stamp"));

	if (!stamp || !bytes_prefix(bytes_text(json_string_value(stamp)), shown))
		return edit_refuse(edit->a, ERR_STALE, ENTRY_STAMP_CHANGED);
	return ERR_OK;
}

/* Compare the upload with an open file.  A file that cannot be read counts as different. */
static bool has_same_bytes(const struct file_naming *upload, uint64_t file)
{
	const uint32_t half = FILE_NAMING_BUFFER_BYTES / 2;
	struct host *h = upload->edit->host;
	uint32_t len = 1, other_len;

	for (uint64_t off = 0; len; off += len) {
		if (host_read(h, upload->file, off, half, 0, true, upload->buffer, &len))
			return false;
		if (host_read(h, file, off, half, 0, true, upload->buffer + half, &other_len))
			return false;
		if (len != other_len || memcmp(upload->buffer, upload->buffer + half, len) != 0)
			return false;
	}
	return true;
}

/* Return true if an existing file has the uploaded contents, so that the upload can be dropped. */
static bool is_duplicate(const struct file_naming *upload, const struct edit *other)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = other->entry.id};
	struct host *h = other->host;

	assert(other->exists);
	if (other->entry.type != TYPE_FILE || other->st.size != upload->size)
		return false;
	if (host_step(h, &ev))
		return false;
	if (!other->st.unsealed && upload->size)
		(void)!plan_runner_fetch(h, other->entry.file, other->st.a.version);
	const bool is_same = has_same_bytes(upload, ev.open.file);

	return !host_release(h, ev.open.file, false) && is_same;
}

/* Check the name again.  The user who has trashed its directory has not seen the upload. */
static enum err check_destination(void *arg, struct node *n)
{
	struct edit *edit = arg;

	if (trash_locate(node_view(n), edit->at.parent, NULL) == TRASH_ENTRY)
		return edit_refuse(edit->a, ERR_STALE, "its directory was moved to the trash");
	return edit_check_name(edit, n);
}

static enum err link_as(const struct file_naming *upload, struct edit *edit, struct bytes name)
{
	struct event ev = {
		.kind = EV_LINK, .by_daemon = true, .link = {upload->inode, edit->at.parent, name}};

	assert(!edit->lacks_parent); /* Otherwise edit->at is a directory above the file. */
	return host_step_if(edit->host, &ev, check_destination, edit);
}

/* Turn "/a.jpg" into "/a (2).jpg", and shorten the name if necessary.  The caller frees it. */
static char *numbered(const char *path, unsigned number)
{
	const char *name = basename(path), *extension = strrchr(name + 1, '.');
	char suffix[EXTENSION_MAX + 16], *result;

	if (!extension || strlen(extension) > EXTENSION_MAX)
		extension = name + strlen(name);
	const int len =
		snprintf(suffix, sizeof(suffix), " (%u)%.*s", number, EXTENSION_MAX, extension);
	const char *end = name + MIN(extension - name, NAME_BYTES_MAX - len);

	while (end > name && (*end & 0xc0) == 0x80)
		end--;
	if (number == 1)
		return asprintf(&result, "%s", path) < 0 ? NULL : result;
	return asprintf(&result, "%.*s%s", (int)(end - path), path, suffix) < 0 ? NULL : result;
}

static enum err keep_both(const struct file_naming *upload)
{
	for (unsigned number = 1;; number++) {
		auto_free char *path = numbered(upload->edit->path, number);
		struct edit edit;
		enum err e =
			path ? edit_begin(upload->edit->a, path, false, &edit) : fail(ERR_NOMEM);

		if (e)
			return e;
		/* A directory that has taken the name of a link's may be somebody else's. */
		const bool is_other = method_text(edit.a, "link") &&
				      !inode_equal(edit.at.parent, upload->edit->at.parent);

		if (edit.lacks_parent || is_other) /* It existed when the upload began. */
			return edit_refuse(edit.a, ERR_STALE,
					   "its directory was renamed or deleted");
		e = edit.exists ? ERR_EXIST : link_as(upload, &edit, edit.at.name);
		if (e == ERR_EXIST && !(edit.exists && is_duplicate(upload, &edit)))
			continue;
		if (e && e != ERR_EXIST)
			return e;
		edit.a->result =
			json_pack("{s:o*, s:o*}", "duplicate", e ? json_true() : NULL, "name_hex",
				  number > 1 ? path_field_hex(basename(path)) : NULL);
		return ERR_OK;
	}
}

/* A replaced file reaches the history only once its writes are a version. */
static bool is_saved(const struct edit *edit)
{
	host_lock(edit->host);
	const bool is_written = node_is_written(host_node(edit->host), edit->entry.id);

	host_unlock(edit->host);
	return !is_written;
}

/* A rename would give the old database's journal to the new one. */
static enum err replace_database(const struct file_naming *upload)
{
	const struct place at = upload->edit->at;
	struct event ev = {.kind = EV_UNLINK, .by_daemon = true, .name = {at.parent, at.name}};
	enum err e = host_step_if(upload->edit->host, &ev, file_naming_check_replace, upload->edit);

	e = e ? e : edit_remove_journals(upload->edit);
	return e ? e : link_as(upload, upload->edit, at.name);
}

enum err file_naming_give(const struct file_naming *upload)
{
	const struct place at = upload->edit->at;
	const struct bytes temporary = bytes_text(upload->temporary);
	struct event rename = {.kind = EV_RENAME,
			       .by_daemon = true,
			       .rename = {at.parent, at.parent, temporary, at.name, 0}};
	struct event undo = {.kind = EV_UNLINK, .by_daemon = true, .name = {at.parent, temporary}};

	if (upload->if_taken == TAKEN_KEEP_BOTH)
		return keep_both(upload);
	if (upload->if_taken == TAKEN_FAIL ||
	    !upload->edit->exists) /* A link never replaces an entry. */
		return link_as(upload, upload->edit, at.name);
	/* The file may have been saved again during the upload. */
	if (save_wait_for(upload->edit->a, upload->edit->a->folder,
			  (struct saves_query){.inode = upload->edit->entry.id}))
		return fail(ERR_CLOSED);
	if (!is_saved(upload->edit))
		return edit_refuse(upload->edit->a, ERR_STALE, edit_why_written(upload->edit->a));
	if (upload->edit->has_journal)
		return replace_database(upload);
	enum err e = link_as(upload, upload->edit, temporary);

	if (e)
		return e;
	e = host_step_if(upload->edit->host, &rename, file_naming_check_replace, upload->edit);
	if (e)
		(void)!host_step(upload->edit->host, &undo);
	return e;
}
