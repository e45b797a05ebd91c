// SPDX-License-Identifier: MIT
/*
 * node_floor_raise.c - see node_floor_raise.h
 *
 * Both ways begin with an export, one page in each tick.  It writes to the journal what only the
 * bundles within the checkpoint could tell a new index: the history, and the working set.  An
 * interrupted export leaves pages that do no harm, and that the next floor replaces.
 *
 * A truncation therefore loses nothing, whenever it happens.  It waits for the retention time only
 * because most of the history has expired by then.
 *
 * I1  the tree is unsettled from the start of a load until it has been replaced
 * I2  a truncation is held back only for a request
 */
#include "replica/parts/load/node_floor_raise.h"
#include "base/duration.h"
#include "replica/oplog/log_base.h"
#include "replica/oplog/log_ended.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_floor_raise_impl.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/parts/time/node_clock.h"
#include "replica/retention/working_set.h"
#include "replica/tree/pages/history_pages.h"

#define HISTORY_WAITS_FOR (DOUBT_STARTING | DOUBT_UNSETTLED)
#define PAGE_BYTES (256u << 10)
#define ROOM_BYTES (4 * PAGE_BYTES) /* a page, the uses and the floor */
#define USES_IN_TICK 512
#define HOLD_USEC (2 * SECOND_USEC) /* for the acknowledgements that a new checkpoint needs */
#define HOLD_MAX_USEC (300 * SECOND_USEC) /* for making and verifying it */
#define RETRY_USEC (600 * SECOND_USEC)
#define PAUSE_USEC (10 * SECOND_USEC)

/* ---- the export ---- */

static void end_export(struct node *n)
{
	struct floor_export *x = &n->floor_raise->export;

	covered_free(x->covered);
	x->covered = NULL;
	x->target.number = 0;
}

static bool has_ended_within(void *covered, struct dot ender)
{
	return covered_has(covered, ender);
}

/* Expired rows are exported too: the collector may still need a version whose end is not stable. */
static enum err export_history(struct node *n, const struct checkpoint *c, struct floor_export *x)
{
	const struct history_filter filter = {.arg = x->covered,
					      .wants = x->covered ? has_ended_within : NULL,
					      .lacks_base = x->is_load && x->covered,
					      .cut = x->is_load ? NULL : c->head.cut,
					      .wants_all = x->is_load,
					      .keeps_thinned = true};
	const size_t bytes = n->config.checkpoint_bytes ? n->config.checkpoint_bytes : PAGE_BYTES;
	struct wr page = {0};
	enum err e = history_pages_export(n->view, &x->history, &filter, bytes, &page);

	x->has_history = e == ERR_OK;
	if (e == ERR_OK || e == ERR_AGAIN)
		e = page.len ? node_floor_write_history(n, wr_view(&page)) : ERR_OK;
	wr_fini(&page);
	if (e || !x->has_history || x->is_load)
		return e;
	return node_backfill_state_start(n);
}

static bool is_never_implied(void *arg, struct dot version)
{
	(void)arg, (void)version;
	return false;
}

/* Write a row of the working set as J_USED, whose body is the value and then the key. */
static enum err export_use(struct node *n, struct bytes key, struct bytes value)
{
	struct wr body = {0};
	size_t mark;

	if (value.len < WORKING_SET_USE_BYTES) /* The row is no use, and is in no journal. */
		return ERR_OK;
	wr_raw(&body, value.at, WORKING_SET_USE_BYTES);
	wr_raw(&body, key.at + 1, key.len - 1);
	const enum err e = body.bad ? fail(ERR_NOMEM) : ERR_OK;

	if (!e && working_set_needs_entry(n->working_set, wr_view(&body), is_never_implied, NULL)) {
		wr_bytes(step_entry(&n->step, J_USED, &mark), wr_view(&body));
		step_entry_end(&n->step, mark);
	}
	wr_fini(&body);
	return e;
}

static enum err export_uses(struct node *n, struct floor_export *x)
{
	struct snapshot_cursor *at = &x->uses;

	for (uint32_t k = 0; k < USES_IN_TICK; k++) {
		struct bytes key, value;
		enum err e = kv_next_in(n->kv, (struct bytes){at->key, at->key_len}, 1, true, &key,
					&value);

		x->has_uses = e == ERR_NOENT;
		if (e)
			return x->has_uses ? ERR_OK : e;
		memmove(at->key, key.at, key.len);
		at->key_len = (uint16_t)key.len;
		e = export_use(n, (struct bytes){at->key, at->key_len}, value);
		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t purged_in_base(const struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	return base ? base->head.purged : 0;
}

/* Return true if the tree may have history that was purged before a checkpoint. */
static bool has_missed_purge(const struct node *n, const struct checkpoint *c)
{
	return (c->head.purged > log_base_number(n->log) && !node_base_precedes_purge(n, c)) ||
	       node_floor_history(n) == FLOOR_HISTORY_NONE;
}

static enum err begin_export(struct node *n, const struct checkpoint *c, bool is_load)
{
	struct floor_export *x = &n->floor_raise->export;

	end_export(n);
	*x = (struct floor_export){.target = c->id,
				   .is_load = is_load,
				   .has_history = !node_roster_has_keys(n) ||
						  (is_load && has_missed_purge(n, c)),
				   .purged = purged_in_base(n),
				   .erased = node_purge_erased(n),
				   .from = n->step.journal_at,
				   .uses = {.key_len = 1, .key = {TABLE_USED}}};
	if (x->has_history || (is_load && !log_held(n->log)))
		return ERR_OK;
	return covered_new(n->checkpoints, c, &x->covered);
}

/*
 * Export the next page for a checkpoint.  Returns ERR_AGAIN until the export is complete.  It
 * begins again when a purge ends, because its pages lack the versions that the purge has spared.
 */
static enum err export_some(struct node *n, const struct checkpoint *c, bool is_load)
{
	struct floor_export *x = &n->floor_raise->export;
	const bool goes_on = checkpoint_format_compare(&x->target, &c->id) == 0 &&
			     x->is_load == is_load && x->purged == purged_in_base(n) &&
			     x->erased == node_purge_erased(n);
	enum err e = goes_on ? ERR_OK : begin_export(n, c, is_load);

	if (!e && !x->has_history)
		e = export_history(n, c, x);
	if (!e && x->has_history)
		e = export_uses(n, x);
	if (!e && !x->has_uses)
		return ERR_AGAIN;
	end_export(n);
	return e;
}

/* ---- loading ---- */

/* Return true if the export for a load would leave out all that has been purged. */
static bool knows_purges(const struct node *n, const struct checkpoint *c)
{
	return node_purge_is_ready(n) &&
	       (!node_base_precedes_purge(n, c) ||
		c->head.purged <= MAX(node_purge_floor_wanted(n), node_purge_erased(n)));
}

/* Return the checkpoint that is to be loaded, if the export for it may run. */
static const struct checkpoint *load_target(const struct node *n)
{
	const struct checkpoint *c = node_checkpoint_to_load(n);

	return c && node_rescue_is_prepared(n, c) && knows_purges(n, c) ? c : NULL;
}

static enum err begin_load(struct node *n, const struct floor *pending)
{
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &pending->id);

	if (!c || c->stored < c->parts) /* a later load has replaced it */
		return ERR_OK;
	const enum err e = node_floor_begin_load(n, pending);

	return e ? e : node_base_set(n, c, pending->date_ms, true);
}

static enum err load(struct node *n, const struct checkpoint *c)
{
	enum err e = export_some(n, c, true);
	size_t mark;

	if (e)
		return e;
	const bool keeps_history = !has_missed_purge(n, c) && !node_purge_drops_history(n) &&
				   node_checkpoint_has_applied(n, c);
	const struct floor pending = {.id = c->id,
				      .date_ms = node_clock_wall_ms(n),
				      .history_from = n->floor_raise->export.from,
				      .flags = FLOOR_PENDING |
					       (has_missed_purge(n, c) ? FLOOR_PURGED : 0)};

	floor_encode(step_entry(&n->step, J_FLOOR, &mark), &pending);
	step_entry_end(&n->step, mark);
	e = begin_load(n, &pending);
	if (!e)
		e = node_backfill_begin(n, keeps_history);
	node_accept_look(n);
	return e;
}

/* ---- truncating ---- */

/* Return the newest checkpoint above the floor that this device had adopted by a date, or NULL. */
static const struct checkpoint *adopted_by(const struct node *n, int64_t date_ms)
{
	const struct checkpoint *newest = NULL, *c;

	for (size_t k = 0; (c = checkpoints_at(n->checkpoints, k)); k++)
		if (c->is_adopted && c->date_ms <= date_ms && c->id.number > node_floor_number(n) &&
		    c->id.number <= log_base_number(n->log))
			newest = c;
	return newest;
}

static const struct checkpoint *requested(const struct node *n)
{
	const struct collect_request *request = &n->floor_raise->request;
	const bool is_default = request->older_than_ms < 0;

	if (!n->floor_raise->has_request || n->floor_raise->hold_usec ||
	    (is_default && !n->config.keep_ms))
		return NULL;
	if (!request->older_than_ms) /* even if the clock has gone back since */
		return adopted_by(n, INT64_MAX);
	return adopted_by(n, (request->trust_clock ? n->step.wall_ms : node_clock_expiry_ms(n)) -
				     (is_default ? n->config.keep_ms : request->older_than_ms));
}

/* A truncation costs an export and a rebuild, so it waits a day unless all of the log can go. */
static const struct checkpoint *expired(const struct node *n)
{
	const struct checkpoint *c =
		n->config.keep_ms ? adopted_by(n, node_clock_expiry_ms(n) - n->config.keep_ms)
				  : NULL;

	return c == node_base_get(n) || n->now >= n->floor_raise->rest_usec ? c : NULL;
}

static const struct checkpoint *truncation_target(const struct node *n)
{
	const struct floor_export *x = &n->floor_raise->export;
	const uint64_t purged = purged_in_base(n);

	if (node_floor_number(n) < MAX(purged, node_purge_floor_wanted(n)) ||
	    node_floor_number(n) < log_ended_floor_needed(n->log) ||
	    (node_purge_floor_wanted(n) && node_floor_spares_branch(n)))
		return adopted_by(n, INT64_MAX);
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &x->target);

	if (c && !x->is_load)
		return c;
	c = requested(n);
	return c ? c : expired(n);
}

static bool can_truncate(const struct node *n)
{
	return !node_trust_waits(n, &node_floor_raise_part);
}

static enum err truncate_at(struct node *n, const struct checkpoint *c)
{
	enum err e = export_some(n, c, false);

	if (!e)
		e = node_floor_write(n, J_FLOOR, &c->id, n->floor_raise->export.from);
	if (e)
		return e;
	n->floor_raise->rest_usec = n->now + DAY_USEC;
	log_unsettle(n->log); /* the rebuild drops the rows of the bundles */
	node_accept_look(n);
	node_checkpoint_wake(n);
	return ERR_OK;
}

/* Set the time at which the next checkpoint will have expired. */
static void schedule(struct node *n)
{
	const int64_t cutoff_ms = node_clock_expiry_ms(n) - n->config.keep_ms;
	uint64_t due = n->now < n->floor_raise->rest_usec ? n->floor_raise->rest_usec : UINT64_MAX;
	const struct checkpoint *c;

	n->floor_raise->due_usec = 0;
	if (!n->config.keep_ms || !adopted_by(n, INT64_MAX))
		return;
	for (size_t k = 0; (c = checkpoints_at(n->checkpoints, k)); k++) {
		if (!c->is_adopted || c->date_ms <= cutoff_ms)
			continue;
		const uint64_t wait_ms = MIN((uint64_t)(c->date_ms - cutoff_ms), DAY_USEC / 1000);

		due = MIN(due, n->now + wait_ms * 1000 + SECOND_USEC);
	}
	n->floor_raise->due_usec = due == UINT64_MAX ? 0 : due;
}

static bool is_progressing(struct node *n, enum checkpoint_activity activity)
{
	struct checkpoint_member m;

	for (uint32_t k = 0; node_checkpoint_next_member(n, &k, &m);)
		if (m.is_silent && m.blocker != BLOCKER_NONE)
			return false;
	return activity == CHECKPOINT_MAKING || activity == CHECKPOINT_AWAITS_APPROVAL;
}

/* While the requested checkpoint is on its way, a truncation at an older one would be wasted. */
static void review_hold(struct node *n)
{
	struct node_floor_raise *state = n->floor_raise;
	struct checkpoint_status status;

	if (!state->hold_usec)
		return;
	node_checkpoint_status(n, &status);
	if (is_progressing(n, status.activity))
		state->hold_usec = MIN(n->now + HOLD_USEC, state->request_usec + HOLD_MAX_USEC);
	if (!status.has_request || state->hold_usec <= n->now)
		state->hold_usec = 0;
}

/* A request ends when its checkpoint has been made, and nothing is left to truncate. */
static void review_request(struct node *n)
{
	struct checkpoint_status status;

	if (!n->floor_raise->has_request || n->floor_raise->hold_usec || requested(n))
		return;
	node_checkpoint_status(n, &status);
	n->floor_raise->has_request = status.has_request || status.activity != CHECKPOINT_IDLE;
}

enum err node_floor_raise_on_event(struct node *n, struct event *ev)
{
	if (!n->config.io.read)
		return ERR_VERSION;
	n->floor_raise->request = ev->truncation;
	n->floor_raise->has_request = n->floor_raise->is_due = true;
	n->floor_raise->request_usec = n->now;
	n->floor_raise->hold_usec = n->now + HOLD_USEC;
	return node_checkpoint_request(n);
}

/* ---- hooks ---- */

static enum err raise_some(struct node *n)
{
	const struct checkpoint *c = load_target(n);

	if (c)
		return load(n, c);
	c = can_truncate(n) ? truncation_target(n) : NULL;
	if (c && node_checkpoint_may_truncate(n))
		return truncate_at(n, c);
	end_export(n);
	return ERR_OK;
}

/* An error must not end the tick, because the later parts of it would never run. */
static enum err try_raise(struct node *n)
{
	if (!write_state_is_started(&n->write) || n->floor_raise->retry_usec > n->now)
		return ERR_OK;
	n->floor_raise->retry_usec = 0;
	const enum err e = raise_some(n);

	if (e == ERR_OK || e == ERR_AGAIN)
		return ERR_OK;
	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	n->floor_raise->retry_usec = n->now + RETRY_USEC;
	step_report(&n->step, true,
		    "cannot replace old changes by a checkpoint: %s. It will be retried. To check "
		    "the store, run: peerfs fsck",
		    err_text(e));
	return ERR_OK;
}

static enum err node_floor_raise_tick(struct node *n)
{
	if (n->floor_raise->pause_usec) {
		n->floor_raise->is_due = true; /* this tick has not reserved the room */
		if (n->floor_raise->pause_usec <= n->now)
			n->floor_raise->pause_usec = 0;
		return ERR_OK;
	}
	review_hold(n);
	const enum err e = try_raise(n);

	n->floor_raise->is_due = false;
	review_request(n);
	schedule(n);
	return e;
}

static size_t node_floor_raise_room(const struct node *n)
{
	if (n->floor_raise->pause_usec)
		return 0;
	return load_target(n) || adopted_by(n, INT64_MAX) ? ROOM_BYTES : 0;
}

/* Return true if the members may have come to agree on a truncation in this step. */
static bool may_change_agreement(const struct event *ev)
{
	return ev->kind == EV_START || ev->kind == EV_CHECKPOINT || ev->kind == EV_ROSTER ||
	       ev->kind == EV_ADMIT;
}

static enum err node_floor_raise_end_step(struct node *n, const struct event *ev)
{
	struct node_floor_raise *state = n->floor_raise;
	const struct floor_news news = {.base = log_base_number(n->log),
					.floor = node_floor_number(n),
					.purge = node_purge_floor_wanted(n),
					.keep_ms = n->config.keep_ms,
					.can_truncate = can_truncate(n)};
	const struct floor_news *old = &state->news;

	if (ev->kind == EV_TICK && ev->tick.full && node_floor_raise_room(n))
		state->pause_usec = n->now + PAUSE_USEC;
	if (news.floor != old->floor)
		node_checkpoint_wake(n);
	if (news.base != old->base || news.purge != old->purge || news.keep_ms != old->keep_ms ||
	    news.can_truncate != old->can_truncate || may_change_agreement(ev)) {
		state->is_due |= news.can_truncate && truncation_target(n);
		schedule(n);
	}
	state->news = news;
	if (node_trust_doubts(n, HISTORY_WAITS_FOR))
		return ERR_OK;
	return node_floor_set_doubt(n, false);
}

bool node_floor_is_busy(const struct node *n)
{
	const struct node_floor_raise *state = n->floor_raise;

	return state->is_due || state->hold_usec || state->export.target.number ||
	       !node_floor_is_settled(n);
}

static enum err rebuilt(struct node *n)
{
	end_export(n); /* its cursors are of the old rows */
	return ERR_OK;
}

/* Return the earlier of two times, where 0 means never. */
static uint64_t earlier(uint64_t a, uint64_t b)
{
	return MIN(a ? a : UINT64_MAX, b ? b : UINT64_MAX);
}

uint64_t node_floor_raise_deadline(const struct node *n)
{
	const struct node_floor_raise *state = n->floor_raise;

	if (!write_state_is_started(&n->write))
		return UINT64_MAX;
	if (state->pause_usec)
		return state->pause_usec;
	if (state->is_due || state->export.target.number || node_floor_is_loaded(n))
		return 0;
	if (load_target(n))
		return state->retry_usec;
	return earlier(state->due_usec, earlier(state->hold_usec, state->retry_usec));
}

/* ---- the journal ---- */

static enum err replay_floor(struct node *n, enum journal_kind kind, struct floor *f)
{
	if (f->flags & FLOOR_PENDING)
		return begin_load(n, f);
	const struct checkpoint *c = checkpoints_find(n->checkpoints, &f->id);

	/* An index from before a rebuild may lack bundles within the floor.  It has then refused a
	 * part of the history, so a new index must start from the floor. */
	if (node_floor_history(n) != FLOOR_HISTORY_IN_BASE || !c ||
	    !vector_covers(log_applied(n->log), c->head.cut))
		return fail(ERR_DAMAGED);
	if (kind == J_LOADED)
		return node_floor_set(n, f, PHASE_SETTLED);
	log_unsettle(n->log);
	return node_floor_set(n, f, PHASE_TRUNCATED);
}

/*
 * Replay J_FLOOR, J_LOADED or J_HISTORY.  Returns ERR_DAMAGED also if the rows are from before a
 * load that has ended.  The owner must then start with a new index.
 */
static enum err node_floor_raise_replay(struct node *n, const struct compact_entry *entry)
{
	struct floor f;

	if (!n->config.io.read)
		return fail(ERR_DAMAGED);
	if (entry->kind == J_HISTORY)
		return node_floor_replay_history(n, entry->body, entry->at);
	enum err e = floor_decode(entry->body, entry->at, &f);

	if (e)
		return e;
	e = replay_floor(n, entry->kind, &f);
	floor_fini(&f);
	return e;
}

static bool node_floor_raise_needs(struct node *n, const struct compact_entry *entry)
{
	return !floor_replaces(node_floor_get(n), entry->kind, entry->body, entry->at);
}

static void check(struct node *n)
{
	assert(node_floor_history(n) == FLOOR_HISTORY_IN_BASE || !node_settled(n)); /* I1 */
	assert(!n->floor_raise->hold_usec || n->floor_raise->has_request); /* I2 */
}

const struct part node_floor_raise_part = {
	PART_STATE(floor_raise),
	.waits_for = DOUBT_UNSETTLED | DOUBT_OWN_HIDDEN | DOUBT_LOG_PARTIAL | DOUBT_BEHIND |
		     DOUBT_FLOOR_MOVING | DOUBT_PURGE_UNSAVED,
	.needs_io = true,
	.fini = end_export,
	.entries = {J_FLOOR, J_LOADED, J_HISTORY},
	.replay = node_floor_raise_replay,
	.needs = node_floor_raise_needs,
	.rebuilt = rebuilt,
	.end_step = node_floor_raise_end_step,
	.deadline = node_floor_raise_deadline,
	.room = node_floor_raise_room,
	.tick = node_floor_raise_tick,
	.check = check,
};
