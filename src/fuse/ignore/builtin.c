// SPDX-License-Identifier: MIT
/*
 * builtin.c - names that stay on their device whatever the ignore rules say
 *
 * Some files only have a meaning for the programs of one machine.  They are created in the ignored
 * tree.  Every new name is tested, so a rule looks at the name before it takes a lock.
 */
#include "fuse/ignore/builtin.h"
#include "replica/special/builddir.h"
#include "replica/special/toolfile.h"
#include "replica/tree/query/gitdir.h"

static bool locate(struct trees *t, struct inode_id dir, struct gitdir_place *ret)
{
	struct twins in;

	return !trees_twins(t, dir, &in) && !inode_none(in.shared) &&
	       gitdir_locate(trees_view(t, in.shared), in.shared, ret);
}

static bool is_git_lock(struct trees *t, struct inode_id dir, struct bytes name)
{
	const struct toolfile *lock = toolfile_find(name, TOOLFILE_GIT_LOCK | TOOLFILE_GIT_GC_LOCK);
	struct gitdir_place place;

	if (!lock)
		return false;
	trees_lock(t);
	const bool is_in_git = locate(t, dir, &place);

	trees_unlock(t);
	return is_in_git && (lock->kind == TOOLFILE_GIT_LOCK || place.area == GITDIR_TOP);
}

static bool is_ignored_database(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct node_stat st;
	struct shown s;

	if (trees_lookup(t, dir, name, &s) || s.type != TYPE_FILE)
		return false;
	if (!trees_is_private(t, s.id) || trees_stat(t, s.id, 0, &st))
		return false;
	return st.size && st.size % 512 == 0; /* a database is made of pages */
}

/* The journal of an ignored SQLite database has the same rows. */
static bool is_beside_ignored_database(struct trees *t, struct inode_id dir, struct bytes name)
{
	struct bytes database;

	if (!sqlite_kind_of(name, &database))
		return false;
	trees_lock(t);
	const bool is_ignored = is_ignored_database(t, dir, database);

	trees_unlock(t);
	return is_ignored;
}

const char *builtin_rule(struct trees *t, struct inode_id dir, struct bytes name)
{
	if (is_beside_ignored_database(t, dir, name))
		return "the journal of an ignored SQLite database";
	if (is_git_lock(t, dir, name))
		return "git's lock files";
	return NULL;
}

/* Return true if the top directory has a shared entry of this name, without an ignored twin. */
static bool is_only_shared(struct trees *t, struct bytes name)
{
	struct twins in;
	struct shown s;

	if (trees_lookup(t, INODE_ROOT, name, &s) || trees_is_private(t, s.id))
		return false;
	return s.type != TYPE_DIR || trees_twins(t, s.id, &in) || inode_none(in.private);
}

/*
 * pnpm keeps a store at the top of each file system.  One that is shared already stays so.  This
 * device's own store remains ignored when an older member shares one of the same name.
 */
const char *builtin_tree_rule(struct trees *t, struct bytes path, bool is_dir)
{
	static const char store[] = BUILDDIR_PNPM_STORE;

	if (!bytes_prefix(path, (struct bytes){(const uint8_t *)store, sizeof(store)}))
		return NULL;
	if (path.len == sizeof(store) && !is_dir)
		return NULL;
	trees_lock(t);
	const bool is_shared = is_only_shared(t, bytes_text(store));

	trees_unlock(t);
	return is_shared ? NULL : "pnpm's store";
}
