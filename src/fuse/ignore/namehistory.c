// SPDX-License-Identifier: MIT
/* namehistory.c - ask the history of the shared tree about a name: see namehistory.h */
#include "fuse/ignore/namehistory.h"
#include "base/cleanup.h"
#include "codec/manifest.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/jobs/sealed_attrs.h"
#include "replica/tree/query/past.h"

enum last_file { NO_FILE, EMPTY_FILE, OTHER_FILE };

/* Describe the entry that has a name, or had it last.  A file that went to the ignored tree before
 * its first version was never shared.  *until_ms is set only if the entry has lost the name. */
static enum last_file last_file_at(struct view *v, const struct past_dir *dir, struct bytes name,
				   int64_t *until_ms)
{
	struct past_version version = {0};
	struct past_entry entry;

	if (past_lookup(v, dir, name, PAST_NOW, &entry) || entry.type == TYPE_DIR)
		return NO_FILE;
	if (entry.ended)
		*until_ms = entry.until_ms;
	if (!entry.ended || entry.type != TYPE_FILE)
		return OTHER_FILE;
	if (past_version(v, entry.inode, PAST_LATEST, &version))
		return NO_FILE;
	const bool is_empty = manifest_size(past_bytes(&version)) == 0;

	past_version_fini(&version);
	return is_empty ? EMPTY_FILE : OTHER_FILE;
}

static enum last_file last_file_of_path(struct view *v, struct bytes path, int64_t *until_ms)
{
	struct past_entry parent;

	past_root(&parent.dir);
	for (size_t at = 0;;) {
		const struct bytes name = bytes_text((const char *)path.at + at);
		const struct past_dir dir = parent.dir;

		at += name.len + 1;
		if (name.len > NAME_BYTES_MAX)
			return NO_FILE;
		if (at == path.len)
			return last_file_at(v, &dir, name, until_ms);
		if (past_enter(v, &dir, name, &parent))
			return NO_FILE;
	}
}

bool namehistory_was_shared(struct trees *t, struct bytes path, int64_t since_ms)
{
	const int64_t now_ms = host_wall_ms(trees_host(t, INODE_ROOT));
	int64_t until_ms = INT64_MAX;

	assert(path.len > 0);
	trees_lock(t);
	const enum last_file last = last_file_of_path(trees_view(t, INODE_ROOT), path, &until_ms);

	trees_unlock(t);
	if (last == NO_FILE)
		return false;
	if (until_ms == INT64_MAX) /* It still has the path. */
		return true;
	if (until_ms <= since_ms)
		return false;
	/* The clock of a device that has removed the file may be ahead. */
	return until_ms > now_ms - TREES_WHITEOUT_MS && until_ms < now_ms + TREES_WHITEOUT_MS;
}

struct copy_search {
	struct host *host;
	struct wr path; /* with slashes, as in a copy */
	struct inode_id dir; /* the file's shared directory, if it has one */
	struct bytes name;
	int64_t after_ms;
	bool is_found;
};

/* A copy belongs to the path at which it was saved, and to the present one of its directory. */
static bool is_copy_of(const struct copy_search *s, const struct personal_copy *copy)
{
	if (bytes_equal(copy->path, wr_view(&s->path)))
		return true;
	return inode_equal(copy->dir, s->dir) && bytes_equal(personal_copy_rest(copy), s->name);
}

static enum err stop_at_copy(void *search, const char *name, struct bytes value)
{
	struct copy_search *s = search;
	struct personal_copy copy;
	auto_wr path = {};
	auto_wr plain = {};

	if (!personal_copy_peek(value, &copy) || copy.time_ms <= s->after_ms)
		return ERR_OK;
	if (!hostpersonal_recall(s->host, name, value, &path, &copy) &&
	    !hostpersonal_open(s->host, name, value, &plain, &copy))
		return ERR_OK;
	s->is_found = is_copy_of(s, &copy);
	return s->is_found ? ERR_CANCELED : ERR_OK;
}

/* Return true if this computer can open a sealed copy of a path that was saved after a time. */
static bool has_sealed_copy(struct trees *t, struct bytes path, int64_t after_ms)
{
	struct copy_search s = {
		.host = trees_host(t, INODE_ROOT), .dir = INODE_ROOT, .after_ms = after_ms};

	trees_lock(t);
	for (size_t at = 0;;) {
		struct shown entry;

		s.name = bytes_text((const char *)path.at + at);
		wr_bytes(&s.path, s.name);
		at += s.name.len + 1;
		if (at == path.len)
			break;
		wr_u8(&s.path, '/');
		if (inode_none(s.dir) ||
		    view_lookup(trees_view(t, INODE_ROOT), s.dir, s.name, &entry))
			s.dir = (struct inode_id){};
		else
			s.dir = entry.id;
	}
	trees_unlock(t);
	(void)!sealed_attrs_each_copy(s.host, PERSONAL_COPY_PREFIX, stop_at_copy, &s);
	wr_fini(&s.path);
	return s.is_found;
}

bool namehistory_was_local(struct trees *t, struct bytes path)
{
	int64_t local_until_ms = INT64_MAX, shared_until_ms = INT64_MAX;
	enum last_file local = NO_FILE;

	assert(path.len > 0);
	trees_lock(t);
	if (trees_private(t))
		local = last_file_of_path(node_view(host_node(trees_private(t))), path,
					  &local_until_ms);
	if (last_file_of_path(trees_view(t, INODE_ROOT), path, &shared_until_ms) == NO_FILE)
		shared_until_ms = 0;
	trees_unlock(t);
	if (local != NO_FILE && local_until_ms >= shared_until_ms)
		return true;
	if (shared_until_ms == INT64_MAX) /* A shared file has the path. */
		return false;
	/* The ignored tree soon forgets a removed file, and never has those of other computers. */
	return has_sealed_copy(t, path, shared_until_ms);
}

bool namehistory_was_empty(struct trees *t, struct inode_id dir, const char *name)
{
	const struct past_dir in = {.count = 1, .at = {dir}};

	trees_lock(t);
	const bool was_empty =
		!trees_is_private(t, dir) &&
		last_file_at(trees_view(t, dir), &in, bytes_text(name), &(int64_t){}) == EMPTY_FILE;

	trees_unlock(t);
	return was_empty;
}
