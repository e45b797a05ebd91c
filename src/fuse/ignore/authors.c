// SPDX-License-Identifier: MIT
/* authors.c - see authors.h */
#include "fuse/ignore/authors.h"
#include "base/ignore.h"
#include "fuse/ignore/pathwalk.h"
#include "replica/tree/query/past.h"

/* The caller holds the lock. */
static bool is_own(struct trees *t, uint64_t incarnation)
{
	return host_is_own(trees_host(t, INODE_ROOT), incarnation);
}

/* Return true if another device wrote the version that a shared file shows.  The caller holds the
 * lock. */
static bool has_foreign_version(struct trees *t, struct inode_id file)
{
	struct view_attr attr;

	if (view_stat(trees_view(t, INODE_ROOT), file, &attr))
		return true;
	return attr.version.inc && !is_own(t, attr.version.inc);
}

/* Judge the shared entry at the place of an entry, which may hide it.  The caller holds the lock.
 */
static bool is_foreign(struct trees *t, const struct shown *entry)
{
	const struct bytes name = {entry->name, entry->name_len};
	struct shown shared;

	if (trees_is_private(t, entry->at))
		return false;
	if (view_lookup(trees_view(t, INODE_ROOT), entry->at, name, &shared))
		return false;
	if (shared.type == TYPE_DIR) /* Its files count, unless they are hidden from the walk. */
		return trees_is_private(t, entry->id);
	return !is_own(t, shared.file.inc) || has_foreign_version(t, shared.id);
}

struct search {
	struct pathwalk walk;
	uint64_t visits;
};

/* Returns ERR_EXIST at a file of another device. */
static enum err examine(void *search, const struct shown *entry)
{
	struct search *s = search;
	struct trees *t = s->walk.trees;

	s->visits++;
	trees_lock(t);
	const bool is_found = is_foreign(t, entry);
	const bool is_shared_dir = entry->type == TYPE_DIR && !trees_is_private(t, entry->id);

	trees_unlock(t);
	if (is_found)
		return ERR_EXIST;
	return is_shared_dir ? pathwalk_enter(&s->walk, entry->id) : ERR_OK;
}

bool authors_has_foreign_file(struct trees *t, const struct shown *entry, uint64_t *visits)
{
	struct search s = {.walk = {.trees = t, .visit = examine, .arg = &s}};
	enum err e = examine(&s, entry);

	if (!e)
		e = pathwalk_run(&s.walk);
	pathwalk_free(&s.walk);
	*visits += s.visits;
	return e != ERR_OK;
}

/* The directory is a shared one.  The caller holds the lock. */
static bool has_foreign_rule_change(struct trees *t, struct inode_id dir)
{
	const struct past_dir in = {.count = 1, .at = {dir}};
	struct past_entry file;

	if (past_lookup(trees_view(t, dir), &in, bytes_text(IGNORE_FILE_NAME), PAST_NOW, &file))
		return false;
	return file.ended ? !is_own(t, file.until.inc) : has_foreign_version(t, file.inode);
}

/* The caller holds the lock. */
static bool may_have_removed_rule(struct trees *t, struct bytes path)
{
	struct shown dir = {.id = INODE_ROOT};
	struct inode_id partner;

	for (size_t at = 0; at < path.len;) {
		const struct bytes name = bytes_text((const char *)path.at + at);

		if (trees_is_private(t, dir.id)) /* A twin stays when others remove its partner. */
			return trees_partner(t, dir.id, &partner);
		if (has_foreign_rule_change(t, dir.id))
			return true;
		at += name.len + 1;
		if (name.len > NAME_BYTES_MAX || trees_lookup(t, dir.id, name, &dir))
			return false;
	}
	return false;
}

bool authors_may_have_removed_rule(struct trees *t, struct bytes path)
{
	trees_lock(t);
	const bool may_have = may_have_removed_rule(t, path);

	trees_unlock(t);
	return may_have;
}
