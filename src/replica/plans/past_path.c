// SPDX-License-Identifier: MIT
/* past_path.c - see past_path.h */
#include "replica/plans/past_path.h"
#include "replica/tree/yield.h"

struct bytes past_path_component(const char **rest)
{
	*rest += strspn(*rest, "/");
	const struct bytes component = {(const uint8_t *)*rest, strcspn(*rest, "/")};

	*rest += component.len;
	return component;
}

struct bytes past_path_last(const char *path)
{
	struct bytes last = past_path_component(&path);

	for (struct bytes next; (next = past_path_component(&path)).len;)
		last = next;
	return last;
}

enum err past_path_lookup(struct view *v, const char *path, struct shown *ret)
{
	*ret = (struct shown){
		.kind = SHOWN_ROOT, .type = TYPE_DIR, .id = INODE_ROOT, .file = INODE_ROOT};
	for (struct bytes name; (name = past_path_component(&path)).len;) {
		const enum err e = view_lookup(v, ret->id, name, ret);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err past_path_enter(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t at,
			 struct past_entry *ret)
{
	struct past_entry then;
	const enum err e = past_enter(v, dir, name, ret);

	if (e)
		return e;
	if (ret->ended && at && !past_lookup(v, dir, name, at, &then) && then.type == TYPE_DIR)
		*ret = then;
	return ERR_OK;
}

enum err past_path_follow(struct view *v, const char *path, struct past_route route,
			  struct past_dir *ret_dir, struct bytes *ret_name)
{
	assert(route.at || !route.is_historic);

	past_root(ret_dir);
	*ret_name = past_path_component(&path);
	for (struct bytes next; (next = past_path_component(&path)).len;) {
		struct past_entry entry;
		const enum err e =
			route.is_historic
				? past_lookup(v, ret_dir, *ret_name, route.at, &entry)
				: past_path_enter(v, ret_dir, *ret_name, route.at, &entry);

		if (e)
			return e;
		if (entry.type != TYPE_DIR)
			return ERR_NOTDIR;
		*ret_dir = entry.dir;
		*ret_name = next;
	}
	return ERR_OK;
}

enum err past_path_parent(struct view *v, const char *path, struct past_dir *ret_dir,
			  struct bytes *ret_name)
{
	return past_path_follow(v, path, (struct past_route){.at = 0}, ret_dir, ret_name);
}

/* Return true if one command ended both directories, while they were shown as one. */
static bool was_merged_with(const struct past_entry *entry, const struct past_entry *earlier)
{
	if (earlier->type != TYPE_DIR)
		return false;
	if (earlier->until.t <= entry->from_t) /* They never existed together. */
		return false;
	if (earlier->until.inc != entry->until.inc)
		return false;
	return entry->until_ms - earlier->until_ms <= PAST_PATH_PAUSE_MS;
}

void past_path_include_merged(struct view *v, const struct past_dir *dir, struct past_entry *entry)
{
	struct past_entry earlier;

	while (entry->type == TYPE_DIR && entry->dir.count < PAST_PARTS_MAX) {
		if (past_before(v, dir, past_name(entry), entry->until, &earlier))
			return;
		if (!was_merged_with(entry, &earlier))
			return;
		entry->dir.at[entry->dir.count++] = earlier.inode;
		entry->until = earlier.until;
	}
}

uint64_t past_path_moment(struct view *v, const struct past_dir *dir, struct bytes name,
			  uint64_t at)
{
	struct past_entry last;

	if (!at || past_is_time(at))
		return at;
	if (bytes_prefix(name, bytes_text(NAME_UNNAMED_PREFIX)))
		return at;
	if (past_lookup(v, dir, name, PAST_NOW, &last) || !last.ended || last.moved)
		return at;
	if (past_reached(at, last.until.t, last.until_ms)) /* It was gone before the run. */
		return at;
	past_path_include_merged(v, dir, &last);
	return past_just_before(last.until.t);
}

enum err past_path_step(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
			struct past_entry *ret, uint64_t *changed)
{
	struct past_entry last;
	const enum err e = past_step(v, dir, after, at, ret, changed);

	if (e)
		return e;
	const uint64_t moment = past_path_moment(v, dir, past_name(ret), at);

	if (moment != at && !past_lookup(v, dir, past_name(ret), moment, &last))
		*ret = last;
	return ERR_OK;
}

enum err past_path_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t at,
			struct past_entry *ret, uint64_t *changed)
{
	enum err e = past_path_step(v, dir, after, at, ret, changed);

	while (!e && !ret->type) {
		yield_point(v, 1);
		e = past_path_step(v, dir, past_name(ret), at, ret, changed);
	}
	return e;
}
