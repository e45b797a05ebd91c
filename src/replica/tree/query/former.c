// SPDX-License-Identifier: MIT
/* former.c - find the entries that have or had a path: see former.h */
#include "replica/tree/query/former.h"
#include "codec/manifest.h"
#include "replica/tree/history/history.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/trash.h"
#include "replica/tree/yield.h"

#define PATH_BYTES 4096

struct search {
	struct view *v;
	const struct former_query *query;
	former_visit *visit;
	void *arg;
	struct past_dir parents; /* the directories that have or had the path of its parent */
	struct bytes name;
	struct inode_id current; /* the entry at the path now, or zeros */
	char moved_to[PATH_BYTES];
};

static enum err unless_absent(enum err e)
{
	return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
}

static struct bytes take_name(const char **path)
{
	*path += strspn(*path, "/");
	const struct bytes name = {(const uint8_t *)*path, strcspn(*path, "/")};

	*path += name.len;
	return name;
}

static void add_dir(struct past_dir *dirs, struct inode_id dir)
{
	for (uint32_t k = 0; k < dirs->count; k++)
		if (inode_equal(dirs->at[k], dir))
			return;
	if (dirs->count < PAST_PARTS_MAX)
		dirs->at[dirs->count++] = dir;
}

/* Replace the parents with their subdirectories that have or had the name. */
static enum err descend(struct search *s)
{
	struct past_entry entry;
	struct history_name h;
	const enum err e = past_enter(s->v, &s->parents, s->name, &entry);

	if (e)
		return e;
	for (uint32_t k = 0; k < s->parents.count; k++) {
		struct walk w = history_names(s->parents.at[k], s->name);

		while (history_names_next(s->v, &w, &h)) {
			if (h.type == TYPE_DIR)
				add_dir(&entry.dir, h.inode);
			yield_point(s->v, 1);
		}
	}
	s->parents = entry.dir;
	return s->v->bad;
}

/* Set s->current to its entry with the name. */
static enum err follow_current(struct search *s)
{
	struct shown shown;

	if (inode_none(s->current))
		return ERR_OK;
	const enum err e = view_lookup(s->v, s->current, s->name, &shown);

	s->current = e ? (struct inode_id){0} : shown.id;
	return unless_absent(e);
}

static enum err find_place(struct search *s)
{
	const char *rest = s->query->path;

	past_root(&s->parents);
	s->current = INODE_ROOT;
	for (s->name = take_name(&rest); s->name.len && s->name.len <= NAME_BYTES_MAX;) {
		const struct bytes next = take_name(&rest);
		enum err e = follow_current(s);

		if (e || !next.len)
			return e;
		e = descend(s);
		if (e)
			return e;
		s->name = next;
	}
	return ERR_NOENT;
}

/* ---- what has become of an entry ---- */

enum whereabouts { IS_GONE, IS_IN_TRASH, IS_IN_FOLDER };

static enum whereabouts locate(struct view *v, struct inode_id inode, struct shown *ret)
{
	if (view_find(v, inode, ret))
		return IS_GONE;
	const struct inode_id dir = ret->type == TYPE_DIR ? ret->id : ret->at;

	return trash_locate(v, dir, NULL) == TRASH_OUTSIDE ? IS_IN_FOLDER : IS_IN_TRASH;
}

/* Return true if a directory is in the folder, and has a file or link of the wanted name. */
static bool has_name_now(struct search *s, struct inode_id dir)
{
	struct shown parent, entry;

	if (s->query->type == TYPE_DIR) /* Only a save replaces an entry with its next version. */
		return false;
	if (locate(s->v, dir, &parent) != IS_IN_FOLDER)
		return false;
	return !view_lookup(s->v, parent.id, s->name, &entry) && entry.type == s->query->type;
}

/* Return true if an entry has the contents of a manifest.  An empty manifest stands for none. */
static bool has_contents(struct view *v, struct inode_id inode, struct bytes manifest)
{
	struct view_attr now;

	if (inode_none(inode) || view_stat(v, inode, &now))
		return false;
	return manifest.len ? manifest_equal(manifest, now.content) : !now.content.len;
}

/* Complete a match and visit it.  has_successor says that a later file with its name exists. */
static void report(struct search *s, struct former_match match, struct bytes manifest,
		   bool has_successor)
{
	struct shown now;
	const enum whereabouts where = locate(s->v, match.inode, &now);

	match.still_exists = where == IS_GONE ? has_successor : where == IS_IN_FOLDER;
	if (where == IS_IN_FOLDER && now.type == TYPE_DIR) /* It may be merged with another one. */
		match.is_current = inode_equal(now.id, s->current);
	const bool is_elsewhere = where == IS_IN_FOLDER && !match.is_current;

	if (is_elsewhere && has_contents(s->v, now.id, manifest) &&
	    !view_path(s->v, now.id, s->moved_to, sizeof(s->moved_to)))
		match.moved_to = s->moved_to + 1; /* without the leading slash */
	s->visit(s->arg, &match);
}

/* ---- matches ---- */

/* Visit an entry of dir if it matches without contents, as a file does that was never written. */
static enum err match_entry(struct search *s, struct inode_id dir, struct inode_id inode)
{
	struct past_version version = {0};
	struct view_attr attr;
	enum err e = past_stat(s->v, inode, &attr);

	if (e || attr.type != s->query->type)
		return unless_absent(e);
	if (attr.type == TYPE_SYMLINK && !bytes_equal(attr.target, s->query->target))
		return ERR_OK;
	if (attr.type == TYPE_FILE) {
		e = past_version(s->v, inode, PAST_LATEST, &version);
		past_version_fini(&version);
		if (e != ERR_NOENT)
			return e == ERR_NODATA ? ERR_OK : e;
	}
	const struct former_match match = {.inode = inode,
					   .is_current = inode_equal(inode, s->current)};

	report(s, match, (struct bytes){0}, has_name_now(s, dir));
	return ERR_OK;
}

static enum err match_entries(struct search *s)
{
	struct past_entry entry;
	struct history_name h;

	for (uint32_t k = 0; k < s->parents.count; k++) {
		const struct past_dir parent = {1, {s->parents.at[k]}};
		struct walk w = history_names(parent.at[0], s->name);
		enum err e = past_lookup(s->v, &parent, s->name, PAST_NOW, &entry);

		if (!e && !entry.ended)
			e = match_entry(s, parent.at[0], entry.inode);
		while (!e && history_names_next(s->v, &w, &h)) {
			e = match_entry(s, parent.at[0], h.inode);
			yield_point(s->v, 1);
		}
		if (s->v->bad)
			return s->v->bad;
		if (unless_absent(e))
			return e;
	}
	return ERR_OK;
}

/* Visit the versions of the right size that files had in one of the parents. */
static enum err match_versions(struct search *s, struct inode_id dir)
{
	struct past_versions list = {0};
	const enum err e = past_versions(s->v, &(struct past_dir){1, {dir}}, s->name, &list);
	bool has_successor = !e && has_name_now(s, dir);
	struct shown unused;

	for (uint32_t k = 0; !e && k < list.count; k++) { /* the latest first */
		const struct past_version *version = &list.at[k];
		const struct bytes manifest = past_bytes(version);

		if (manifest_size(manifest) == s->query->size)
			report(s,
			       (struct former_match){
				       .inode = version->inode,
				       .version = s->query->size ? version->dot : (struct dot){0},
				       .is_current = has_contents(s->v, s->current, manifest)},
			       manifest, has_successor);
		/* A file may have been saved by a rename, and then moved. */
		if (!has_successor)
			has_successor = locate(s->v, version->inode, &unused) == IS_IN_FOLDER;
		yield_point(s->v, 1);
	}
	past_versions_fini(&list);
	return unless_absent(e);
}

enum err former_find(struct view *v, const struct former_query *query, former_visit *visit,
		     void *arg)
{
	struct search s = {.v = v, .query = query, .visit = visit, .arg = arg};
	enum err e = find_place(&s);

	assert(query->type == TYPE_FILE || !query->size);
	if (e)
		return unless_absent(e);
	if (!query->size)
		e = match_entries(&s);
	for (uint32_t k = 0; !e && query->type == TYPE_FILE && k < s.parents.count; k++)
		e = match_versions(&s, s.parents.at[k]);
	return e;
}
