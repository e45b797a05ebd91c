// SPDX-License-Identifier: MIT
/*
 * unionfs_tracked.c - see unionfs_tracked.h
 *
 * After "git add -f dist", the shared index names files that only this device has.  Other devices
 * would commit their deletion, or check out files of their own.  So the files move before git's
 * rename returns, and a later command or commit finds them shared.
 *
 * A file moves only if the index names its very contents, so that sharing it reveals nothing.  For
 * build output and kept copies, it is also enough that git has staged that very file.  A path alone
 * is not enough: another device may have added it, and git keeps it in each new index.
 *
 * A copy of a project may bring a file before or after its index, so both start the comparison.
 *
 * When an index that is written here stops listing a .env, the file becomes personal again before
 * git's rename returns, because its user may add keys next.  Other devices see a removal, as after
 * "git pull".  The mere removal of an index moves nothing: "rm -r" of a project does that, too.
 */
#include "fuse/union/unionfs_tracked.h"
#include "base/cleanup.h"
#include "folder/hostcolleagues.h"
#include "fuse/ignore/backups.h"
#include "fuse/ignore/builds.h"
#include "fuse/ignore/pathwalk.h"
#include "fuse/ignore/tracked.h"
#include "fuse/union/cross.h"
#include "fuse/union/kept_copies.h"
#include "fuse/union/unionfs_personal.h"
#include "os/gitblob.h"
#include "os/report.h"
#include "replica/special/envfile.h"

#define BATCH_MAX 64 /* files that are moved with one flush */
#define PART_BYTES (64u << 10) /* that are hashed at a time */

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

/* A work tree with an ignored entry has a twin, so only twins are entered. */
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

static enum err visit_any(void *search, const struct shown *entry)
{
	struct search *s = search;

	if (entry->type != TYPE_DIR ||
	    trees_host(s->walk.trees, entry->id) != trees_host(s->walk.trees, INODE_ROOT))
		return ERR_OK;
	return try_top(s, entry->id) ? ERR_CANCELED : pathwalk_enter(&s->walk, entry->id);
}

/* Return the top of the work tree of a git directory, or {0, 0}.  only_twins makes the search
 * faster, but it may then miss a work tree without ignored entries. */
static struct inode_id find_work_tree(struct trees *t, struct inode_id git_dir, bool only_twins)
{
	struct search s = {.walk = {t, .only_private = only_twins,
				    .visit = only_twins ? visit_twin : visit_any, .arg = &s},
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

/* Follow a path with slashes from a directory.  Returns true if it leads to a file, whose whole
 * path is then appended to *path.  The caller holds the lock. */
static bool find_file(struct trees *t, struct inode_id top, const char *file, struct shown *ret,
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
	if (ret->type == TYPE_DIR || trees_path(t, ret->at, path))
		return false;
	wr_raw(path, ret->name, ret->name_len);
	wr_u8(path, 0);
	return !path->bad;
}

struct reader {
	struct host *host;
	uint64_t file, off;
	uint8_t *buf;
};

static struct bytes read_part(void *reader)
{
	struct reader *r = reader;
	uint32_t len = 0;

	if (host_read(r->host, r->file, r->off, PART_BYTES, 0, false, r->buf, &len))
		len = 0;
	r->off += len;
	return (struct bytes){r->buf, len};
}

static struct bytes read_once(void *text)
{
	struct bytes *rest = text;
	const struct bytes all = *rest;

	rest->len = 0;
	return all;
}

/* Return true if git stores an ignored file or symbolic link under an id. */
static bool has_id(struct trees *t, struct inode_id inode, struct bytes id)
{
	struct node_stat st;

	trees_lock(t);
	const enum err e = trees_stat(t, inode, 0, &st);
	const bool is_that_link = !e && st.a.type == TYPE_SYMLINK &&
				  gitblob_has_id(id, st.a.target.len, read_once, &st.a.target);

	trees_unlock(t);
	if (e || st.a.type != TYPE_FILE)
		return is_that_link;
	struct event open = {.kind = EV_OPEN, .open.inode = inode};
	auto_free uint8_t *buf = malloc(PART_BYTES);

	if (!buf || host_step(trees_private(t), &open))
		return false; /* NOLINT(clang-analyzer-unix.Malloc): it does not know auto_free */
	struct reader reader = {.host = trees_private(t), .file = open.open.file, .buf = buf};
	const bool is_that_file = gitblob_has_id(id, st.size, read_part, &reader);

	(void)!host_release(reader.host, reader.file, false);
	return is_that_file;
}

/* Return true if the shared tree has an entry with the name of an ignored file. */
static bool hides_shared_entry(struct trees *t, const struct shown *file)
{
	const struct bytes name = {file->name, file->name_len};

	trees_lock(t);
	const bool hides = !trees_is_private(t, file->at) &&
			   !view_lookup(trees_view(t, file->at), file->at, name, &(struct shown){});

	trees_unlock(t);
	return hides;
}

/* Return true if a file of the index is to be shared, and find it. */
static bool must_move(struct unionfs *u, struct inode_id top, const struct tracked_file *file,
		      struct shown *ret)
{
	auto_wr path = {0};
	struct ruling r;

	trees_lock(u->trees);
	const bool is_ignored = find_file(u->trees, top, file->path, ret, &path) &&
				trees_is_private(u->trees, ret->id);

	trees_unlock(u->trees);
	if (!is_ignored)
		return false;
	if (hides_shared_entry(u->trees, ret)) /* A local file never replaces a shared one. */
		return false;
	rules_judge_path(u->rules, wr_view(&path), false, false, &r);
	if (r.behind)
		return false;
	const bool is_build_output = !r.ignored && r.build == RULING_BUILD_TRACKED;

	if (!r.is_personal && !is_build_output &&
	    kept_copies_judge(u, ret->id, rules_last_name(wr_view(&path)), &r) != KEPT_COPY)
		return false;
	/* A filter, such as that of git LFS or for line ends, stages other bytes than the file has.
	 */
	if (!envfile_is_name(rules_last_name(wr_view(&path))) &&
	    (uint32_t)ids_ino(ret->id) == file->ino)
		return true;
	return has_id(u->trees, ret->id, file->id);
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

static struct bytes last_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return bytes_text(slash ? slash + 1 : path);
}

/* Share the files of a list from an index.  Unless name is empty, examine only those with it. */
static void share_listed(struct unionfs *u, struct inode_id git_dir, const struct wr *files,
			 struct bytes name)
{
	if (!files->len || files->bad)
		return;
	const struct inode_id top = find_work_tree(u->trees, git_dir, true);
	struct shown *batch = inode_none(top) ? NULL : calloc(BATCH_MAX, sizeof(*batch));
	struct rd list = rd_of(wr_view(files));
	uint32_t count = 0;

	if (!batch)
		return;
	for (struct tracked_file file; tracked_next(&list, &file);) {
		if (name.len && !bytes_equal(name, last_name(file.path)))
			continue;
		if (!must_move(u, top, &file, &batch[count]))
			continue;
		if (++count < BATCH_MAX)
			continue;
		share_batch(u, batch, count);
		count = 0;
	}
	share_batch(u, batch, count);
	free(batch);
}

static bool is_shared_git_dir(struct unionfs *u, struct inode_id git_dir)
{
	return !inode_none(git_dir) && trees_host(u->trees, git_dir) == u->host;
}

static void share_tracked(struct unionfs *u, struct inode_id git_dir, struct bytes name)
{
	auto_wr files = {};

	if (!is_shared_git_dir(u, git_dir))
		return;
	rules_list_tracked(u->rules, git_dir, &files);
	share_listed(u, git_dir, &files, name);
}

/* A kept copy can have any name, so the cached list lacks it, and the index is read again. */
static void share_kept_copies(struct unionfs *u, struct inode_id git_dir)
{
	auto_wr names = {}, files = {};

	if (!is_shared_git_dir(u, git_dir))
		return;
	kept_copies_list(u, git_dir, &names);
	if (!names.len || names.bad)
		return;
	tracked_list_named(u->trees, git_dir, wr_view(&names), &files);
	share_listed(u, git_dir, &files, bytes_text(""));
}

/* ---- files that git stops tracking ---- */

static void make_personal(struct unionfs *u, struct inode_id top, const char *file)
{
	auto_wr path = {0};
	struct shown s;
	enum err e;

	trees_lock(u->trees);
	const bool is_shared =
		find_file(u->trees, top, file, &s, &path) && !trees_is_private(u->trees, s.id);

	trees_unlock(u->trees);
	if (!is_shared || !rules_would_be_personal(u->rules, wr_view(&path)))
		return;
	const enum context_lock_mode had = context_lock(u->turns, CONTEXT_UNLOCKED);

	cross_files_in_place(u, &s, 1, &e);
	context_lock(u->turns, had);
	if (!e)
		unionfs_personal_save_named(u, s.at, (struct bytes){s.name, s.name_len});
	if (e)
		report(REPORT_WARN,
		       "a .env that git no longer tracks stays shared, because it cannot be moved: "
		       "%s (store %s)",
		       err_text(e), host_store(u->host));
}

void unionfs_tracked_leaving(struct unionfs *u, struct inode_id dir, struct bytes name,
			     struct wr *files)
{
	if (!bytes_equal(name, bytes_text("index")) || trees_host(u->trees, dir) != u->host)
		return;
	if (hostcolleagues_get(u->host) != COLLEAGUES_NONE)
		rules_list_last_tracked(u->rules, dir, files);
}

void unionfs_tracked_replaced(struct unionfs *u, struct inode_id git_dir, struct bytes files)
{
	struct rd list = rd_of(files);
	struct inode_id top = {};
	bool has_untracked = false;

	for (struct tracked_file file; tracked_next(&list, &file);) {
		if (!envfile_is_name(last_name(file.path)))
			continue;
		if (!rules_index_lacks(u->rules, git_dir, file.path))
			continue;
		if (!has_untracked)
			top = find_work_tree(u->trees, git_dir, false);
		has_untracked = true;
		if (!inode_none(top))
			make_personal(u, top, file.path);
	}
	if (has_untracked) /* Neither git's removal nor the move is part of a save. */
		rules_end_env_saves(u->rules);
}

/* ---- when to compare ---- */

/* Share an ignored file if the index has come before it. */
static void share_file(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	struct trees *t = u->trees;
	struct backup_mark mark;
	auto_wr path = {0};
	struct shown s;

	trees_lock(t);
	const bool is_ignored = !trees_lookup(t, dir, name, &s) && trees_is_private(t, s.id) &&
				!trees_path(t, dir, &path);
	const bool is_copy = is_ignored && !trees_is_private(t, dir) &&
			     backups_find(t, s.id, name, &mark) && mark.is_copy;

	trees_unlock(t);
	wr_bytes(&path, name);
	wr_u8(&path, 0);
	if (!is_ignored || path.bad)
		return;
	if (rules_is_tracked(u->rules, wr_view(&path)))
		share_tracked(u, builds_git_dir_for(t, wr_view(&path), &(size_t){}), name);
	else if (is_copy)
		share_kept_copies(u, builds_git_dir_for(t, wr_view(&path), &(size_t){}));
}

void unionfs_tracked_named(struct unionfs *u, struct inode_id dir, struct bytes name)
{
	if (!trees_private(u->trees))
		return;
	if (!bytes_equal(name, bytes_text("index"))) {
		share_file(u, dir, name);
		return;
	}
	share_tracked(u, dir, bytes_text(""));
	share_kept_copies(u, dir);
}

void unionfs_tracked_closed(struct unionfs *u, struct inode_id file)
{
	struct shown s;

	if (!trees_private(u->trees))
		return;
	trees_lock(u->trees);
	const enum err e = trees_find(u->trees, file, 0, &s);

	trees_unlock(u->trees);
	if (!e)
		unionfs_tracked_named(u, s.at, (struct bytes){s.name, s.name_len});
}
