// SPDX-License-Identifier: MIT
/*
 * node_git.c - when git repositories and unchanged saves are repaired after a merge
 *
 * tree/gitmerge repairs a repository; this module decides when.  A writer queues a repository when
 * it merges a concurrent change into it.  It repairs it in the step in which it has caught up with
 * its connected peers.  Repairing earlier would preserve conflicts that the next bundles end.
 *
 * Any directory that gets a conflict copy enters the same queue, for tree/unchanged.  So does an
 * entry of the trash that changes, for tree/untrash.
 *
 * A request (EV_GIT) and a rebuild of the tree also fill the queue, and so does git gc in a
 * repository whose reftables are in conflict.  An upgrade leaves old conflicts as they are.
 *
 * A repository that stays queued beyond one step is recorded, so that a crash does not lose it.
 * Rows: STATE_GIT inode -> (empty), as J_GIT says
 *
 * I1  versions are requested and held only for queued repositories
 */
#include "replica/parts/fs/node_git.h"
#include "base/room.h"
#include "replica/content/content_database.h"
#include "replica/parts/accept/node_identity.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/peers/node_net.h"
#include "replica/special/repo.h"
#include "replica/tree/git/gitstack.h"
#include "replica/tree/names.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/rows.h"
#include "replica/tree/undo/untrash.h"

#define STALL_USEC (UINT64_C(5) * 1000 * 1000) /* stop waiting for bundles that do not come */
#define BUSY_USEC (UINT64_C(2) * 1000 * 1000) /* retry for a file that is being written */
#define GC_USEC (UINT64_C(200) * 1000) /* after the last file that git gc has removed */
#define ENTRIES_MAX 64 /* J_GIT entries in one step */

struct repo {
	struct gitmerge merge;
	struct unchanged saves;
	struct untrash trash;
	uint64_t not_before_usec;
	bool recorded; /* it has a row */
};

struct file {
	struct node_git_want want;
	struct inode_id repo;
	enum err state; /* ERR_AGAIN until it is delivered */
	struct wr contents;
};

struct node_git {
	struct repo *repos;
	uint32_t repos_count, repos_room;
	struct file *files;
	uint32_t files_count, files_room;
	uint64_t requests;
	struct inode_id repairing; /* during a pass */
	const struct vector *applied; /* at the end of the previous step; owned */
	uint64_t progress_usec; /* when a peer's bundle was last applied */
	uint64_t due_usec;
	bool has_unseen; /* the tree may have conflicts that no step has reported */
	bool rescan; /* the tree was rebuilt, so any repository may have new conflicts */
};

static bool init(struct node *n)
{
	n->git->due_usec = UINT64_MAX;
	return true;
}

static void node_git_fini(struct node *n)
{
	struct node_git *g = n->git;

	for (uint32_t k = 0; k < g->files_count; k++)
		wr_fini(&g->files[k].contents);
	vector_unref(g->applied);
	free(g->files);
	free(g->repos);
}

void node_git_label(struct node *n, uint64_t writer, char ret[GITREF_LABEL_MAX + 1])
{
	char device[NAMES_DEVICE_MAX + 1] = {0};

	node_device(n->tree, writer ? writer : log_current(n->log), device);
	gitref_label(device, ret);
}

/* ---- the queue ---- */

static struct repo *find_repo(const struct node_git *g, struct inode_id id)
{
	for (uint32_t k = 0; k < g->repos_count; k++)
		if (inode_equal(g->repos[k].merge.repo, id))
			return &g->repos[k];
	return NULL;
}

bool node_git_is_queued(const struct node *n, struct inode_id repo)
{
	const struct repo *r = find_repo(n->git, repo);

	return r && r->merge.result != GITMERGE_DONE;
}

/* Queue a repository, or restart its repair. */
static enum err enqueue(struct node_git *g, struct inode_id id, bool recorded)
{
	struct repo *r = find_repo(g, id);

	if (!r) {
		r = room_for_one(g->repos, g->repos_count, &g->repos_room, sizeof(*r));
		if (!r)
			return fail(ERR_NOMEM);
		g->repos = r;
		r += g->repos_count++;
		r->recorded = recorded;
	}
	*r = (struct repo){.merge = {.repo = id, .result = GITMERGE_MORE}, .recorded = r->recorded};
	return ERR_OK;
}

static void dequeue(struct node_git *g, struct repo *r)
{
	for (uint32_t k = g->files_count; k-- > 0;) {
		if (!inode_equal(g->files[k].repo, r->merge.repo))
			continue;
		wr_fini(&g->files[k].contents);
		g->files[k] = g->files[--g->files_count];
	}
	*r = g->repos[--g->repos_count];
}

static void row_prefix(struct step_key *k)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_GIT);
}

/* Write or delete a repository's row, and its journal entry unless this is a replay. */
static enum err record(struct node *n, struct inode_id repo, bool queued)
{
	struct step_key k;
	size_t mark;
	struct wr *w = step_entry(&n->step, J_GIT, &mark);

	if (w) {
		wr_u64(w, repo.inc);
		wr_u64(w, repo.op);
		wr_u8(w, queued);
		step_entry_end(&n->step, mark);
	}
	row_prefix(&k);
	step_key_u64(&k, repo.inc);
	step_key_u64(&k, repo.op);
	return queued ? kv_put(n->kv, step_key_view(&k), bytes_text(""))
		      : kv_del(n->kv, step_key_view(&k));
}

/* J_GIT */
static enum err node_git_replay(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct inode_id id = {.inc = rd_u64(&r)};

	id.op = rd_u64(&r);
	const bool queued = rd_u8(&r);
	struct repo *repo = find_repo(n->git, id);

	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	if (repo)
		dequeue(n->git, repo);
	const enum err e = queued ? enqueue(n->git, id, true) : ERR_OK;

	return e ? e : record(n, id, queued);
}

static enum err load_row(void *arg, struct bytes key, struct bytes value)
{
	(void)value;
	if (key.len != 2 + 16)
		return fail(ERR_DAMAGED);
	return enqueue(arg,
		       (struct inode_id){bytes_get_be64(key.at + 2), bytes_get_be64(key.at + 10)},
		       true);
}

static enum err node_git_load(struct node *n)
{
	struct step_key k;

	row_prefix(&k);
	return kv_each(n->kv, step_key_view(&k), load_row, n->git);
}

/* ---- what to queue ---- */

/* Return true unless the only bundle of this step is known to have seen everything here. */
static bool merged_concurrent(struct node *n)
{
	const struct vector *before = n->git->applied, *now = log_applied(n->log);
	const struct log_inc *author = NULL;
	uint64_t bundles = 0;

	for (uint32_t k = 0; now && now != before && k < now->count; k++) {
		const struct where w = now->at[k];

		if (w.inc == log_current(n->log) || w.seq <= vector_get(before, w.inc))
			continue;
		bundles += w.seq - vector_get(before, w.inc);
		author = log_find(n->log, w.inc);
	}
	if (!bundles)
		return false;
	n->git->progress_usec = n->step.now;
	if (bundles > 1 || !author || author->seq != author->applied || outbox_count(n->outbox) ||
	    content_works(n->content))
		return true;
	for (uint32_t k = 0; before && k < before->count; k++)
		if (before->at[k].inc != author->inc &&
		    before->at[k].seq > vector_get(author->vec, before->at[k].inc))
			return true;
	return false;
}

/* Search the tree after a rebuild.  One from the same bundles has no new conflicts.  A device that
 * loads a checkpoint may write only later. */
static enum err enqueue_all(struct node *n)
{
	const struct vector *now = log_applied(n->log);
	struct node_git *g = n->git;
	auto_ids repos = {0};

	g->has_unseen |= !vector_covers(g->applied, now) || !vector_covers(now, g->applied);
	if (!node_may_write(n))
		return ERR_OK;
	enum err e = gitdir_list(n->view, &repos);

	if (!e && g->has_unseen)
		e = unchanged_list(n->view, &repos);
	if (!e && g->has_unseen)
		e = untrash_list(n->view, &repos);
	g->rescan = g->has_unseen = false;
	for (uint32_t k = 0; k < repos.count && !e; k++)
		e = enqueue(n->git, repos.at[k], false);
	return e;
}

/* Queue the repository from which a name has gone, if git does not see all of its tips. */
static enum err note_collected(struct node *n, struct inode_id dir, struct bytes name)
{
	struct gitdir_place place;
	struct shown s;

	if (!repo_is_collectable(name) || !view_lookup(n->view, dir, name, &s) ||
	    !view_parent(n->view, dir, &dir) || !gitdir_locate(n->view, dir, &place) ||
	    !gitstack_is_undecided(n->view, place.repo) || !node_may_write(n))
		return ERR_OK;
	struct repo *queued = find_repo(n->git, place.repo);
	const bool is_due = queued && !queued->not_before_usec;
	const enum err e = enqueue(n->git, place.repo, false);

	queued = find_repo(n->git, place.repo);
	if (queued && !is_due)
		queued->not_before_usec = n->step.now + GC_USEC;
	return e;
}

/* A program that has a file open can also write to it after the trashing has arrived. */
static enum err note_trash(struct node *n, bool concurrent)
{
	auto_ids entries = {0};
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < n->tree->changes.count && !e; k++) {
		const struct change *c = &n->tree->changes.at[k];

		if (c->kind == CHANGE_DATA ||
		    (c->kind == CHANGE_ENTRY &&
		     (concurrent || names_is_dated((struct bytes){c->name, c->name_len}))))
			e = untrash_note(n->view, c, &entries);
	}
	for (uint32_t k = 0; k < entries.count && !e && node_may_write(n); k++)
		e = enqueue(n->git, entries.at[k], false);
	return e;
}

enum err node_git_note(struct node *n)
{
	struct node_git *g = n->git;
	const bool concurrent = merged_concurrent(n);
	struct inode_id last = {0, 0};
	enum err e = g->rescan ? enqueue_all(n) : ERR_OK;

	if (g->applied != log_applied(n->log)) {
		vector_unref(g->applied);
		g->applied = vector_ref(log_applied(n->log));
	}
	for (uint32_t k = 0; k < n->tree->changes.count && !e; k++) {
		const struct change *c = &n->tree->changes.at[k];
		struct gitdir_place place;
		struct shown s;

		if (c->kind != CHANGE_ENTRY)
			continue;
		/* Committing a draft can also make a conflict copy. */
		const struct bytes name = {c->name, c->name_len};
		const bool is_copy = names_is_dated(name) &&
				     !view_lookup(n->view, c->inode, name, &s) &&
				     (s.suffixed || unchanged_is_lock_copy(name));

		if (!concurrent && !is_copy) {
			e = note_collected(n, c->inode, name);
			continue;
		}
		if (!node_may_write(n))
			break;
		if (is_copy)
			e = enqueue(g, c->inode, false);
		if (!e && !inode_equal(c->inode, last) && gitdir_locate(n->view, c->inode, &place))
			e = enqueue(g, place.repo, false);
		last = c->inode;
	}
	return e || n->config.is_private ? e : note_trash(n, concurrent);
}

/* ---- versions that a repair reads ---- */

static enum err read_file(void *arg, struct inode_id file, struct dot version, bool optional,
			  struct bytes *ret)
{
	struct node_git *g = arg;

	for (uint32_t k = 0; k < g->files_count; k++) {
		const struct file *f = &g->files[k];

		if (!dot_compare(f->want.version, version) && f->want.optional == optional) {
			*ret = wr_view(&f->contents);
			return f->state;
		}
	}
	struct file *f = room_for_one(g->files, g->files_count, &g->files_room, sizeof(*f));

	if (!f)
		return fail(ERR_NOMEM);
	g->files = f;
	f[g->files_count++] = (struct file){.want = {++g->requests, file, version, optional},
					    .repo = g->repairing,
					    .state = ERR_AGAIN};
	return ERR_AGAIN;
}

bool node_git_wanted(const struct node *n, uint64_t after, struct node_git_want *ret)
{
	const struct node_git *g = n->git;
	bool found = false;

	for (uint32_t k = 0; k < g->files_count; k++) {
		const struct file *f = &g->files[k];

		if (f->state != ERR_AGAIN || f->want.number <= after ||
		    (found && f->want.number > ret->number))
			continue;
		*ret = f->want;
		found = true;
	}
	return found;
}

enum err node_git_on_event(struct node *n, struct event *ev)
{
	struct node_git *g = n->git;

	if (!ev->git.request)
		return node_may_write(n) ? enqueue(g, ev->git.repo, false) : fail(ERR_ROFS);
	for (uint32_t k = 0; k < g->files_count; k++) {
		struct file *f = &g->files[k];
		struct repo *repo = find_repo(g, f->repo);

		if (!repo || f->want.number != ev->git.request || f->state != ERR_AGAIN)
			continue;
		wr_bytes(&f->contents, ev->git.contents);
		f->state = f->contents.bad ? fail(ERR_NOMEM) : ev->git.err;
		repo->merge.result = GITMERGE_MORE;
		repo->saves = (struct unchanged){0};
	}
	return ERR_OK;
}

/* ---- repairing ---- */

static bool has_caught_up(struct node *n)
{
	struct vector *held = log_told(n->log);
	bool all = !node_net_has_backlog(n);

	for (uint32_t k = 0; all && k < spread_count(n->spread); k++)
		all = vector_covers(held, spread_at(n->spread, k)->theirs);
	vector_unref(held);
	return all;
}

/* Return a repository that can be repaired, and set the time at which that is due. */
static struct repo *schedule(struct node *n)
{
	struct node_git *g = n->git;
	struct repo *first = NULL;

	g->due_usec = UINT64_MAX;
	if (!g->repos_count || node_trust_waits(n, &node_git_part) || !node_may_write(n))
		return NULL;
	if (node_late_is_catching_up(n) && !(spread_listening(n->spread) && has_caught_up(n)))
		return NULL;
	for (struct repo *r = g->repos; r < g->repos + g->repos_count; r++) {
		if (r->merge.result != GITMERGE_MORE && r->saves.done &&
		    r->trash.phase == UNTRASH_DONE)
			continue;
		if (!first || r->not_before_usec < first->not_before_usec)
			first = r;
		if (!first->not_before_usec)
			break;
	}
	if (first)
		g->due_usec = MAX(first->not_before_usec,
				  has_caught_up(n) ? 0 : g->progress_usec + STALL_USEC);
	return first;
}

static bool is_own(void *arg, uint64_t writer)
{
	char name[MEMBER_NAME_MAX + 1];

	return node_author(arg, writer, name);
}

static bool is_busy(void *arg, struct inode_id file, struct dot version)
{
	struct node *n = arg;

	return content_is_written(n->content, file) ||
	       content_is_edited(n->content, file, version) ||
	       content_database_state(n->databases, file);
}

static enum err run_pass(struct node *n, struct repo *r)
{
	const struct unchanged_hooks hooks = {{n->git, read_file}, n, is_own, is_busy};
	enum err e = node_begin_write(n);

	if (e)
		return e;
	n->git->repairing = r->merge.repo;
	outbox_begin(n->outbox, &n->step);
	const struct emitter em = outbox_emitter(n->outbox);
	enum err failed = untrash_pass(n->view, &em, &hooks, r->merge.repo, &r->trash);

	if (!failed && !r->saves.done)
		failed = unchanged_pass(n->view, &em, &hooks, r->merge.repo, &r->saves);
	if (!failed && r->merge.result == GITMERGE_MORE)
		failed = gitmerge_pass(n->view, &em, &hooks.reader, &r->merge);
	if (r->saves.done && r->saves.busy && r->merge.result != GITMERGE_MORE) {
		r->saves = (struct unchanged){0};
		r->not_before_usec = n->step.now + BUSY_USEC;
	}
	e = outbox_end(n->outbox);
	if (failed)
		step_report(&n->step, true,
			    "cannot merge concurrent changes: %s. To see what is left, run: peerfs "
			    "conflicts",
			    err_text(failed));
	if (e || (!failed && (r->merge.result != GITMERGE_DONE || !r->saves.done ||
			      r->saves.waits || r->trash.phase != UNTRASH_DONE)))
		return e;
	if (r->recorded)
		e = record(n, r->merge.repo, false);
	dequeue(n->git, r);
	return e;
}

enum err node_git_repair(struct node *n, const struct event *ev)
{
	struct node_git *g = n->git;
	struct repo *r = schedule(n);
	enum err e = ERR_OK;

	/* Only these events have journal space to spare. */
	if (!g->repos_count ||
	    (ev->kind != EV_BUNDLE && ev->kind != EV_GIT && (ev->kind != EV_TICK || ev->tick.full)))
		return ERR_OK;
	if (r && g->due_usec <= n->step.now) {
		e = run_pass(n, r);
		(void)schedule(n);
	}
	for (uint32_t k = 0, entries = 0; k < g->repos_count && entries < ENTRIES_MAX && !e; k++) {
		if (g->repos[k].recorded)
			continue;
		g->repos[k].recorded = true;
		entries++;
		e = record(n, g->repos[k].merge.repo, true);
	}
	return e;
}

static uint64_t node_git_deadline(const struct node *n)
{
	return n->git->due_usec;
}

static enum err rebuilt(struct node *n)
{
	n->git->rescan = true;
	return ERR_OK;
}

static void check(struct node *n)
{
	for (uint32_t k = 0; k < n->git->files_count; k++)
		assert(find_repo(n->git, n->git->files[k].repo)); /* I1 */
}

const struct part node_git_part = {
	PART_STATE(git),
	.waits_for = DOUBT_STARTING | DOUBT_UNSETTLED | DOUBT_DRAFTS_UNCUT,
	.init = init,
	.fini = node_git_fini,
	.load = node_git_load,
	.entries = {J_GIT},
	.replay = node_git_replay,
	.rebuilt = rebuilt,
	.deadline = node_git_deadline,
	.check = check,
};
