// SPDX-License-Identifier: MIT
/*
 * change_walk.c - the control method "changes": who changed what below a path
 *
 * Each directory is visited once: at its present path, or at the path from which it was removed.
 * The changes inside a renamed directory are therefore listed under its new name.
 *
 * Most renames stay in their directory.  To find the other half of those that concern the path
 * itself, the names next to it are read too.  An entry that came to the path has left a name
 * behind in the history, so the present names are read only if an entry has left the path.
 *
 * A change that was made before the time of the request counts if it has arrived since.  The walk
 * therefore starts at the oldest such change, and selects.
 */
#include "daemon/rpc/history/change_walk.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/treewalk.h"
#include "codec/hlc.h"
#include "daemon/rpc/candidates.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/person_devices.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "os/ctl.h"
#include "replica/parts/peers/node_people.h"
#include "replica/plans/past_path.h"
#include "replica/tree/merge/recent.h"
#include <stdlib.h>
#include <strings.h>

#define RENAMED_MAX 256
#define REMOVAL_MS HOUR_MS /* the longest time that the removal of a directory's files takes */
#define COPY_MS (6 * HOUR_MS) /* the same for copying them to another folder */
#define MOVE_NAMES_MAX 100000 /* of one folder, that a search for moves reads */
#define ANSWER_BYTES_MAX (CTL_BYTES_MAX - CTL_BYTES_MAX / 8)
#define PATH_BYTES_MAX (PATHS_ENTRY_MAX + (PLAN_DEPTH_MAX + 1) * (NAME_BYTES_MAX + 1))

struct change_walk_request {
	const char *device; /* a DEVICE argument, or NULL for all */
	int64_t since_ms;
	bool with_delayed; /* also the earlier changes that have arrived since */
	bool joins_removals; /* a removed directory stands for the entries that went with it */
	uint64_t names_max; /* or 0 */
};

struct dir_removal { /* of a directory, in the map of a search */
	struct inode_id dir;
	struct stamp stamp;
};

struct search {
	const struct change_walk_request *request;
	struct person_devices devices; /* if the request names a device or a person */
	bool names_person; /* or a guest */
	struct host *host; /* of the folder that is being walked */
	int64_t history_start_ms; /* the latest of all folders */
	struct map *changed_dirs; /* recent_dirs() */
	struct delayed delayed; /* of that folder */
	uint64_t names; /* that were read there */
	struct dir_removal removal; /* that the current name is part of; or zeros */
	struct map *removed_files; /* struct dir_removal -> their number; or NULL */
	struct change_list list;
	struct inode_id
		renamed[RENAMED_MAX]; /* may have come to the path, or left it, by a rename */
	uint32_t renamed_count;
	bool is_outside; /* the current name is next to the path */
	char path[PATH_BYTES_MAX]; /* of the current name */
};

struct level {
	struct past_dir dir;
	size_t path_len;
	bool has_one_name; /* only the first name is visited */
	/* While it is not zero, directories that were removed from the current name before this
	 * stamp have yet to be visited. */
	struct stamp removed_before;
	struct dir_removal removal; /* of this directory, or of one above that took it along */
};

static bool was_renamed(const struct search *s, struct inode_id inode)
{
	for (uint32_t i = 0; i < s->renamed_count; i++)
		if (inode_equal(s->renamed[i], inode))
			return true;
	return false;
}

static struct bytes removal_key(const struct dir_removal *removal)
{
	return (struct bytes){(const uint8_t *)removal, sizeof(*removal)};
}

static bool is_part_of(const struct dir_removal *removal, struct stamp stamp)
{
	return removal->stamp.t && stamp.inc == removal->stamp.inc && stamp.t <= removal->stamp.t &&
	       hlc_ms(removal->stamp.t) - hlc_ms(stamp.t) <= REMOVAL_MS;
}

static uint64_t files_of(const struct search *s, const struct dir_removal *removal)
{
	struct bytes value;

	return s->removed_files && map_get(s->removed_files, removal_key(removal), &value)
		       ? bytes_get_u64(value.at)
		       : 0;
}

/* Count a change instead of listing it, if it belongs to the removal of a directory above. */
static bool join_removal(struct search *s, const struct changes_event *event)
{
	uint8_t count[sizeof(uint64_t)];

	if (event->kind != CHANGES_REMOVED || event->is_temporary)
		return false;
	if (!is_part_of(&s->removal, event->stamp))
		return false;
	bytes_put_u64(count, files_of(s, &s->removal) + (event->type != TYPE_DIR));
	if (!s->removed_files)
		s->removed_files = map_new();
	return s->removed_files &&
	       !map_put(s->removed_files, removal_key(&s->removal), BYTES_OF(count));
}

static bool is_recent(void *search, const struct changes_event *event)
{
	const struct search *s = search;

	return event->time_ms >= s->request->since_ms || delayed_arrival(&s->delayed, event->stamp);
}

/* A person has made the changes that any device has stored for her, and not those that her devices
 * have stored for others. */
static bool is_requested_author(const struct search *s, const struct change_item *item)
{
	if (item->stored_for.is_set && s->names_person)
		return strcasecmp(item->stored_for.person, s->request->device) == 0;
	return person_devices_has(&s->devices, &item->author);
}

static void on_change(void *arg, const struct changes_event *event)
{
	struct search *s = arg;
	struct node *n = host_node(s->host);
	struct change_item item = {.event = *event, .is_outside = s->is_outside};

	if (s->is_outside && !was_renamed(s, event->inode))
		return;
	/* A change without an author may be the second half of a rename that has one. */
	if (event->stamp.inc) {
		const struct people *people = node_people_get(n);

		item.author = node_author_device(n, event->stamp.inc);
		item.stored_for = stored_for_change(n, event);
		if (s->request->device && !is_requested_author(s, &item))
			return;
		const struct people_label label =
			people ? roster_people_label_of(people, &item.author)
			       : (struct people_label){};

		(void)node_author(n, event->stamp.inc, item.device);
		if (!label.is_default)
			memcpy(item.person, label.person, sizeof(item.person));
	}
	if (event->time_ms < s->request->since_ms)
		item.arrived_ms = delayed_arrival(&s->delayed, event->stamp);
	if (!join_removal(s, event))
		change_list_add(&s->list, &item, s->path);
}

static struct changes_query query_of(struct search *s)
{
	return (struct changes_query){s->delayed.oldest_ms, on_change, s, is_recent};
}

/* Make a name the current one, and return the length of its path. */
static size_t set_path(struct search *s, const struct level *l, struct bytes name)
{
	s->path[l->path_len] = '/';
	memcpy(s->path + l->path_len + 1, name.at, name.len);
	s->path[l->path_len + 1 + name.len] = 0;
	return l->path_len + 1 + name.len;
}

static enum err visit_name(struct search *s, struct treewalk *walk, struct level *l,
			   const struct past_entry *entry)
{
	const struct changes_query query = query_of(s);
	const size_t path_len = set_path(s, l, past_name(entry));

	s->removal = l->removal;
	const enum err e = changes_of_name(node_view(host_node(s->host)), &l->dir, entry, &query);

	s->removal = (struct dir_removal){};
	treewalk_advance(walk, past_name(entry));
	l->removed_before = CHANGES_LATEST;
	if (entry->type == TYPE_DIR && !entry->ended &&
	    changes_may_be_in(s->changed_dirs, &entry->dir))
		(void)treewalk_enter(walk,
				     &(struct level){.dir = entry->dir, .path_len = path_len});
	return e;
}

static enum err visit_removed_dir(struct search *s, struct treewalk *walk, struct level *l)
{
	const struct bytes name = treewalk_position(walk);
	struct level below = {.path_len = set_path(s, l, name)};
	const enum err e =
		changes_next_removed_dir(node_view(host_node(s->host)), &l->dir, name,
					 s->delayed.oldest_ms, &l->removed_before, &below.dir);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (is_part_of(&l->removal, l->removed_before))
		below.removal = l->removal;
	/* A user who names a removed directory wants to see its entries. */
	else if (s->request->joins_removals && !l->has_one_name)
		below.removal = (struct dir_removal){below.dir.at[0], l->removed_before};
	(void)treewalk_enter(walk, &below);
	return ERR_OK;
}

static enum err visit_next(void *arg, struct treewalk *walk, void *dir)
{
	struct search *s = arg;
	struct level *l = dir;
	struct past_entry entry;

	host_yield(s->host);
	if (++s->names == s->request->names_max)
		return ERR_FULL;
	if (l->removed_before.t)
		return visit_removed_dir(s, walk, l);
	if (l->has_one_name)
		return ERR_NOENT;
	const enum err e = past_step(node_view(host_node(s->host)), &l->dir,
				     treewalk_position(walk), PAST_NOW, &entry, NULL);

	return e ? e : visit_name(s, walk, l, &entry);
}

/* Like past_step(), but skip the names that no entry has ever left. */
static enum err step_to_left_name(struct view *v, const struct past_dir *dir,
				  struct past_entry *entry)
{
	const struct bytes last = bytes_text(NAME_UNNAMED_PREFIX "\xff");
	struct bytes after = past_name(entry);
	struct past_entry ended;

	/* Each adopted file has left such a name, which is never reported. */
	if (bytes_prefix(after, bytes_text(NAME_UNNAMED_PREFIX)) && bytes_compare(after, last) < 0)
		after = last;
	const enum err e = past_ended(v, dir, after, &ended);

	return e ? e : past_lookup(v, dir, past_name(&ended), PAST_NOW, entry);
}

/* Add the changes next to a name that concern the inodes in the list.  The lock is held. */
static enum err visit_siblings(struct search *s, const struct level *parent, struct bytes name)
{
	const struct changes_query query = query_of(s);
	struct past_entry entry = {.name_len = 0};
	bool has_departure = false;
	enum err e = ERR_OK;

	for (uint32_t i = 0; i < s->list.count && s->renamed_count < RENAMED_MAX; i++) {
		const struct changes_event *event = &s->list.items[i].event;

		if (event->kind != CHANGES_MODIFIED)
			s->renamed[s->renamed_count++] = event->inode;
		has_departure |= event->kind == CHANGES_MOVED || event->kind == CHANGES_REMOVED;
	}
	s->is_outside = true;
	while (!e && s->renamed_count) {
		host_yield(s->host);
		struct view *v = node_view(host_node(s->host));

		if (has_departure)
			e = past_step(v, &parent->dir, past_name(&entry), PAST_NOW, &entry, NULL);
		else
			e = step_to_left_name(v, &parent->dir, &entry);
		if (e || bytes_equal(past_name(&entry), name))
			continue;
		(void)set_path(s, parent, past_name(&entry));
		e = changes_of_name(v, &parent->dir, &entry, &query);
	}
	s->is_outside = false;
	(void)set_path(s, parent, name);
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Start a walk at the path whose part below the mount point is rest.  The lock is held. */
static enum err start_walk(struct search *s, struct treewalk *walk, const char *path,
			   const char *rest)
{
	struct view *v = node_view(host_node(s->host));
	struct level top = {.path_len = (size_t)(rest - path)};
	struct past_entry entry;
	struct bytes name;
	enum err e = past_path_parent(v, rest, &top.dir, &name);

	if (!e && name.len)
		e = past_lookup(v, &top.dir, name, PAST_NOW, &entry);
	if (e)
		return e;
	(void)snprintf(s->path, sizeof(s->path), "%s", path);
	if (name.len) {
		top.path_len = (size_t)((const char *)name.at - path) - 1;
		top.has_one_name = true;
		top.removed_before = CHANGES_LATEST;
	}
	(void)treewalk_enter(walk, &top);
	if (!name.len)
		return ERR_OK;
	e = visit_name(s, walk, &top, &entry);
	return e ? e : visit_siblings(s, &top, name);
}

/* Find the present places of the entries that were moved out of the path.  The lock is held. */
static void find_moved(struct search *s, struct bytes mount)
{
	for (struct change_item *item = s->list.items; item < s->list.items + s->list.count;
	     item++) {
		if (item->event.kind != CHANGES_MOVED || item->to)
			continue;
		memcpy(s->path, mount.at, mount.len);
		if (!view_path(node_view(host_node(s->host)), item->event.inode,
			       s->path + mount.len, sizeof(s->path) - mount.len))
			item->now = strdup(s->path);
		host_yield(s->host);
	}
}

/* Choose the time at which the walk of the current folder starts.  The lock is held. */
static enum err find_start(struct search *s)
{
	struct view *v = node_view(host_node(s->host));
	enum err e = ERR_OK;

	s->names = s->delayed.count = 0;
	s->delayed.oldest_ms = s->request->since_ms;
	if (s->request->with_delayed)
		e = changes_find_delayed(v, s->request->since_ms, &s->delayed);
	s->changed_dirs = recent_dirs(v, s->delayed.oldest_ms);
	return e;
}

static enum exits walk_folder(struct search *s, struct folder *f, const char *path,
			      const char *rest, struct folders_say *say)
{
	const int64_t start_ms = hosthistory_start_ms(f->host);
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(struct level), PLAN_DEPTH_MAX);

	s->host = f->host;
	s->history_start_ms = MAX(s->history_start_ms, start_ms);
	if (!e) {
		hosthistory_lock(f->host);
		e = find_start(s);
		if (!e)
			e = start_walk(s, &walk, path, rest);
		if (!e)
			e = treewalk_run(&walk, &(struct treewalk_visitor){s, visit_next, NULL});
		hosthistory_unlock(f->host);
		map_free(s->changed_dirs);
		treewalk_free(&walk);
	}
	if (e == ERR_NOENT || e == ERR_NOTDIR)
		return folders_failed(say, EXIT_NO_SUCH,
				      "%s: no such file or directory, now or in the history", path);
	if (!e && s->list.lacks_memory)
		e = ERR_NOMEM;
	return e ? folders_failed(say, exits_of(e), "cannot read the history of %s: %s", path,
				  err_text(e))
		 : EXIT_DONE;
}

static enum exits walk_all_folders(struct search *s, struct daemon *d, struct folders_say *say)
{
	enum exits x = EXIT_DONE;
	struct folders_where where;
	struct folder *f;
	bool any = false;

	for (uint32_t i = 0; !x && (f = loop_at(d->loop, i)); i++) {
		folders_where(d, f, &where);
		const char *root = where.dir[0] ? where.dir : f->name;

		if (tell_has_tree(d, f) && !guest_list_is_hidden(d, f)) {
			any = true;
			x = walk_folder(s, f, root, root + strlen(root), say);
		}
		loop_put(d->loop, f);
	}
	return any ? x
		   : folders_failed(say, EXIT_NO_SUCH,
				    "this computer can read no folder. To list the folders, run: "
				    "peerfs status");
}

static bool list_folder(struct daemon *d, struct folder *f,
			const struct change_walk_request *request, const struct device_id *device,
			struct change_list *ret)
{
	auto_free struct search *s = calloc(1, sizeof(*s));
	struct folders_where where;
	struct folders_say unused;

	if (!s)
		return false;
	s->request = request;
	if (device)
		s->devices = (struct person_devices){{*device}, 1};
	folders_where(d, f, &where);
	const char *root = where.dir[0] ? where.dir : f->name;
	const enum exits x = walk_folder(s, f, root, root + strlen(root), &unused);

	change_list_finish(&s->list);
	*ret = s->list;
	return x == EXIT_DONE;
}

bool change_walk_list(struct daemon *d, struct folder *f, const struct device_id *device,
		      int64_t since_ms, struct change_list *ret)
{
	const struct change_walk_request request = {.device = "", .since_ms = since_ms};

	return list_folder(d, f, &request, device, ret);
}

struct folder_moves *change_walk_find_moves(struct daemon *d, int64_t since_ms)
{
	const struct change_walk_request request = {.since_ms = since_ms - COPY_MS,
						    .names_max = MOVE_NAMES_MAX};
	struct folder_moves *moves = folder_moves_new();
	struct folder *f;

	for (uint32_t i = 0; moves && (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		struct change_list list = {};
		const bool is_complete = tell_has_tree(d, f) && !guest_list_is_hidden(d, f) &&
					 list_folder(d, f, &request, NULL, &list) &&
					 !list.is_truncated;

		if (is_complete && !folder_moves_add(moves, f, &list)) {
			folder_moves_free(moves);
			moves = NULL;
		}
		change_list_free(&list);
	}
	return moves;
}

/* Give each removed directory the number of its files.  Returns the time of the oldest that has
 * any, or INT64_MAX. */
static int64_t count_removed_files(struct search *s)
{
	int64_t oldest_ms = INT64_MAX;

	for (struct change_item *item = s->list.items; item < s->list.items + s->list.count;
	     item++) {
		if (item->event.kind != CHANGES_REMOVED)
			continue;
		item->files =
			files_of(s, &(struct dir_removal){item->event.inode, item->event.stamp});
		if (item->files)
			oldest_ms = MIN(oldest_ms, item->event.time_ms);
	}
	return oldest_ms;
}

/* Return an item's path as a walk of all folders has it.  A request may begin its path with the
 * name of a mounted folder.  The caller frees the result. */
static char *usual_path(const struct asked *a, const struct change_item *item)
{
	struct folders_where where;
	char *path;

	if (!a->folder)
		return strdup(item->path);
	folders_where(a->d, a->folder, &where);
	return asprintf(&path, "%s%s", where.dir[0] ? where.dir : a->folder->name,
			item->path + (a->rest - a->path)) < 0
		       ? NULL
		       : path;
}

/* Find the removed directories that were moved to another folder. */
static void find_folder_moves(struct search *s, const struct asked *a, int64_t oldest_ms)
{
	struct folder *second = loop_at(a->d->loop, 1);

	if (!second)
		return;
	loop_put(a->d->loop, second);
	struct folder_moves *moves = change_walk_find_moves(a->d, oldest_ms);

	for (uint32_t i = 0; moves && i < s->list.count; i++) {
		struct change_item *item = &s->list.items[i];
		char *dir = item->files ? usual_path(a, item) : NULL;
		const struct folder_moves_query query = {dir, item->author,
							 item->event.time_ms - REMOVAL_MS,
							 item->event.time_ms, 1};
		char *destination = dir ? folder_moves_find(moves, &query) : NULL;

		if (destination)
			change_list_note_move(&s->list, item, destination);
		free(dir);
	}
	folder_moves_free(moves);
}

static void finish(struct search *s, struct asked *a)
{
	change_list_finish(&s->list);
	const int64_t oldest_ms = count_removed_files(s);

	/* The user of a gateway must not learn of other folders. */
	if (oldest_ms != INT64_MAX && !field_flag(a->parameters, "protect_settings"))
		find_folder_moves(s, a, oldest_ms);
	if (!a->folder) /* The walk has seen both halves of each rename. */
		return;
	hosthistory_lock(s->host);
	find_moved(s, (struct bytes){(const uint8_t *)a->path, (size_t)(a->rest - a->path)});
	hosthistory_unlock(s->host);
}

/* Find the device of the request among the members of one folder, or of all if only is NULL. */
static enum exits find_device(struct search *s, struct daemon *d, const struct folder *only,
			      struct folders_say *say)
{
	struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	struct candidates candidates = {.argument = s->request->device};
	const struct candidate *chosen = NULL;
	struct folder *f;

	if (!members)
		return folders_failed(say, EXIT_FAILED, "out of memory");
	for (uint32_t i = 0; (f = loop_at(d->loop, i)); i++) {
		host_lock(f->host);
		const uint32_t count = node_members(host_node(f->host), members, MEMBERS_MAX);

		host_unlock(f->host);
		for (uint32_t k = 0; k < count && (!only || f == only); k++)
			candidates_add(&candidates, f, &members[k], true);
		loop_put(d->loop, f);
	}
	free(members);
	enum exits x = candidates_choose(&candidates, &chosen, say);

	if (chosen)
		s->devices = (struct person_devices){{chosen->member.device}, 1};
	if (!x && !chosen)
		x = person_devices_find(d, only ? only->name : NULL, s->request->device,
					&s->devices, say);
	s->names_person = !chosen;
	if (x || s->devices.count || guest_list_has_guest(d, only, s->request->device))
		return x;
	return folders_failed(
		say, EXIT_NO_SUCH,
		"\"%s\" is not a member. If it is a person, first run on an admin: "
		"peerfs label DEVICE PERSON. To list the members, run: peerfs devices",
		s->request->device);
}

static json_t *item_json(const struct change_item *item)
{
	static const char *const kinds[] = {[CHANGES_CREATED] = "created",
					    [CHANGES_ADDED] = "added",
					    [CHANGES_MODIFIED] = "modified",
					    [CHANGES_MOVED] = "moved",
					    [CHANGES_REMOVED] = "removed"};
	json_t *o =
		json_pack("{s:I, s:s, s:s}", "time_ms", (json_int_t)item->event.time_ms, "change",
			  kinds[item->event.kind], "type", tell_type(item->event.type));

	if (item->event.stamp.inc)
		field_set(o, "device", tell_text(item->device));
	if (item->stored_for.is_set)
		field_set(o, "stored_for", tell_text(item->stored_for.person));
	else if (item->person[0])
		field_set_text(o, "person", item->person);
	tell_put(o, "path", item->path);
	if (item->to)
		tell_put(o, "to", item->to);
	if (item->now)
		tell_put(o, "now", item->now);
	if (item->files)
		field_set_number(o, "files", item->files);
	if (item->arrived_ms)
		field_set_signed(o, "arrived_ms", item->arrived_ms);
	if (item->event.is_auxiliary)
		field_set_flag(o, "auxiliary", true);
	return o;
}

static json_t *answer_json(struct search *s)
{
	json_t *changes = json_array();
	size_t bytes = 0;

	for (uint32_t i = 0; i < s->list.count && bytes <= ANSWER_BYTES_MAX; i++) {
		if (s->list.items[i].is_outside)
			continue;
		if (s->request->device && !s->list.items[i].event.stamp.inc)
			continue;
		json_t *change = item_json(&s->list.items[i]);

		bytes += json_dumpb(change, NULL, 0, 0);
		if (bytes <= ANSWER_BYTES_MAX)
			(void)json_array_append(changes, change);
		json_decref(change);
	}
	return json_pack("{s:I, s:I, s:b, s:o}", "since_ms", (json_int_t)s->request->since_ms,
			 "history_start_ms", (json_int_t)s->history_start_ms, "truncated",
			 s->list.is_truncated || bytes > ANSWER_BYTES_MAX, "changes", changes);
}

/* List the changes below a path, which may be gone, or in all mounted folders.
 * This reads the directories that may have changed, with the lock held for one
 * name at a time.  On an error, say has the message. */
static enum exits on_changes(struct asked *a)
{
	const json_t *since = json_object_get(a->parameters, "since_ms");
	const struct change_walk_request request = {
		.device = method_text(a, "device"),
		.since_ms = json_integer_value(since),
		.with_delayed = true,
		.joins_removals = !field_flag(a->parameters, "each_file")};

	if (!json_is_integer(since))
		return method_lacks(a, "since_ms");
	struct search *s = calloc(1, sizeof(*s));

	if (!s)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	s->request = &request;
	enum exits x = request.device ? find_device(s, a->d, a->folder, &a->say) : EXIT_DONE;

	if (!x)
		x = a->folder ? walk_folder(s, a->folder, a->path, a->rest, &a->say)
			      : walk_all_folders(s, a->d, &a->say);
	if (!x) {
		finish(s, a);
		a->result = answer_json(s);
	}
	map_free(s->removed_files);
	change_list_free(&s->list);
	free(s);
	return x;
}

const struct method change_walk_methods[] = {
	{"changes", BY_PATH | OR_ALL | NAMES_SKIPPED | AFTER_SAVES, on_changes, KEEPS_DATA},
	{0},
};
