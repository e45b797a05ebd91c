// SPDX-License-Identifier: MIT
/*
 * builtin.c - names that stay on their device whatever the ignore rules say
 *
 * Some files only have a meaning for the programs of one machine.  They are created in the ignored
 * tree.  Every new name is tested, so a rule looks at the suffix before it takes a lock.
 */
#include "fuse/ignore/builtin.h"
#include "replica/tree/query/gitdir.h"

struct rule {
	const char *suffix; /* NULL ends the table */
	/* Return whether the rule applies.  The caller holds the lock of the trees. */
	bool (*applies)(struct trees *t, struct inode_id dir, struct bytes name);
	const char *description;
};

static bool locate(struct trees *t, struct inode_id dir, struct gitdir_place *ret)
{
	struct twins in;

	return !trees_twins(t, dir, &in) && !inode_none(in.shared) &&
	       gitdir_locate(trees_view(t, in.shared), in.shared, ret);
}

/* A lock that another device's git holds, or left behind, would stop git here. */
static bool is_git_lock(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct gitdir_place place;

	(void)name;
	return locate(t, dir, &place);
}

/* git takes gc.pid from another host for a running gc, and creates packed-refs.new exclusively. */
static bool is_git_gc_file(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct gitdir_place place;

	return (bytes_equal(name, bytes_text("gc.pid")) ||
		bytes_equal(name, bytes_text("packed-refs.new"))) &&
	       locate(t, dir, &place) && place.area == GITDIR_TOP;
}

/* The journal of an ignored SQLite database has the same rows.  A database is made of pages. */
static bool is_beside_ignored_database(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct bytes database;
	struct node_stat st;
	struct shown s;

	return sqlite_kind_of(name, &database) && !trees_lookup(t, dir, database, &s) &&
	       s.type == TYPE_FILE && trees_is_private(t, s.id) && !trees_stat(t, s.id, 0, &st) &&
	       st.size && st.size % 512 == 0;
}

static const struct rule rules[] = {
	{"-journal", is_beside_ignored_database, "the journal of an ignored SQLite database"},
	{"-shm", is_beside_ignored_database, "the journal of an ignored SQLite database"},
	{"-wal", is_beside_ignored_database, "the journal of an ignored SQLite database"},
	{".lock", is_git_lock, "git's lock files"},
	{"gc.pid", is_git_gc_file, "git's lock files"},
	{"packed-refs.new", is_git_gc_file, "git's lock files"},
	{NULL, NULL, NULL},
};

static bool has_suffix(struct bytes name, const char *suffix)
{
	const size_t len = strlen(suffix);

	return name.len >= len && memcmp(name.at + name.len - len, suffix, len) == 0;
}

const char *builtin_rule(struct trees *t, struct inode_id dir, struct bytes name)
{
	for (const struct rule *r = rules; r->suffix; r++) {
		if (!has_suffix(name, r->suffix))
			continue;
		trees_lock(t);
		const bool applies = r->applies(t, dir, name);
		trees_unlock(t);
		if (applies)
			return r->description;
	}
	return NULL;
}

size_t builtin_trash_depth(struct bytes path)
{
	const char *names = (const char *)path.at;
	const size_t uid_at = strlen(".Trash-");
	size_t depth = 0;

	if (path.len == uid_at)
		return strcmp(names, ".Trash") == 0;
	if (path.len < uid_at ||
	    (strncmp(names, ".Trash-", uid_at) != 0 && strcmp(names, ".Trash") != 0))
		return 0;
	const size_t end = uid_at + strspn(names + uid_at, "0123456789");

	for (size_t at = end; end > uid_at && !names[end] && at < path.len; at++)
		depth += !names[at];
	return depth;
}
