// SPDX-License-Identifier: MIT
/*
 * personal_unrestored.c - the personal files that a recovery has found, but not yet restored
 *
 * Any writer can seal a file for the paper, so the user must say which computers were hers (R18).
 * A recovery marks each candidate as pending before it asks, so an interruption loses no question.
 *
 * I1  A computer stays pending until the user declines, or none of its files is missing any more.
 * I2  A file is missing exactly if "restore FOLDER --from" would write it.
 */
#include "daemon/rpc/history/personal_unrestored.h"
#include "base/cleanup.h"
#include "daemon/rpc/contents/local_entries.h"
#include "daemon/rpc/history/personal_methods.h"
#include "daemon/rpc/history/personal_pending.h"
#include "daemon/rpc/history/personal_unlock.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/sealed_attrs.h"
#include "fuse/union/unionfs_rules.h"
#include "person/colleagues.h"
#include "replica/parts/agree/node_checkpoint.h"

constexpr size_t NAMED_MAX = 20; /* paths of one computer */

/* ---- beginning ---- */

struct opened {
	const struct membership *members;
	struct map *keys;
	int64_t *newest_ms; /* for each seat: the time of its last copy that a paper has opened, or
			       0 */
};

static enum err note_opened(void *opened, const char *, struct bytes value)
{
	const struct opened *o = opened;
	struct personal_copy copy;

	if (!personal_copy_peek(value, &copy) || !personal_unlock_find(o->keys, value))
		return ERR_OK;
	const struct membership_seat *seat = membership_seat(o->members, &copy.writer);

	if (!seat)
		return ERR_OK;
	int64_t *newest_ms = &o->newest_ms[seat - o->members->seats];

	*newest_ms = MAX(*newest_ms, copy.time_ms);
	return ERR_OK;
}

/* Remove and return the seat with the newest copy.  Returns NULL if none is left. */
static const struct membership_seat *take_newest(const struct opened *o)
{
	size_t best = 0;

	for (size_t k = 1; k < o->members->seats_count; k++)
		if (o->newest_ms[k] > o->newest_ms[best])
			best = k;
	if (!o->newest_ms[best])
		return nullptr;
	o->newest_ms[best] = 0;
	return &o->members->seats[best];
}

static enum err mark_writers(struct host *h, const struct mine *m, const struct opened *o)
{
	for (const struct membership_seat *seat; (seat = take_newest(o));) {
		if (colleagues_is_labelled_foreign(&m->facts, &seat->device)) /* R28 */
			continue;
		const enum err e = personal_pending_set(h, &seat->device, true);

		if (e)
			return e;
	}
	return ERR_OK;
}

/* Mark the computers whose copies a paper has opened here, and that may have been the user's. */
static enum exits on_personal_recovered(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	struct opened o = {.members = view ? person_view_folder(view, a->folder->name) : nullptr};

	if (!o.members)
		return folders_failed(&a->say, EXIT_FAILED, "cannot read the members of \"%s\"",
				      a->folder->name);
	o.keys = personal_unlock_load(a->folder->host, (struct bytes){});
	o.newest_ms = calloc(o.members->seats_count + 1, sizeof(*o.newest_ms));
	enum err e = o.keys && o.newest_ms
			     ? sealed_attrs_each_copy(a->folder->host, PERSONAL_COPY_PREFIX,
						      note_opened, &o)
			     : fail(ERR_NOMEM);

	if (!e)
		e = mark_writers(a->folder->host, view->mine, &o);
	map_free(o.keys);
	free(o.newest_ms);
	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot look for personal files in \"%s\": %s",
				      a->folder->name, err_text(e));
	return EXIT_DONE;
}

/* ---- the missing files ---- */

/* Return true if the tree has all copies, and the files on this computer can be examined. */
static bool can_compare(struct asked *a)
{
	struct unionfs *files = folders_hold_files(a->d, loop_get(a->d->loop, a->folder->name));

	if (!files)
		return false;
	unionfs_rules_end(files);
	host_lock(a->folder->host);
	const bool is_loading = node_checkpoint_is_behind(host_node(a->folder->host));

	host_unlock(a->folder->host);
	return !is_loading;
}

/* The restore of a directory with --from creates no subdirectory. */
static bool has_parent(struct host *h, const char *path)
{
	const char *slash = strrchr(path, '/');
	char *parent = strndup(path, slash ? (size_t)(slash - path) : 0);
	struct shown dir;
	const bool has =
		!parent || (!local_entries_look_up(h, parent, &dir) && dir.type == TYPE_DIR);

	free(parent);
	return has;
}

/* Put the "count" of a computer's missing files, and their first "paths", into an object (I2). */
static enum err find_missing(struct asked *a, const struct person_view *view,
			     const struct device_id *writer, json_t *to)
{
	const struct personal_wish wish = {
		.from = writer, .has_paper = true, .is_part_of_dir = true};
	struct personal_list l = {.folder = a->folder,
				  .view = view,
				  .path = "",
				  .includes_below = true,
				  .from = writer};
	enum err e = personal_list_gather(&l);
	json_t *paths = json_array();
	uint64_t missing = 0;

	for (size_t k = 0, count; !e && k < l.count; k += count) {
		struct personal_pick pick;

		count = personal_list_count_versions(&l, k);
		e = personal_methods_choose(a, &l.items[k], count, wish, &pick);
		if (e || !pick.item || !has_parent(a->folder->host, pick.item->path))
			continue;
		if (missing++ < NAMED_MAX)
			(void)json_array_append_new(paths, tell_text(pick.item->path));
	}
	personal_list_fini(&l);
	field_set_number(to, "count", missing);
	field_set(to, "paths", paths);
	return e;
}

/* Describe a pending computer.  Returns NULL if no file of it is known to be missing. */
static json_t *review(struct asked *a, const struct person_view *view,
		      const struct device_id *writer)
{
	char name[MEMBER_NAME_MAX + 1], id[2 * sizeof(writer->b) + 1];
	struct host *h = a->folder->host;
	json_auto_t *o = json_object();

	if (!o || !can_compare(a) || find_missing(a, view, writer, o))
		return nullptr;
	if (!field_number(o, "count")) {
		(void)!personal_pending_set(h, writer,
					    false); /* I1; the next review tries again. */
		return nullptr;
	}
	host_lock(h);
	node_display_name(host_node(h), writer, name);
	host_unlock(h);
	tell_put(o, "name", name);
	ids_hex(BYTES_OF(writer->b), id);
	field_set_text(o, "device", id);
	return json_incref(o);
}

/* Describe the pending computers.  only is one of them, or NULL for all. */
static json_t *review_all(struct asked *a, const struct person_view *view,
			  const struct device_id *only)
{
	json_t *list = json_array();
	auto_wr pending = {};

	personal_pending_load(a->folder->host, &pending);
	const struct device_id *writers = (const void *)pending.at;

	for (size_t k = 0; k < pending.len / sizeof(*writers); k++)
		if (!only || device_equal(only, &writers[k]))
			(void)json_array_append_new(list, review(a, view, &writers[k]));
	return list;
}

void personal_unrestored_add_status(struct daemon *d, struct folder *f,
				    const struct person_view *view, json_t *folder)
{
	json_auto_t *list = review_all(&(struct asked){.d = d, .folder = f}, view, nullptr);

	if (json_array_size(list))
		field_set(folder, "personal_unrestored", json_incref(list));
}

static enum exits on_personal_unrestored(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	const bool has_from = method_text(a, "from") != nullptr;
	struct device_id from;
	const enum exits x = has_from ? personal_methods_find_writer(a, &from) : EXIT_DONE;

	if (x)
		return x;
	a->result =
		json_pack("{s:o, s:b}", "writers", review_all(a, view, has_from ? &from : nullptr),
			  "is_root", !a->rest[strspn(a->rest, "/")]);
	return EXIT_DONE;
}

static enum exits on_personal_decline(struct asked *a)
{
	struct device_id from;
	const enum exits x = personal_methods_find_writer(a, &from);

	if (x)
		return x;
	const enum err e = personal_pending_set(a->folder->host, &from, false);

	return e ? folders_failed(&a->say, exits_of(e), "cannot record the answer in \"%s\": %s",
				  a->folder->name, err_text(e))
		 : EXIT_DONE;
}

const struct method personal_unrestored_methods[] = {
	{"personal_recovered", BY_NAME | AT_ONCE, on_personal_recovered, KEEPS_DATA},
	{"personal_unrestored", BY_PATH | AT_ONCE, on_personal_unrestored, KEEPS_DATA},
	{"personal_decline", BY_PATH | AT_ONCE, on_personal_decline, KEEPS_DATA},
	{},
};
