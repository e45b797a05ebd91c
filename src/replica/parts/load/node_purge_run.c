// SPDX-License-Identifier: MIT
/*
 * node_purge_run.c - erase the history of files on every member
 *
 * An admin keeps a request until its base has carried it.  A member that adopts that checkpoint
 * stores its list in a row, which makes every export of the history leave the purged rows out
 * (tree/history_purge.h).  The truncation and its rebuild therefore drop them, with the bundles and
 * the tombstones.  The member then goes through these phases:
 *
 *	TRUNCATING --> FORGETTING --> COLLECTING <--> IN_USE, UNREAD
 *	    |                             `-------------------------> ERASING_FILES --> IDLE
 *	    `--on a helper--> AWAITS_MEMBERS --> LISTING -------------------^
 *
 * The phase is not stored.  Each one can be repeated, and a restart begins with the first.  So does
 * a purge during which the tree is rebuilt, or a compaction might spare a bundle within the floor.
 *
 * A device that loads the successor of its base takes the list before the load.  With any other
 * checkpoint, it cannot know the lists of all purges in between.  It gives up its whole history
 * instead, and fetches that of the members.
 *
 * A device that joins has no purged rows, but it still goes through the phases unless it knows that
 * the last purge is complete.  It may get purged blocks from a member or a bucket, and its lists
 * decide what a helper frees.  Those blocks must stay while a file may reuse them, and must then be
 * erased.  After a take-over of a bucket, every device repeats the last purge.
 *
 * I1  A purge is reported as erased only after the owner has erased the files, which it begins
 *     after the last row and block have gone.
 * I2  Rows and blocks are erased only while no bundle or rebuild can bring them back.
 */
#include "replica/parts/load/node_purge_run.h"
#include "replica/db/generations.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/purge_wait.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_lists.h"
#include "replica/parts/gc/node_tidy.h"
#include "replica/retention/working_set.h"
#include "replica/tree/history/history_purge.h"

#define RETRY_USEC UINT64_C(5000000)

struct node_purge_run {
	uint64_t due_usec;
	struct rkey history_at; /* FORGETTING */
	struct working_set_cursor used_at;
	bool is_history_done;
	uint64_t ticket; /* COLLECTING: of the round, or 0 */
	uint64_t rounds, last_round; /* LISTING: of the helper */
};

/* Begin a phase, and make it due. */
static void enter(struct node *n, enum purge_phase phase)
{
	struct node_purge_run *run = n->purge_run;

	node_purge_enter(n->purge, phase);
	run->due_usec = 0;
	run->history_at.len = run->used_at.len = 0;
	run->is_history_done = false;
	run->ticket = run->last_round = 0;
}
/* A round leaves up to one unused block in 400 (block_filter.h), and the first may have begun
 * before the members had erased theirs. */
#define HELPER_ROUNDS 5

static bool has_blocks(const struct node *n)
{
	struct hash name = {{0}};
	uint64_t addr;
	uint32_t stored;
	uint8_t kind;

	return mapping_next_piece(n->kv, &name, &addr, &kind, &stored) != ERR_NOENT;
}

/* Return true if this device has just joined. */
static bool has_nothing(const struct node *n)
{
	return node_purge_progress(n).phase == PURGE_IDLE &&
	       vector_covers(NULL, log_held(n->log)) && !has_blocks(n);
}

static bool have_members_erased(struct node *n)
{
	struct checkpoint_member m;

	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);)
		if (m.erased < node_purge_progress(n).seen &&
		    roster_role(n->roster, &m.device) != ROLE_HELPER)
			return false;
	return true;
}

/* Return true if there are other members, and all of them have reported the last purge as erased.
 */
static bool is_complete_elsewhere(struct node *n)
{
	struct checkpoint_member m;
	bool has_others = false;

	for (uint32_t cursor = 0; node_checkpoint_next_member(n, &cursor, &m);) {
		if (!m.is_self && m.erased < node_purge_progress(n).seen)
			return false;
		has_others |= !m.is_self;
	}
	return has_others;
}

/* ---- adoption ---- */

/* Return a checkpoint with a later purge than this device has seen, or NULL. */
static const struct checkpoint *find_news(const struct node *n)
{
	/* A load that is only offered may not happen, so it must not cost the whole history. */
	const struct checkpoint *c = node_checkpoint_to_load(n);

	if (!c || (!has_nothing(n) && !node_base_precedes_purge(n, c)))
		c = node_base_get(n);
	return c && c->head.purged > node_purge_progress(n).seen ? c : NULL;
}

static enum err take_news(struct node *n, const struct checkpoint *c)
{
	const bool is_new_here = has_nothing(n);
	const bool is_known = c->head.purged == c->id.number &&
			      node_purge_progress(n).list.len <= PURGE_LIST_BYTES_MAX;
	auto_wr list = {0};
	enum err e = is_known && !is_new_here && core_own_role(n) != ROLE_HELPER
			     ? node_purge_read_list(n, c, &list)
			     : ERR_NOENT;

	if (!e)
		e = node_purge_add_list(n->purge, wr_view(&list), c == node_base_get(n));
	if (e && e != ERR_NOENT)
		return e;
	node_purge_see(n->purge, c->head.purged, !is_known && !is_new_here);
	if (is_new_here && is_complete_elsewhere(n)) {
		node_purge_complete(n->purge);
		return ERR_OK;
	}
	enter(n, PURGE_TRUNCATING);
	return ERR_OK;
}

/* Take the list of a checkpoint that has just been loaded out of the request. */
static enum err end_request(struct node *n)
{
	const struct purge_progress p = node_purge_progress(n);
	const struct checkpoint *base = node_base_get(n);
	auto_wr list = {0};

	node_purge_end_carried(n->purge);
	if (!base || !p.has_request || p.erased >= p.seen)
		return ERR_OK;
	const enum err e = node_purge_read_list(n, base, &list);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return node_purge_add_list(n->purge, wr_view(&list), true);
}

/* ---- erasing ---- */

static bool is_truncated(const struct node *n)
{
	return node_floor_number(n) >= node_purge_progress(n).seen && !node_floor_is_busy(n) &&
	       !node_trust_waits(n, &node_purge_run_part) &&
	       !generations_is_claimed(n->generations) &&
	       !generations_has_garbage(n->generations) && !node_floor_spares_branch(n) &&
	       !node_checkpoint_is_drop_due(n);
}

static bool must_truncate_again(const struct node *n)
{
	const enum purge_phase phase = node_purge_progress(n).phase;

	if (phase <= PURGE_TRUNCATING)
		return false;
	/* A rebuild copies rows while it runs, and ends a round of the collector.  On a later base
	 * it also drops the versions that forget_rows() has spared, which a member may be editing.
	 */
	return (!node_settled(n) && core_own_role(n) != ROLE_HELPER) || node_floor_spares_branch(n);
}

/*
 * Return true if the history that this device had before a missed purge has just gone.  All later
 * history must be kept, even if the next purge arrives before this one is complete.
 */
static bool has_dropped_history(const struct node *n)
{
	return node_purge_progress(n).has_missed &&
	       node_floor_number(n) >= node_purge_progress(n).seen && node_floor_is_settled(n);
}

/* Return true if a version was still current at the floor, or was written after it.  The journal
 * has such a version anyway, and a member may be editing it. */
static bool has_outlived_floor(void *node, const struct history_version *version)
{
	struct node *n = node;
	const struct checkpoint *floor = checkpoints_find(n->checkpoints, &node_floor_get(n)->id);

	return floor && lifetime_outlived(n->log, n->outbox, floor->head.cut, version);
}

/* A new index may have found purged rows in journal entries that were not compacted yet. */
static enum err forget_rows(struct node *n)
{
	const enum err e =
		n->purge_run->is_history_done
			? working_set_forget_names(n->working_set, &n->purge_run->used_at)
			: history_purge_rows(n->view, node_purge_progress(n).list,
					     has_outlived_floor, n, &n->purge_run->history_at);

	n->purge_run->due_usec = 0;
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (n->purge_run->is_history_done)
		enter(n, PURGE_COLLECTING);
	else
		n->purge_run->is_history_done = true;
	return ERR_OK;
}

/* An open file keeps the blocks of its version.  That of a deleted file may also be inline. */
static bool is_in_use(struct node *n, bool has_open_blocks)
{
	const struct bytes list = node_purge_progress(n).list;

	for (size_t k = 0; k < purge_list_count(list); k++) {
		const struct purge_entry entry = purge_list_at(list, k);
		struct shown shown;

		if (content_busy(n->content, entry.inode) &&
		    (has_open_blocks || view_find(n->view, entry.inode, &shown) == ERR_NOENT))
			return true;
	}
	return false;
}

static void retry_later(struct node *n, enum purge_phase phase)
{
	enter(n, phase);
	n->purge_run->due_usec = n->step.now + RETRY_USEC;
}

static void begin_collection(struct node *n)
{
	struct event ev = {.kind = EV_COLLECT, .collect.request.older_than_ms = -1};

	if (node_collect_is_busy(n) || node_collect_on_event(n, &ev))
		n->purge_run->due_usec = n->step.now + RETRY_USEC / 50;
	else
		n->purge_run->ticket = ev.collect.ticket;
}

/* Call this in the step in which the round ends, while the collector still has its answer. */
static void end_collection(struct node *n)
{
	struct collect_report report;

	node_collect_answer(n, &report);
	if (report.skipped)
		retry_later(n, PURGE_COLLECTING);
	else if (is_in_use(n, report.last.bytes[COLLECT_OPEN] > 0))
		retry_later(n, PURGE_IN_USE);
	else if (report.last.bytes[COLLECT_UNREAD] || report.last.delays_purge)
		retry_later(n, PURGE_UNREAD);
	else
		enter(n, PURGE_ERASING_FILES);
	if (node_purge_progress(n).phase == PURGE_UNREAD) /* that can last for weeks */
		n->purge_run->due_usec = MAX(n->purge_run->due_usec, report.rested_usec);
}

static uint64_t helper_rounds(const struct node *n)
{
	struct node_lists_report report;

	node_lists_report(n, &report);
	return report.rounds;
}

static enum err next_helper_round(struct node *n)
{
	n->purge_run->rounds = helper_rounds(n);
	if (!n->purge_run->last_round)
		n->purge_run->last_round = n->purge_run->rounds + HELPER_ROUNDS;
	if (has_blocks(n) && n->purge_run->rounds < n->purge_run->last_round)
		return node_lists_on_collect(n, &(struct event){.kind = EV_COLLECT_HELPERS});
	enter(n, PURGE_ERASING_FILES);
	return ERR_OK;
}

static enum err advance(struct node *n)
{
	n->purge_run->due_usec = UINT64_MAX;
	switch (node_purge_progress(n).phase) {
	case PURGE_TRUNCATING:
		if (is_truncated(n))
			enter(n, core_own_role(n) == ROLE_HELPER ? PURGE_AWAITS_MEMBERS
								 : PURGE_FORGETTING);
		break;
	case PURGE_FORGETTING:
		return forget_rows(n);
	case PURGE_IN_USE:
	case PURGE_UNREAD:
	case PURGE_COLLECTING:
		if (!n->purge_run->ticket)
			begin_collection(n);
		break;
	case PURGE_AWAITS_MEMBERS:
		if (have_members_erased(n))
			enter(n, PURGE_LISTING);
		break;
	case PURGE_LISTING:
		return next_helper_round(n);
	case PURGE_IDLE:
	case PURGE_ERASING_FILES:
		break;
	}
	return ERR_OK;
}

/* ---- events ---- */

static enum err on_request(struct node *n, const struct purge_request *request)
{
	enum err e = core_own_role(n) == ROLE_ADMIN
			     ? node_purge_add_request(n->purge, request, n->step.wall_ms,
						      node_purge_now(n))
			     : ERR_REFUSED;

	if (!e)
		e = node_checkpoint_request(n);
	return e == ERR_VERSION ? ERR_OK : e; /* it waits for an upgrade */
}

/* The previous owner of a bucket may not have completed the last purge. */
static enum err repeat(struct node *n)
{
	const struct purge_progress p = node_purge_progress(n);

	if (!p.seen)
		return ERR_OK;
	enter(n, PURGE_TRUNCATING);
	if (p.erased < p.seen)
		return ERR_OK;
	node_checkpoint_wake(n);
	return node_purge_reopen(n);
}

enum err node_purge_run_on_event(struct node *n, struct event *ev)
{
	if (ev->purge->what == PURGE_ASK)
		return on_request(n, ev->purge);
	if (ev->purge->what == PURGE_ALLOW)
		return purge_wait_allow(n);
	if (ev->purge->what == PURGE_REPEAT)
		return repeat(n);
	if (!ev->purge->number || ev->purge->number != node_purge_files_due(n)) /* I1 */
		return ERR_OK;
	node_purge_complete(n->purge);
	enter(n, PURGE_IDLE);
	return ERR_OK;
}

static bool must_cancel(const struct node *n)
{
	return node_purge_progress(n).has_request && core_own_role(n) != ROLE_ADMIN;
}

static void cancel(struct node *n)
{
	step_report(&n->step, true,
		    "a purge is cancelled, because this computer is no longer an admin. Run peerfs "
		    "purge on an admin.");
	node_purge_cancel_request(n->purge);
}

/* ---- the schedule ---- */

static bool init(struct node *n)
{
	n->purge_run->due_usec = UINT64_MAX;
	return true;
}

static enum err load(struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	if (base)
		node_purge_announce(n->purge, base->head.purged);
	return ERR_OK;
}

static enum err start(struct node *n)
{
	if (node_purge_progress(n).seen)
		n->purge_run->due_usec = 0;
	return ERR_OK;
}

void node_purge_hurry_tombstones(struct node *n)
{
	node_tidy_hurry(n);
}

/* Only changes from before the tick are saved in it, because node_purge_room() has counted those.
 */
static enum err node_purge_run_tick(struct node *n)
{
	if (node_purge_progress(n).is_unsaved)
		node_checkpoint_wake(n);
	const enum err e = node_purge_save(n);

	if (e)
		return e;
	if (has_dropped_history(n))
		node_purge_end_missed(n->purge);
	const struct checkpoint *news = find_news(n);

	if (news)
		return take_news(n, news);
	if (node_purge_progress(n).is_carried)
		return end_request(n);
	node_purge_announce(n->purge,
			    node_purge_progress(n).seen); /* the base may have been removed */
	if (must_cancel(n))
		cancel(n);
	return n->purge_run->due_usec > n->step.now ? ERR_OK : advance(n);
}

static enum err node_purge_run_end_step(struct node *n, const struct event *ev)
{
	if (must_truncate_again(n))
		enter(n, PURGE_TRUNCATING);
	if (n->purge_run->ticket && node_collect_done(n, n->purge_run->ticket))
		end_collection(n);
	if ((node_purge_progress(n).phase == PURGE_TRUNCATING && is_truncated(n)) ||
	    (node_purge_progress(n).phase == PURGE_AWAITS_MEMBERS && ev->kind != EV_TICK) ||
	    (node_purge_progress(n).phase == PURGE_LISTING &&
	     (helper_rounds(n) != n->purge_run->rounds || !has_blocks(n))))
		n->purge_run->due_usec = 0;
	return ERR_OK;
}

uint64_t node_purge_run_deadline(const struct node *n)
{
	const struct purge_progress p = node_purge_progress(n);

	if (p.is_unsaved || must_cancel(n) || find_news(n) || p.is_carried ||
	    has_dropped_history(n))
		return 0;
	return n->purge_run->due_usec;
}

static void check(struct node *n)
{
	const struct purge_progress p = node_purge_progress(n);

	assert(!n->purge_run->ticket || !node_purge_files_due(n)); /* I1 */
	assert(node_purge_erased(n) <= p.erased);
	assert(p.phase <= PURGE_TRUNCATING || node_floor_number(n) >= p.seen); /* I2 */
	assert(!must_truncate_again(n));
}

const struct part node_purge_run_part = {
	PART_STATE(purge_run),
	.waits_for = DOUBT_UNSETTLED | DOUBT_BEHIND | DOUBT_FLOOR_MOVING,
	.needs_io = true,
	.init = init,
	.load = load,
	.start = start,
	.end_step = node_purge_run_end_step,
	.deadline = node_purge_run_deadline,
	.tick = node_purge_run_tick,
	.check = check,
};
