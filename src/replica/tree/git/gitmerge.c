// SPDX-License-Identifier: MIT
/*
 * gitmerge.c - repair a git repository that devices have changed concurrently
 *
 * The merge rules treat git's files like any others, and git cannot use the result: it takes every
 * file below refs/ and logs/ for a ref, and fails on the name of a conflict copy.  A pass repairs
 * that with ordinary records, which every member understands (peerfs-merge(7), GIT REPOSITORIES):
 *
 *  1. Conflict copies of refs and reflogs get names that are valid refs.  The copy of a reflog
 *     is removed if its ref is not in conflict.
 *  2. A detached HEAD that is in conflict gets a branch.
 *  3. Tips that packing has hidden get loose refs (gitpacked.c).
 *  4. Objects that a concurrent gc has deleted are restored (gitobjects.c).
 *  5. Reftables and commit graphs that a list still names are restored (gitstack.c).
 *
 * A pass depends only on the tree and its history, and a second pass changes nothing.
 */
#include "replica/tree/git/gitmerge.h"
#include "base/treewalk.h"
#include "replica/tree/git/gitobjects.h"
#include "replica/tree/git/gitstack.h"
#include "replica/tree/names.h"
#include "replica/tree/query/gitdir.h"
#include <stdlib.h>

#define DEPTH_MAX 64 /* of directories below refs/ and logs/ */
#define VERSIONS_PER_WRITER 8
#define WORK_MAX (UINT64_C(20) * VIEW_WORK_MS) /* for the object directories, in one pass */

/*
 * Note a file that can refer to objects.  Of one writer's versions that had seen the same, the
 * latest stands for all.  Earlier ones count too: files that were written after the merge, also by
 * the previous pass, must not hide those that were concurrent.
 */
static void note_writer(struct gitscan *g, const struct origin *o)
{
	struct origin *oldest = NULL, *oldest_own = NULL, *slot = NULL;
	uint32_t own = 0;

	for (struct origin *w = g->writers; w < g->writers + g->writers_count && !slot; w++) {
		if (!oldest || w->t < oldest->t)
			oldest = w;
		if (w->dot.inc != o->dot.inc)
			continue;
		own++;
		if (!oldest_own || w->t < oldest_own->t)
			oldest_own = w;
		if (!memcmp(w->vec, o->vec, sizeof(w->vec)))
			slot = w;
	}
	if (!slot && own >= VERSIONS_PER_WRITER)
		slot = oldest_own;
	if (!slot && g->writers_count == GITSCAN_WRITERS_MAX)
		slot = oldest;
	if (!slot)
		g->writers[g->writers_count++] = *o;
	else if (slot->t < o->t)
		*slot = *o;
}

static void note_writers_in(struct gitscan *g, struct inode_id dir)
{
	struct gitscan_file f;

	for (struct shown s = {0}; gitscan_next(g, dir, &s);)
		if (gitscan_file(g, &s, &f))
			note_writer(g, &f.origin);
}

/* ---- refs and reflogs ---- */

struct ref_walk {
	struct gitscan *g;
	bool is_logs;
	bool is_common; /* not the refs of one linked worktree */
	uint8_t path[GITREF_PATH_MAX];
};

struct ref_dir {
	struct inode_id id;
	struct inode_id refs; /* for a directory of reflogs, that of their refs; or none */
	size_t path_len; /* of its full name and a slash */
};

/* Name a copy of a reflog after the same device's copy of the ref, so that git finds it.  For the
 * stash, the reflog is the list of entries.  Return false if there is no such ref. */
static bool name_after_ref(struct gitscan *g, const struct shown *log, struct inode_id refs)
{
	uint8_t buf[NAME_BYTES_MAX];
	struct shown ref = {0}, other;
	struct gitscan_file f;

	if (!gitscan_file(g, log, &f))
		return false;
	struct bytes prefix = gitscan_name(g, (struct bytes){log->nominal, log->nominal_len},
					   f.origin.dot.inc, "00000000", buf);

	prefix.len -= GITREF_TAG_LEN;
	ref.name_len = (uint16_t)prefix.len;
	memcpy(ref.name, prefix.at, prefix.len);
	while (gitscan_next(g, refs, &ref) && bytes_prefix(gitscan_name_of(&ref), prefix)) {
		if (ref.type == TYPE_FILE &&
		    !gitscan_lookup(g, log->at, gitscan_name_of(&ref), &other)) {
			gitscan_pin(g, log, gitscan_name_of(&ref));
			return true;
		}
	}
	return false;
}

/* Return true for a copy of the reflog of a loose ref on which the sides agree, as after the same
 * pull on both.  The history keeps it.  The reflog of the stash is its list of entries. */
static bool is_spare_reflog(struct gitscan *g, const struct shown *log, struct inode_id refs)
{
	static const char suffix[] = ".conflict-";
	const struct bytes name = {log->nominal, log->nominal_len};
	struct shown ref;

	if (!log->suffixed || bytes_equal(name, bytes_text("stash")))
		return false;
	if (!gitscan_lookup(g, refs, name, &ref) || ref.type != TYPE_FILE)
		return false; /* The copy may be the only sign of a conflict in packed-refs. */
	if (name.len + strlen(suffix) > NAME_BYTES_MAX)
		return false;
	memcpy(ref.name + name.len, suffix, strlen(suffix));
	ref.name_len = (uint16_t)(name.len + strlen(suffix));
	const struct shown prefix = ref;

	return !gitscan_next(g, refs, &ref) ||
	       !bytes_prefix(gitscan_name_of(&ref), gitscan_name_of(&prefix));
}

static void visit_file(struct ref_walk *w, const struct ref_dir *dir, const struct shown *s)
{
	const struct bytes path = {w->path, dir->path_len + s->name_len};
	struct gitscan *g = w->g;
	struct gitscan_file f;

	if (!w->is_logs && gitscan_file(g, s, &f))
		note_writer(g, &f.origin);
	if (s->suffixed || names_is_dated(gitscan_name_of(s))) {
		if (name_after_ref(g, s, dir->refs))
			return;
		if (w->is_logs && is_spare_reflog(g, s, dir->refs))
			gitscan_unlink(g, s);
		else
			gitscan_move_aside(g, s, s->id.inc);
		return;
	}
	if (!w->is_logs && w->is_common && gitref_path_ok(path) && gitscan_file(g, s, &f))
		(void)gitscan_check(
			g, map_put(g->loose, path, (struct bytes){(const uint8_t *)&f, sizeof(f)}));
}

static enum err visit(void *arg, struct treewalk *walk, void *state)
{
	const struct bytes after = treewalk_position(walk);
	const struct ref_dir *dir = state;
	struct ref_walk *w = arg;
	struct shown s = {.name_len = (uint16_t)after.len};

	memcpy(s.name, after.at, after.len);
	if (!gitscan_has_room(w->g) || !gitscan_next(w->g, dir->id, &s))
		return ERR_NOENT;
	treewalk_advance(walk, gitscan_name_of(&s));
	struct ref_dir below = {.id = s.id, .path_len = dir->path_len + s.name_len + 1};

	if (below.path_len > sizeof(w->path))
		return ERR_OK;
	memcpy(w->path + dir->path_len, s.name, s.name_len);
	w->path[below.path_len - 1] = '/';
	if (s.type != TYPE_DIR) {
		visit_file(w, dir, &s);
		return ERR_OK;
	}
	(void)gitscan_subdir(w->g, dir->refs, gitscan_name_of(&s), &below.refs);
	(void)treewalk_enter(walk, &below);
	return ERR_OK;
}

/* Walk refs/ or logs/ of the common git directory, or of that of a linked worktree. */
static void walk_refs(struct gitscan *g, struct inode_id gitdir, bool is_logs)
{
	struct ref_walk w = {g, is_logs, inode_equal(gitdir, g->repo), "refs/"};
	struct ref_dir top = {.path_len = strlen("refs/")};
	struct treewalk walk;

	if (is_logs)
		top.refs = gitdir;
	if (!gitscan_subdir(g, gitdir, bytes_text(is_logs ? "logs" : "refs"), &top.id) ||
	    !gitscan_check(g, treewalk_init(&walk, sizeof(top), DEPTH_MAX)))
		return;
	(void)treewalk_enter(&walk, &top);
	(void)gitscan_check(g, treewalk_run(&walk, &(struct treewalk_visitor){&w, visit, NULL}));
	treewalk_free(&walk);
}

/* ---- detached HEADs ---- */

static void save_head(struct gitscan *g, const struct shown *head)
{
	uint8_t buf[NAME_BYTES_MAX];
	struct gitscan_file f;
	struct inode_id refs;
	struct place at;

	if (!gitscan_file(g, head, &f) || !f.oid.hex[0] ||
	    !gitscan_subdir(g, g->repo, bytes_text("refs"), &refs) ||
	    !gitscan_make_dir(g, refs, bytes_text("heads"), &at.parent))
		return;
	at.name = gitscan_name(g, bytes_text("HEAD"), f.origin.dot.inc, f.oid.hex, buf);
	if (!gitscan_was_removed(g, &at, (struct inode_id){0, 0}))
		gitscan_make_ref(g, &at, &f.oid);
}

/* The winner gets a branch too, because the other device's next checkout would abandon it. */
static void save_heads(struct gitscan *g, struct inode_id gitdir)
{
	struct shown head, copy;

	if (!gitscan_lookup(g, gitdir, bytes_text("HEAD"), &head))
		return;
	for (copy = head; gitscan_next(g, gitdir, &copy) &&
			  bytes_prefix(gitscan_name_of(&copy), bytes_text("HEAD (conflict "));) {
		save_head(g, &copy);
		if (copy.suffixed)
			save_head(g, &head);
	}
}

/* ---- the pass ---- */

/* This function and the next return false if the reader has to load a file first. */
static bool merge_gitdir(struct gitscan *g, const struct gitscan_reader *reader,
			 struct inode_id gitdir)
{
	struct inode_id tables;

	(void)gitscan_subdir(g, gitdir, bytes_text("reftable"), &tables);
	note_writers_in(g, tables);
	note_writers_in(g, gitdir);
	walk_refs(g, gitdir, false);
	save_heads(g, gitdir);
	return gitstack_merge_tables(g, reader, gitdir);
}

/* Remove conflict copies of the indexes that git derives from refs and objects. */
static bool merge_derived(struct gitscan *g, const struct gitscan_reader *reader)
{
	struct inode_id objects, dir;

	(void)gitscan_subdir(g, g->repo, bytes_text("info"), &dir);
	gitobjects_drop_copies(g, dir, "refs");
	(void)gitscan_subdir(g, g->repo, bytes_text("objects"), &objects);
	(void)gitscan_subdir(g, objects, bytes_text("pack"), &dir);
	note_writers_in(g, dir);
	(void)gitscan_subdir(g, objects, bytes_text("info"), &dir);
	note_writers_in(g, dir);
	gitobjects_drop_copies(g, dir, "packs");
	gitobjects_drop_copies(g, dir, "commit-graph");
	return gitstack_merge_graphs(g, reader, dir);
}

static enum gitmerge_result merge_repo(struct gitscan *g, const struct gitscan_reader *reader,
				       uint32_t *next_dir)
{
	struct inode_id worktrees;
	bool loaded = merge_gitdir(g, reader, g->repo);

	(void)gitscan_subdir(g, g->repo, bytes_text("worktrees"), &worktrees);
	for (struct shown s = {0}; gitscan_next(g, worktrees, &s);) {
		if (s.type != TYPE_DIR)
			continue;
		loaded &= merge_gitdir(g, reader, s.id);
		walk_refs(g, s.id, true);
	}
	loaded &= merge_derived(g, reader);
	loaded &= !gitscan_has_room(g) || gitpacked_merge(g, reader);

	if (loaded) /* reflogs are named after their refs, which have to exist first */
		walk_refs(g, g->repo, true);
	const uint64_t until = view_work(g->op.v) + WORK_MAX;

	while (*next_dir < GITOBJECTS_DIRS && view_work(g->op.v) < until) {
		gitobjects_merge(g, *next_dir);
		if (!gitscan_has_room(g))
			break;
		++*next_dir;
	}
	if (*next_dir < GITOBJECTS_DIRS || !gitscan_has_room(g))
		return GITMERGE_MORE;
	return loaded ? GITMERGE_DONE : GITMERGE_WAITS;
}

enum err gitmerge_pass(struct view *v, const struct emitter *e, const struct gitscan_reader *reader,
		       struct gitmerge *m)
{
	struct gitscan g = {.op = pin_begin(v, e),
			    .repo = m->repo,
			    .undecided_t = UINT64_MAX,
			    .loose = map_new(),
			    .writers = calloc(GITSCAN_WRITERS_MAX, sizeof(struct origin))};

	m->result = GITMERGE_DONE;
	if (!g.loose || !g.writers)
		g.op.bad = fail(ERR_NOMEM);
	else if (gitdir_is_repo(v, m->repo))
		m->result = merge_repo(&g, reader, &m->next_dir);
	map_free(g.loose);
	free(g.writers);
	(void)pin_ok(&g.op);
	return g.op.bad;
}
