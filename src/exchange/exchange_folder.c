// SPDX-License-Identifier: MIT
/*
 * exchange_folder.c - see exchange_folder.h
 *
 * An entry that the tree lacks by mistake would be removed on the other side.  So directories are
 * listed by id, a directory that gets a name is always listed again, and after any failure the
 * whole tree is.
 */
#include "exchange/exchange_folder.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include "os/path_field.h"
#include "replica/special/trash_path.h"
#include "replica/tree/names.h"
#include <sys/stat.h>

void exchange_folder_fini(struct exchange_folder *f)
{
	free(f->top);
	json_decref(f->clocks);
	json_decref(f->mass_change);
	map_free(f->outside);
}

/* ---- the daemon's entries ---- */

/* The caller frees the result. */
static char *path_in(const json_t *o)
{
	const size_t room =
		MAX(strlen(field_text(o, "path")), strlen(field_text(o, "path_hex"))) + 1;
	char *path = exchange_tree_need(calloc(1, room));

	(void)path_field_get(o, "path", path, room);
	return path;
}

static struct exchange_entry entry_in(const json_t *o)
{
	const struct inode_id version = exchange_daemon_parse_id(field_text(o, "version"));
	struct exchange_entry e = {.type = EXCHANGE_OTHER,
				   .is_edited = field_flag(o, "edited"),
				   .mode = (uint16_t)(field_number(o, "mode") & 0777),
				   .id = exchange_daemon_parse_id(field_text(o, "id")),
				   .file = exchange_daemon_parse_id(field_text(o, "inode")),
				   .successor =
					   exchange_daemon_parse_id(field_text(o, "successor")),
				   .version = {version.inc, version.op},
				   .size = field_number(o, "size"),
				   .saved = field_number(o, "saved"),
				   .changed_ms = json_integer_value(json_object_get(o, "ctime_ms")),
				   .mtime_ns = json_integer_value(json_object_get(o, "mtime_ns"))};
	auto_wr target = {};

	if (!field_text(o, "type")[0])
		return (struct exchange_entry){};
	(void)snprintf(e.stamp, sizeof(e.stamp), "%s", field_text(o, "stamp"));
	if (field_is(o, "type", "file"))
		e.type = EXCHANGE_FILE;
	if (field_is(o, "type", "dir")) {
		e.type = EXCHANGE_DIR;
		e.mode |= S_IRWXU; /* Neither side can lock the exchange out of the other's. */
	}
	if (field_is(o, "type", "symlink") &&
	    ctl_get_bytes(json_object_get(o, "target"), &target)) {
		e.type = EXCHANGE_LINK;
		e.mode = 0777;
		exchange_tree_set_target(&e, wr_view(&target));
	}
	return e;
}

/* Call "tree_feed" or "tree_list".  The folder's name may have gone to another folder. */
static json_t *ask(struct exchange_folder *f, const char *method, struct inode_id directory,
		   json_t *take_parameters)
{
	char why[EXCHANGE_WHY];

	field_set_text(take_parameters, "name", f->name);
	field_set(take_parameters, "directory", exchange_daemon_id(directory.inc, directory.op));
	json_auto_t *answer = exchange_daemon_ask(f->daemon, method, take_parameters, why);

	return field_is(answer, "id", f->id) ? json_incref(answer) : nullptr;
}

/* Describe one entry.  Returns an empty object if it does not exist, and NULL after a failure. */
static json_t *ask_entry(struct exchange_folder *f, struct inode_id directory, struct bytes path)
{
	auto_free char *text = exchange_tree_join(path, bytes_text(""));
	json_auto_t *answer = ask(f, "tree_list", directory,
				  path_field_put(json_pack("{s:b}", "itself", true), "path", text));
	json_t *entry = json_array_get(json_object_get(answer, "entries"), 0);

	if (!answer || field_flag(answer, "missing"))
		return nullptr;
	return entry ? json_incref(entry) : json_object();
}

bool exchange_folder_set_directory(struct exchange_folder *f, const char *path)
{
	json_auto_t *entry = ask_entry(f, INODE_ROOT, bytes_text(path));
	const struct exchange_entry e = entry_in(entry);

	f->directory = e.id;
	return e.type == EXCHANGE_DIR;
}

/* ---- following ---- */

struct reading {
	struct exchange_folder *folder;
	uint64_t now_usec;
	struct map *unlisted; /* the paths of directories whose entries have yet to be read */
};

static void take_entry(struct reading *r, struct bytes path, const json_t *o)
{
	struct exchange_folder *f = r->folder;
	const struct exchange_entry old = exchange_tree_get(f->queue->trees.side[f->side], path);
	const struct bytes name = exchange_tree_name(path);
	struct exchange_entry e = entry_in(o);

	if (e.type && path.len >= EXCHANGE_PATH_MAX)
		e.type = EXCHANGE_OTHER;
	/* The daemon can mark only such a file in the other folder. */
	e.is_conflict =
		field_flag(o, "conflict") && e.type == EXCHANGE_FILE && names_is_dated(name);
	const bool is_new_dir =
		e.type == EXCHANGE_DIR && (field_flag(o, "placed") || !inode_equal(old.id, e.id));

	if (is_new_dir)
		(void)exchange_queue_update(f->queue, f->side, path, &(struct exchange_entry){},
					    r->now_usec);
	/* Without its parent, the entry will be in the listing of a directory. */
	if (exchange_queue_update(f->queue, f->side, path, &e, r->now_usec) && is_new_dir)
		exchange_tree_store(r->unlisted, path, bytes_text(""));
	f->head_may_differ |= bytes_equal(name, bytes_text("HEAD"));
	f->head_may_differ |= bytes_equal(name, bytes_text("tables.list"));
	f->head_may_differ |= bytes_equal(name, bytes_text(".git"));
	f->rules_differ |= bytes_equal(name, bytes_text(EXCHANGE_GIT_IGNORE));
	f->rules_differ |= bytes_equal(name, bytes_text(IGNORE_FILE_NAME));
	f->index_may_differ |= bytes_equal(name, bytes_text("index"));
}

static bool list_directory(struct reading *r, struct bytes dir)
{
	struct exchange_folder *f = r->folder;
	const struct exchange_entry e = exchange_tree_get(f->queue->trees.side[f->side], dir);
	/* The daemon calls a directory in the trash missing, unless it is named by a path. */
	const bool is_by_path = f->lists_trash && trash_path_level(dir) != TRASH_OUTSIDE;
	auto_free char *start =
		exchange_tree_join(is_by_path ? dir : bytes_text(""), bytes_text(""));
	auto_free char *after = exchange_tree_need(strdup(""));

	for (bool has_more = e.type == EXCHANGE_DIR; has_more;) {
		json_auto_t *answer =
			ask(f, "tree_list", is_by_path ? f->directory : e.id,
			    path_field_put(path_field_put(json_object(), "path", start), "after",
					   after));
		const json_t *entries = json_object_get(answer, "entries");

		if (!answer || (field_flag(answer, "missing") && !dir.len))
			return false;
		if (field_flag(answer, "missing"))
			take_entry(r, dir, nullptr);
		for (size_t i = 0; i < json_array_size(entries); i++) {
			free(after);
			after = path_in(json_array_get(entries, i));
			auto_free char *path = exchange_tree_join(dir, bytes_text(after));

			take_entry(r, bytes_text(path), json_array_get(entries, i));
		}
		has_more = field_flag(answer, "more");
	}
	return true;
}

static bool list_directories(struct reading *r)
{
	struct bytes key, unused;

	while (map_next(r->unlisted, bytes_text(""), false, &key, &unused)) {
		auto_free char *dir = exchange_tree_join(key, bytes_text(""));

		(void)map_del(r->unlisted, key);
		if (!list_directory(r, bytes_text(dir)))
			return false;
	}
	return true;
}

static void take_directory(struct reading *r, const json_t *answer)
{
	struct exchange_folder *f = r->folder;
	const json_t *directory = json_object_get(answer, "directory");
	const struct bytes root = bytes_text("");
	const struct exchange_entry old = exchange_tree_get(f->queue->trees.side[f->side], root);
	const struct exchange_entry e = entry_in(directory);

	if (field_flag(answer, "reset") || !inode_equal(old.id, e.id)) {
		exchange_queue_reset(f->queue, f->side, r->now_usec);
		exchange_tree_store(r->unlisted, root, root);
	}
	(void)exchange_queue_update(f->queue, f->side, root, &e, r->now_usec);
	if (field_flag(answer, "reset") || field_flag(answer, "outside")) {
		map_free(f->outside);
		f->outside = nullptr;
		f->head_may_differ = true;
	}
	free(f->top);
	f->top = path_in(directory);
	f->incarnation = field_number(answer, "incarnation");
	json_decref(f->clocks);
	f->clocks = json_incref(json_object_get(answer, "clocks"));
	f->news +=
		field_flag(answer, "reset") || json_array_size(json_object_get(answer, "entries"));
	f->rules_hash = field_number(answer, "guest_rules");
	f->has_personal = field_flag(answer, "personal");
	if (f->mass_change && f->acceptances != field_number(answer, "acceptances"))
		f->accepted_usec = r->now_usec;
	f->acceptances = field_number(answer, "acceptances");
	json_decref(f->mass_change);
	f->mass_change = json_incref(json_object_get(answer, "mass_change"));
	(void)snprintf(f->position, sizeof(f->position), "%s", field_text(answer, "next"));
}

static enum exchange_reading read_feed(struct reading *r)
{
	struct exchange_folder *f = r->folder;

	/* A listing takes time, so the feed is read once more after it. */
	for (unsigned rereads = 1;;) {
		json_auto_t *answer =
			ask(f, "tree_feed", f->directory, json_pack("{s:s}", "after", f->position));
		const json_t *entries = json_object_get(answer, "entries");
		const uint64_t mode = field_number(json_object_get(answer, "directory"), "mode");

		if (field_flag(answer, "missing"))
			return EXCHANGE_MISSING;
		if (!answer || (mode & (S_IRUSR | S_IXUSR)) != (S_IRUSR | S_IXUSR))
			return EXCHANGE_UNREADABLE;
		take_directory(r, answer);
		for (size_t i = 0; i < json_array_size(entries); i++) {
			auto_free char *path = path_in(json_array_get(entries, i));

			take_entry(r, bytes_text(path), json_array_get(entries, i));
		}
		if (field_flag(answer, "more"))
			continue;
		if (!map_count(r->unlisted))
			return EXCHANGE_READ;
		if (!list_directories(r))
			return EXCHANGE_UNREADABLE;
		if (!rereads--)
			return EXCHANGE_READ;
	}
}

enum exchange_reading exchange_folder_follow(struct exchange_folder *f, uint64_t now_usec)
{
	struct reading r = {f, now_usec, exchange_tree_need(map_new())};
	const enum exchange_reading result = read_feed(&r);

	map_free(r.unlisted);
	if (result != EXCHANGE_READ)
		f->position[0] = '\0';
	return result;
}

bool exchange_folder_flush(struct exchange_folder *f)
{
	json_auto_t *answer = ask(f, "tree_feed", f->directory, json_pack("{s:b}", "flush", true));

	return answer != nullptr;
}

bool exchange_folder_has_caught_up(struct exchange_folder *f)
{
	json_auto_t *answer =
		ask(f, "tree_feed", f->directory, json_pack("{s:b}", "members", true));

	return field_flag(answer, "caught_up");
}

void exchange_folder_await_saves(struct exchange_folder *f)
{
	json_decref(
		ask(f, "tree_feed", f->directory, path_field_put(json_object(), "saves", f->top)));
}

bool exchange_folder_reread(struct exchange_folder *f, struct bytes path, uint64_t now_usec)
{
	struct reading r = {f, now_usec, exchange_tree_need(map_new())};
	json_auto_t *entry = ask_entry(f, f->directory, path);

	if (entry)
		take_entry(&r, path, entry);
	const bool is_read = entry && list_directories(&r);

	map_free(r.unlisted);
	if (!is_read)
		f->position[0] = '\0';
	return is_read;
}

/* Without the replaced rules, the changes of other guests would count as hers. */
bool exchange_folder_load_rules(struct exchange_folder *f)
{
	json_auto_t *answer = nullptr;
	char why[EXCHANGE_WHY];

	exchange_git_set_top(f->queue->trees.git, bytes_text(f->top));
	while (f->adopted_rules_hash != f->rules_hash) {
		json_t *request = json_pack("{s:s, s:O*}", "name", f->name, "after",
					    json_object_get(answer, "next"));
		auto_wr text = {};

		json_decref(answer);
		answer = exchange_daemon_ask(f->daemon, "guest_rules", request, why);
		if (!answer)
			return false;
		if (!json_object_get(answer, "next"))
			f->adopted_rules_hash = f->rules_hash;
		else if (!ctl_get_bytes(json_object_get(answer, "text"), &text))
			return false;
		if (text.len)
			exchange_git_adopt_rules(
				f->queue->trees.git,
				exchange_daemon_parse_id(field_text(answer, "directory")),
				wr_view(&text));
	}
	return true;
}

/* ---- single entries ---- */

bool exchange_folder_find_for_git(struct exchange_folder *f, struct bytes path,
				  struct exchange_entry *ret)
{
	const struct bytes top = bytes_text(f->top);
	struct bytes value;

	if (bytes_prefix(path, bytes_text("/"))) {
		f->local_lookups++;
		return exchange_local_find(path, ret);
	}
	if (bytes_equal(path, top) || exchange_tree_is_below(path, top)) {
		const size_t skip = top.len + (top.len && path.len > top.len);

		*ret = exchange_tree_get(f->queue->trees.side[f->side],
					 (struct bytes){path.at + skip, path.len - skip});
		return true;
	}
	if (!f->outside)
		f->outside = exchange_tree_need(map_new());
	if (map_get(f->outside, path, &value)) {
		memcpy(ret, value.at, sizeof(*ret));
		return true;
	}
	json_auto_t *entry = ask_entry(f, INODE_ROOT, path);

	*ret = entry_in(entry);
	if (entry)
		exchange_tree_store(f->outside, path, (struct bytes){(uint8_t *)ret, sizeof(*ret)});
	return entry != nullptr;
}

bool exchange_folder_read_for_git(const struct exchange_folder *f, struct bytes path,
				  const struct exchange_entry *file, struct wr *to)
{
	char why[EXCHANGE_WHY];

	if (bytes_prefix(path, bytes_text("/")))
		return exchange_local_read(path, to);
	return exchange_daemon_read(f->daemon, (struct exchange_file){f->name, file}, to, why);
}

bool exchange_folder_read_link(struct exchange_folder *f, struct bytes path,
			       const struct exchange_entry *link, struct wr *to)
{
	json_auto_t *entry = ask_entry(f, f->directory, path);
	const struct exchange_entry now = entry_in(entry);

	return exchange_plan_is_unchanged(&now, link) &&
	       ctl_get_bytes(json_object_get(entry, "target"), to);
}

void exchange_folder_put_path(const struct exchange_folder *f, json_t *o, const char *key,
			      struct bytes path)
{
	auto_free char *dir = exchange_tree_join(bytes_text(f->name), bytes_text(f->top));
	auto_free char *full = exchange_tree_join(bytes_text(dir), path);

	(void)path_field_put(o, key, full);
}

json_t *exchange_folder_request(const struct exchange_folder *f, struct bytes path)
{
	const struct inode_id top =
		exchange_tree_get(f->queue->trees.side[f->side], bytes_text("")).id;
	json_t *o = exchange_tree_need(json_pack("{s:o, s:b}", "within",
						 exchange_daemon_id(top.inc, top.op),
						 "protect_settings", true));

	exchange_folder_put_path(f, o, "path", path);
	return o;
}
