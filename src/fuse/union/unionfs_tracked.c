// SPDX-License-Identifier: MIT
/*
 * unionfs_tracked.c - see unionfs_tracked.h
 *
 * After "git add -f dist", the shared index names files that only this device has.  Other devices
 * would commit their deletion, or check out files of their own.  So the files move before git's
 * rename returns, and a later command or commit finds them shared.
 *
 * A file moves only if git has staged that very file, so its contents are in the repository anyway.
 * A path alone is not enough: another device may have added it, and git keeps it in each new index.
 */
#include "fuse/union/unionfs_tracked.h"
#include "base/cleanup.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/ignore/tracked.h"
#include "fuse/union/cross.h"

#define BATCH_MAX 64 /* files that are moved with one flush */

/* ---- the work tree ---- */

struct search {
	struct pathwalk walk;
	struct inode_id git_dir;
	struct inode_id top; /* the result, or {0, 0} */
};

static bool try_top(struct search *s, struct inode_id dir)
{
	if (!inode_equal(builds_git_dir_of(s->walk.trees, dir), s->git_dir))
		return false;
	s->top = dir;
	return true;
}

/* A work tree with a local build directory has a twin, so only twins are entered. */
static enum err visit_twin(void *search, const struct shown *entry)
{
	struct search *s = search;
	struct inode_id shared;

	trees_lock(s->walk.trees);
	const bool is_twin =
		entry->type == TYPE_DIR && trees_partner(s->walk.trees, entry->id, &shared);

	trees_unlock(s->walk.trees);
	if (!is_twin || inode_none(shared))
		return ERR_OK;
	return try_top(s, shared) ? ERR_CANCELED : pathwalk_enter(&s->walk, entry->id);
}

/* Return the top of the work tree of a git directory, or {0, 0}. */
static struct inode_id find_work_tree(struct trees *t, struct inode_id git_dir)
{
	struct search s = {.walk = {t, .only_private = true, .visit = visit_twin, .arg = &s},
			   .git_dir = git_dir};
	struct shown entry;

	trees_lock(t);
	const enum err e = trees_find(t, git_dir, 0, &entry);

	trees_unlock(t);
	if (e || try_top(&s, entry.at))
		return s.top; /* NOLINT(clang-analyzer-core.StackAddressEscape): only an ID */
	if (!pathwalk_enter(&s.walk, INODE_ROOT)) /* It is a submodule or a linked work tree. */
		(void)!pathwalk_run(&s.walk);
	pathwalk_free(&s.walk);
	return s.top;
}

/* ---- its files ---- */

/* Follow a path with slashes from a directory.  Returns true if it leads to an ignored file, whose
 * whole path is then appended to *path.  The caller holds the lock. */
static bool find_ignored(struct trees *t, struct inode_id top, const char *file, struct shown *ret,
			 struct wr *path)
{
	*ret = (struct shown){.id = top, .type = TYPE_DIR};
	for (; *file; file += strspn(file, "/")) {
		const struct bytes name = {(const uint8_t *)file, strcspn(file, "/")};

		if (!name.len || name.len > NAME_BYTES_MAX || ret->type != TYPE_DIR)
			return false;
		if (trees_lookup(t, ret->id, name, ret))
			return false;
		file += name.len;
	}
	if (ret->type == TYPE_DIR || !trees_is_private(t, ret->id) || trees_path(t, ret->at, path))
		return false;
	wr_raw(path, ret->name, ret->name_len);
	wr_u8(path, 0);
	return !path->bad;
}

/* Return true if an ignored file may replace the shared one that it hides.  The caller holds the
 * lock. */
static bool may_replace(struct trees *t, struct inode_id file, struct inode_id hidden)
{
	struct node_stat own, other;

	if (trees_stat(t, file, 0, &own) || trees_stat(t, hidden, 0, &other))
		return false;
	if (own.mtime_ns == other.mtime_ns) /* An interrupted move leaves such a copy. */
		return own.size == other.size;
	/* The later build wins, as if both devices had written one file. */
	return own.mtime_ns > other.mtime_ns;
}

/* Free the name of an ignored file in the shared tree.  The file that had it stays in the history.
 * Returns false if the name is still taken. */
static bool free_name(struct unionfs *u, const struct shown *file)
{
	const struct bytes name = {file->name, file->name_len};
	struct event unlink = {.kind = EV_UNLINK, .is_intended = true, .name = {file->at, name}};
	struct trees *t = u->trees;
	struct shown hidden;

	trees_lock(t);
	const bool is_taken = !trees_is_private(t, file->at) &&
			      !view_lookup(trees_view(t, file->at), file->at, name, &hidden);
	const bool is_replaced = is_taken && may_replace(t, file->id, hidden.id);

	trees_unlock(t);
	if (!is_taken)
		return true;
	return is_replaced && !host_step(u->host, &unlink);
}

/* Return true if a file of the index is to be shared, and find it. */
static bool must_move(struct unionfs *u, struct inode_id top, const struct tracked_file *file,
		      struct shown *ret)
{
	auto_wr path = {0};
	struct ruling r;

	trees_lock(u->trees);
	const bool is_ignored = find_ignored(u->trees, top, file->path, ret, &path);

	trees_unlock(u->trees);
	if (!is_ignored)
		return false;
	if ((uint32_t)ids_ino(ret->id) != file->ino) /* git has staged another file of that name. */
		return false;
	rules_judge_path(u->rules, wr_view(&path), false, false, &r);
	return r.build == RULING_BUILD_TRACKED && !r.ignored && !r.behind;
}

static void share_batch(struct unionfs *u, const struct shown *batch, uint32_t count)
{
	enum err results[BATCH_MAX];

	assert(count <= BATCH_MAX);
	if (!count)
		return;
	const enum context_lock_mode had = context_lock(u->turns, CONTEXT_UNLOCKED);

	cross_files_in_place(u, batch, count, results);
	context_lock(u->turns, had);
}

void unionfs_tracked_share(struct unionfs *u, struct inode_id git_dir)
{
	auto_wr files = {0};

	if (!trees_private(u->trees) || trees_host(u->trees, git_dir) != u->host)
		return;
	rules_list_tracked(u->rules, git_dir, &files);
	if (!files.len || files.bad)
		return;
	const struct inode_id top = find_work_tree(u->trees, git_dir);
	struct shown *batch = inode_none(top) ? NULL : calloc(BATCH_MAX, sizeof(*batch));
	struct rd list = rd_of(wr_view(&files));
	uint32_t count = 0;

	if (!batch)
		return;
	for (struct tracked_file file; tracked_next(&list, &file);) {
		if (!must_move(u, top, &file, &batch[count]) || !free_name(u, &batch[count]))
			continue;
		if (++count < BATCH_MAX)
			continue;
		share_batch(u, batch, count);
		count = 0;
	}
	share_batch(u, batch, count);
	free(batch);
}
