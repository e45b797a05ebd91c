// SPDX-License-Identifier: MIT
/*
 * node_backfill.c - fetch the retained history after loading a checkpoint
 *
 * A checkpoint has no history.  A device that has loaded one asks a member for the history that
 * ended within it, a page at a time.  The server keeps no state: each page comes with the cursor
 * of the next, which is valid at every member.  Pages and the cursor are journaled together, so the
 * transfer resumes after a restart, or with another member.
 *
 * Until the last page has come, the collector spares what unknown versions may need
 * (retention/history_gap.h).  So that this ends, the device gives up when no other member has a
 * complete history, or when all that it lacks has expired.
 *
 * A member may have dropped history early, with gc or a shorter retention time.  After its last
 * page, the device waits a short time for the other members, and fetches again from each one whose
 * history begins earlier.  A device that was a member before the checkpoint waits until it has
 * asked every writer, because it may have the last copy of a version that only one of them retains.
 *
 * If all members are waiting, as after a restore of all, each may still have fragments: versions
 * from before its load.  A device that finds this out begins to serve its own fragments, and
 * fetches those of every other member.  Its history is still complete only from the checkpoint on.
 *
 * A device that has verified the checkpoint keeps its own history.  It still fetches, but serves
 * others meanwhile, because all members may have loaded the same checkpoint.
 *
 * A bucket has the pages of its keeper's journal.  The last one states when that history begins.
 *
 * I1  pages are imported only while the tree is settled, because a rebuild copies the history, and
 *     only after a missed purge has stopped dropping it
 * I2  a member serves as soon as its pages leave out all that has been purged; it does not wait
 *     until it has completed the purge, which can take weeks
 * I3  a member whose clock is ahead gets the dates on its own clock; otherwise it would take the
 *     history for expired, and free blocks that only it has
 * I4  the gap stays open while a member may still edit a version that ended within the base,
 *     because the edit refers to that version's blocks, and its row may not have come
 * I5  the gap stays open when this device is removed, because it may be invited again without
 *     having to load another checkpoint
 * I6  the row, which the collector reads, has the same gap as this module
 * I7  a device that searches for more history serves its own, so that no two wait for each other
 */
#include "replica/parts/load/node_backfill.h"
#include "base/duration.h"
#include "base/map.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_keep_history.h"
#include "replica/parts/time/node_clock.h"
#include "replica/parts/time/node_thin.h"
#include "replica/retention/history_gap.h"
#include "replica/tree/notes.h"
#include "replica/tree/pages/history_pages.h"

#define UNDO_WAITS_FOR (DOUBT_STARTING | DOUBT_UNSETTLED)
#define PAGE_BYTES (64u << 10)
#define PAUSE_USEC 5000 /* between two pages, so that programs get the folder lock */
#define ANSWER_USEC (30 * SECOND_USEC) /* then another member is asked */
#define RETRY_MIN_USEC (SECOND_USEC / 4) /* after a member's first refusal; it doubles */
#define RETRY_MAX_USEC (64 * SECOND_USEC)
#define CATCH_UP_USEC (5 * SECOND_USEC) /* the longest wait for a member's bundles */
#define PATIENCE_USEC (60 * SECOND_USEC) /* without a page, before a reader is asked */
#define SEARCH_USEC (30 * SECOND_USEC) /* without a page, for a member with an older history */
#define FRAGMENTS_USEC (4 * RETRY_MAX_USEC) /* the same, for a waiting member to begin serving */
#define CLOCK_SLACK_MS 3600000 /* by which the members' times of expiry may differ */
#define EXPIRY_CHECK_USEC (3600 * SECOND_USEC)
#define ROOM_STATE 1024

static_assert(1 + KV_KEY_MAX <= HISTORY_WIRE_CURSOR_MAX, "a cursor is a phase and a key");

struct refusal { /* the last one of a member */
	uint64_t retry_usec, delay_usec;
	bool is_incomplete;
	bool may_have_fragments; /* it has been waiting too, and has sent no page since */
};

struct node_backfill {
	struct history_gap gap;
	struct map *refusals; /* device -> struct refusal */
	uint64_t waiting_usec; /* since when the tree is usable and no page has come; or 0 */
	uint64_t due_usec;
	struct device_id source; /* the member that was asked last */
	uint64_t session; /* in which an answer is awaited, or 0 */
	uint64_t request, asked_base, asked_usec;
	bool is_searching; /* only an older history or fragments are still wanted */
	bool has_searched; /* the search is over, although I4 may keep the gap open */
};

static bool init(struct node *n)
{
	n->backfill->refusals = map_new();
	return n->backfill->refusals;
}

static void fini(struct node *n)
{
	map_free(n->backfill->refusals);
}

/* ---- the durable state ---- */

static enum err node_backfill_load(struct node *n)
{
	return history_gap_get(n->kv, &n->backfill->gap);
}

static enum err node_backfill_replay(struct node *n, const struct compact_entry *entry)
{
	return history_gap_put(n->kv, entry->body, &n->backfill->gap);
}

static bool node_backfill_needs(struct node *n, const struct compact_entry *entry)
{
	return history_gap_is_current(n->kv, entry->body);
}

static enum err save(struct node *n, const struct history_gap *gap)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_BACKFILL, &mark);
	const size_t at = w->len;

	history_gap_encode(w, gap);
	step_entry_end(&n->step, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	return history_gap_put(n->kv, (struct bytes){w->at + at, w->len - at}, &n->backfill->gap);
}

static bool member_has_tree(const struct node *n, const struct device_id *device)
{
	const struct roster_member *member = roster_find(n->roster, device);

	return member && roster_has_tree(member);
}

/* Return true if this device keeps a history.  A former member with keys does too (I5). */
static bool keeps_history(const struct node *n)
{
	const struct device_id *self = &n->config.device.pub;

	return member_has_tree(n, self) ||
	       (roster_role(n->roster, self) == ROLE_NONE && node_roster_has_keys(n));
}

/* Return true if this device lacks no history that it expects from another member. */
static bool can_serve(const struct history_gap *gap)
{
	return !gap->is_open || gap->has_own;
}

static int64_t cutoff_ms(const struct node *n, int64_t now_ms)
{
	return n->config.keep_ms ? MAX(now_ms - n->config.keep_ms, 0) : 0;
}

/* Return the time before which this device may lack history that has not expired. */
static int64_t known_since_ms(struct node *n)
{
	struct notes_history note = {0};

	(void)!notes_history(n->kv, &note); /* without a note, nothing was erased early */
	return MAX(note.start_ms, n->backfill->gap.start_ms);
}

enum err node_backfill_state_start(struct node *n)
{
	const int64_t expired_ms = cutoff_ms(n, node_clock_expiry_ms(n));

	if (!node_roster_has_keys(n) || node_purge_drops_history(n))
		return ERR_OK;
	return node_floor_write_history_start(n, MAX(known_since_ms(n), expired_ms));
}

/* An open gap stays open, because the bucket may be damaged or have less than a member. */
enum err node_backfill_imported(struct node *n, int64_t start_ms)
{
	struct history_gap gap = n->backfill->gap;

	if (start_ms >= gap.start_ms)
		return ERR_OK;
	gap.start_ms = start_ms;
	gap.has_own = gap.is_open;
	return save(n, &gap);
}

enum err node_backfill_begin(struct node *n, bool keeps_own)
{
	struct node_backfill *b = n->backfill;
	const struct checkpoint *base = node_base_get(n);
	const int64_t now_ms = n->step.wall_ms;
	const int64_t base_ms = base ? MIN(base->head.wall_ms, now_ms) : now_ms;
	const bool has_own = keeps_own && can_serve(&b->gap);

	if (!keeps_history(n))
		return ERR_OK;
	struct map *refusals = map_new();

	if (!refusals)
		return fail(ERR_NOMEM);
	map_free(b->refusals);
	b->refusals = refusals;
	b->session = b->waiting_usec = 0;
	b->is_searching = false;
	const enum err e =
		save(n, &(struct history_gap){.is_open = true,
					      .has_own = has_own,
					      .start_ms = has_own ? b->gap.start_ms : base_ms,
					      .loaded_ms = now_ms});

	return e || !has_own ? e : node_backfill_state_start(n);
}

/* ---- both sides ---- */

static bool is_usable(const struct node *n) /* I1 */
{
	return node_base_get(n) && !node_trust_waits(n, &node_backfill_part);
}

/* Return true if a history that begins at this time may lack versions that have not expired. */
static bool is_partial(const struct node *n, int64_t start_ms)
{
	return start_ms > cutoff_ms(n, node_clock_expiry_ms(n)) + CLOCK_SLACK_MS;
}

/* Return true if a history that is complete from this time on has only fragments of the history
 * within the base.  The time then does not tell which versions it has. */
static bool is_fragmentary(const struct node *n, int64_t start_ms)
{
	const int64_t base_ms = MIN(node_base_get(n)->head.wall_ms, n->backfill->gap.loaded_ms);

	return is_partial(n, start_ms) && start_ms >= MAX(base_ms, 0) - CLOCK_SLACK_MS;
}

/* Return true if a member has supplied all history that has not expired. */
static bool has_fetched_all(const struct node *n)
{
	return n->backfill->is_searching && !is_partial(n, n->backfill->gap.start_ms);
}

static enum err send_message(struct node *n, uint64_t session, const struct history_wire *m)
{
	auto_wr body = {0};

	history_wire_encode(&body, m);
	if (body.bad)
		return fail(ERR_NOMEM);
	return step_send(&n->step, session,
			 &(struct wire_message){.type = WIRE_HISTORY, .data = wr_view(&body)});
}

/* ---- serving ---- */

static enum err refuse(struct node *n, const struct peer *to, const struct history_wire *ask,
		       enum history_wire_reason reason)
{
	return send_message(n, to->session,
			    &(struct history_wire){.kind = HISTORY_WIRE_REFUSAL,
						   .request = ask->request,
						   .reason = reason});
}

static bool ended_within_base(void *log, struct dot ender)
{
	return log_base_has_dot(log, ender);
}

/* Return the error of the time that a device uses, as far as it is known here. */
static int64_t clock_error_ms(const struct node *n, const struct device_id *device)
{
	struct node_clock_fault fault;

	return node_clock_fault(n, device, &fault) && !fault.corrected ? fault.offset_ms : 0;
}

/* Return by how much this device's time was put forward without counting for expiry yet.  The older
 * rows are dated too early by that much.  A short pause is left out, because that time has most
 * likely passed.  A long one may be a clock that was corrected while the device was off. */
static int64_t clock_step_ms(const struct node *n)
{
	const int64_t paused_ms = node_clock_paused_ms(n);
	const int64_t step_ms =
		n->step.expiry_lag_ms - (paused_ms > EXPIRY_PAUSE_MAX_MS ? 0 : paused_ms);

	return step_ms > CLOCK_SLACK_MS ? step_ms : 0;
}

/* Return how far a member's time is ahead of the time that has dated this history, or 0. */
static int64_t clock_lead_ms(const struct node *n, const struct device_id *device)
{
	const int64_t own_ms = clock_error_ms(n, &n->config.device.pub) - clock_step_ms(n);

	return MAX(clock_error_ms(n, device) - own_ms, 0);
}

static enum err send_page(struct node *n, const struct peer *to, const struct history_wire *ask)
{
	const int64_t expired_ms = cutoff_ms(n, node_clock_expiry_ms(n));
	const int64_t lead_ms = clock_lead_ms(n, &to->device); /* I3 */
	const struct history_filter filter = {.arg = n->log,
					      .wants = ended_within_base,
					      .cut = log_base_cut(n->log),
					      .cutoff_ms = MAX(ask->start_ms - lead_ms, expired_ms),
					      .lead_ms = lead_ms};
	struct snapshot_cursor at = {.phase = 0};
	struct thin_state thinning = {0};
	auto_wr page = {0}, next = {0};

	if (ask->cursor.len) {
		at.phase = ask->cursor.at[0];
		at.key_len = (uint16_t)(ask->cursor.len - 1);
		memcpy(at.key, ask->cursor.at + 1, at.key_len);
	}
	const enum err e = history_pages_export(n->view, &at, &filter, PAGE_BYTES, &page);

	if (e == ERR_MALFORMED) /* the cursor may be the fault of another member */
		return refuse(n, to, ask, HISTORY_WIRE_BAD_CURSOR);
	if (e && e != ERR_AGAIN)
		return e;
	if (e) {
		wr_u8(&next, at.phase);
		wr_raw(&next, at.key, at.key_len);
	}
	if (page.bad || next.bad)
		return fail(ERR_NOMEM);
	(void)thin_get_state(n->view, &thinning);
	const int64_t known_ms = known_since_ms(n);
	const int64_t start_ms = history_pages_date(&filter, MAX(known_ms, filter.cutoff_ms));

	return send_message(n, to->session,
			    &(struct history_wire){.kind = HISTORY_WIRE_PAGE,
						   .request = ask->request,
						   .start_ms = start_ms,
						   .thinned_ms = thinning.horizon_ms,
						   .cursor = wr_view(&next),
						   .page = wr_view(&page)});
}

/* A page is not encrypted with the folder key, so a helper must never get one. */
static enum err serve(struct node *n, const struct peer *to, const struct history_wire *ask)
{
	const struct device_id *self = &n->config.device.pub;

	if (!member_has_tree(n, &to->device) || !member_has_tree(n, self))
		return refuse(n, to, ask, HISTORY_WIRE_LATER);
	if (!can_serve(&n->backfill->gap))
		return refuse(n, to, ask, HISTORY_WIRE_INCOMPLETE);
	if (!is_usable(n) || log_base_number(n->log) < ask->base || !node_purge_is_ready(n))
		return refuse(n, to, ask, HISTORY_WIRE_LATER); /* I2 */
	return send_page(n, to, ask);
}

/* ---- answers ---- */

static struct refusal refusal_of(const struct node_backfill *b, const struct device_id *device)
{
	struct refusal refusal = {0};
	struct bytes value;

	if (map_get(b->refusals, BYTES_OF(device->b), &value))
		memcpy(&refusal, value.at, sizeof(refusal));
	return refusal;
}

static enum err note_refusal(struct node *n, bool is_incomplete)
{
	struct node_backfill *b = n->backfill;
	struct refusal refusal = refusal_of(b, &b->source);

	/* A writer that connects late gets as much time as the others. */
	if (b->is_searching && !refusal.delay_usec &&
	    roster_role(n->roster, &b->source) >= ROLE_WRITER)
		b->waiting_usec = n->now;
	refusal.delay_usec = MAX(RETRY_MIN_USEC, MIN(2 * refusal.delay_usec, RETRY_MAX_USEC));
	refusal.retry_usec = n->now + refusal.delay_usec;
	refusal.is_incomplete = is_incomplete;
	refusal.may_have_fragments |= is_incomplete;
	b->session = 0;
	return map_put(b->refusals, BYTES_OF(b->source.b),
		       (struct bytes){(const uint8_t *)&refusal, sizeof(refusal)});
}

static enum err take_refusal(struct node *n, enum history_wire_reason reason)
{
	if (reason == HISTORY_WIRE_BAD_CURSOR)
		n->backfill->gap.cursor_len = 0;
	return note_refusal(n, reason == HISTORY_WIRE_INCOMPLETE);
}

static enum err close_gap(struct node *n, int64_t start_ms)
{
	node_collect_history_fetched(n);
	node_keep_history_rescan(n);
	return save(n, &(struct history_gap){.start_ms = start_ms});
}

/* Ask the source no more, because it has nothing else that this device lacks. */
static enum err dismiss_source(struct node_backfill *b)
{
	const struct refusal refusal = {UINT64_MAX, RETRY_MAX_USEC, true, false};

	b->session = 0;
	return map_put(b->refusals, BYTES_OF(b->source.b),
		       (struct bytes){(const uint8_t *)&refusal, sizeof(refusal)});
}

/* Serve the history that is here from now on, and look for more. */
static enum err begin_search(struct node *n, int64_t start_ms)
{
	struct node_backfill *b = n->backfill;

	b->is_searching = true;
	return save(n, &(struct history_gap){.is_open = true,
					     .has_own = true,
					     .start_ms = start_ms,
					     .loaded_ms = b->gap.loaded_ms,
					     .bytes = b->gap.bytes});
}

static enum err take_last_page(struct node *n, int64_t start_ms)
{
	if (!is_partial(n, start_ms) && !node_base_awaits_editors(n)) /* I4 */
		return close_gap(n, start_ms);
	const enum err e = dismiss_source(n->backfill);

	return e ? e : begin_search(n, start_ms);
}

static enum err take_page(struct node *n, const struct history_wire *m)
{
	struct node_backfill *b = n->backfill;
	struct history_gap gap = b->gap;

	if (b->is_searching && m->start_ms >= gap.start_ms && !is_fragmentary(n, gap.start_ms))
		return dismiss_source(b);
	enum err e = m->page.len ? node_floor_add_history(n, m->page) : ERR_OK;

	if (e) {
		const enum err noted = note_refusal(n, false);

		return noted ? noted : e;
	}
	(void)map_del(b->refusals, BYTES_OF(b->source.b));
	b->session = 0;
	b->asked_usec = n->now;
	if (roster_role(n->roster, &b->source) >= ROLE_WRITER)
		b->waiting_usec = n->now;
	e = node_thin_raise_horizon(n, m->thinned_ms);
	if (e)
		return e;
	gap.fetched_start_ms = MAX(gap.fetched_start_ms, m->start_ms);
	if (!m->cursor.len) {
		e = take_last_page(n, MIN(gap.start_ms, gap.fetched_start_ms));
		return e ? e : node_backfill_state_start(n);
	}
	gap.bytes += m->page.len;
	gap.cursor_len = (uint16_t)m->cursor.len;
	memcpy(gap.cursor, m->cursor.at, m->cursor.len);
	if (m->page.len)
		return save(n, &gap);
	b->gap = gap;
	return ERR_OK;
}

enum err node_backfill_on_message(struct node *n, struct event *ev)
{
	struct node_backfill *b = n->backfill;
	const struct peer *from = spread_find(n->spread, ev->peer);
	struct history_wire m;
	const enum err e = history_wire_decode(ev->body, &m);

	if (e)
		return e == ERR_VERSION ? ERR_OK : e;
	if (!from || from->joining || from->we_join)
		return fail(ERR_MALFORMED);
	if (m.kind == HISTORY_WIRE_ASK)
		return serve(n, from, &m);
	if (from->session != b->session || m.request != b->request)
		return ERR_OK;
	/* A newer base may have purged what the page has. */
	if (!is_usable(n) || log_base_number(n->log) != b->asked_base ||
	    !member_has_tree(n, &from->device)) {
		b->session = 0;
		return ERR_OK;
	}
	if (m.kind == HISTORY_WIRE_REFUSAL)
		return take_refusal(n, m.reason);
	return take_page(n, &m);
}

/* ---- asking ---- */

/* Return what a member has last reported. */
static struct checkpoint_member report_of(struct node *n, const struct device_id *device)
{
	struct checkpoint_member member;

	for (uint32_t k = 0; node_checkpoint_next_member(n, &k, &member);)
		if (device_equal(&member.device, device))
			return member;
	return (struct checkpoint_member){.base = 0};
}

/* Return when a peer may be asked, or UINT64_MAX. */
static uint64_t may_ask_usec(struct node *n, const struct peer *p)
{
	const struct node_backfill *b = n->backfill;
	uint64_t usec = MAX(refusal_of(b, &p->device).retry_usec, b->asked_usec + PAUSE_USEC);

	if (!p->greeted || !(p->features & RULE_CHECKPOINTS) || !member_has_tree(n, &p->device) ||
	    report_of(n, &p->device).base < log_base_number(n->log))
		return UINT64_MAX;
	/* A reader cannot change the tree, so its word about the past is the last resort. */
	if (roster_role(n->roster, &p->device) < ROLE_WRITER)
		usec = MAX(usec, b->waiting_usec + PATIENCE_USEC);
	if (!b->gap.cursor_len && !vector_covers(log_held(n->log), p->theirs))
		usec = MAX(usec, b->waiting_usec + CATCH_UP_USEC);
	return usec;
}

/* Return the peer to ask next, or NULL, and set *ret_usec to the time for it. */
static const struct peer *choose_peer(struct node *n, uint64_t *ret_usec)
{
	const struct peer *best = NULL;
	unsigned best_rank = 0;

	*ret_usec = UINT64_MAX;
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);
		const uint64_t earliest = may_ask_usec(n, p), usec = MAX(earliest, n->now);
		const unsigned rank = 2u * (roster_role(n->roster, &p->device) >= ROLE_WRITER) +
				      (device_equal(&p->device, &n->backfill->source));

		if (usec == UINT64_MAX || usec > *ret_usec ||
		    (usec == *ret_usec && rank <= best_rank))
			continue;
		best = p;
		best_rank = rank;
		*ret_usec = usec;
	}
	return best;
}

static enum err ask(struct node *n, const struct peer *p)
{
	struct node_backfill *b = n->backfill;

	/* Another member may have other fragments before the cursor. */
	if (is_fragmentary(n, b->gap.fetched_start_ms) && !device_equal(&p->device, &b->source)) {
		b->gap.cursor_len = 0;
		b->gap.fetched_start_ms = 0;
	}
	b->source = p->device;
	b->session = p->session;
	b->asked_base = log_base_number(n->log);
	b->asked_usec = n->now;
	return send_message(
		n, p->session,
		&(struct history_wire){.kind = HISTORY_WIRE_ASK,
				       .request = ++b->request,
				       .base = b->asked_base,
				       .start_ms = cutoff_ms(n, node_clock_expiry_ms(n)),
				       .cursor = {b->gap.cursor, b->gap.cursor_len}});
}

/* Return true unless every other member with a tree has said that it lacks the history too. */
static bool may_have_source(const struct node *n)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *member = roster_at(n->roster, k);

		if (roster_has_tree(member) &&
		    !device_equal(&member->device, &n->config.device.pub) &&
		    !refusal_of(n->backfill, &member->device).is_incomplete)
			return true;
	}
	return false;
}

/* Return true if this device has only fragments, and a waiting member may have others. */
static bool awaits_fragments(const struct node *n)
{
	if (!keeps_history(n) || !is_fragmentary(n, n->backfill->gap.start_ms))
		return false;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *member = roster_at(n->roster, k);

		if (roster_has_tree(member) &&
		    refusal_of(n->backfill, &member->device).may_have_fragments)
			return true;
	}
	return false;
}

/* Return true if this device may have blocks of versions that only a writer knows which has not
 * been asked yet.  A device that joined after the checkpoint has no such blocks. */
static bool awaits_writer(struct node *n)
{
	if (!is_partial(n, n->backfill->gap.start_ms) ||
	    vector_covers(node_clock_admission(n->tree), log_base_cut(n->log)))
		return false;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *member = roster_at(n->roster, k);

		if (roster_has_tree(member) && member->role >= ROLE_WRITER &&
		    !device_equal(&member->device, &n->config.device.pub) &&
		    !refusal_of(n->backfill, &member->device).delay_usec)
			return true;
	}
	return false;
}

/* Return when to stop waiting for the history, as far as that is known now. */
static uint64_t give_up_usec(struct node *n)
{
	const struct node_backfill *b = n->backfill;
	const bool ends_soon = b->is_searching && !awaits_writer(n);

	if (ends_soon && awaits_fragments(n))
		return b->waiting_usec + FRAGMENTS_USEC;
	if (has_fetched_all(n) || !may_have_source(n))
		return 0;
	if (ends_soon)
		return b->waiting_usec + SEARCH_USEC;
	if (!n->config.keep_ms)
		return UINT64_MAX;
	const int64_t left_ms = b->gap.loaded_ms - cutoff_ms(n, node_clock_expiry_ms(n));

	if (left_ms > 0) /* the device may sleep, so look again every hour */
		return n->now + MIN((uint64_t)left_ms, EXPIRY_CHECK_USEC / 1000) * 1000;
	/* The bases of conflicts never expire, so every member gets its chance. */
	return b->waiting_usec + 2 * PATIENCE_USEC;
}

/* Return when to close the gap without another page. */
static uint64_t close_usec(struct node *n)
{
	if (!keeps_history(n))
		return 0;
	return node_base_awaits_editors(n) ? UINT64_MAX : give_up_usec(n);
}

/* Return the time of the next action: to ask the peer *ret, or to give up if that is NULL. */
static uint64_t plan(struct node *n, const struct peer **ret)
{
	const uint64_t last_usec = close_usec(n);
	uint64_t usec;

	*ret = choose_peer(n, &usec);
	if (*ret && (usec < last_usec || (usec <= n->now + PAUSE_USEC &&
					  !refusal_of(n->backfill, &(*ret)->device).delay_usec)))
		return usec;
	*ret = NULL;
	return last_usec;
}

/* Return true if the members have stopped using the base before its load had ended.  The bundles
 * then bring the whole history. */
static bool is_load_undone(const struct node *n)
{
	return n->backfill->gap.is_open && !node_trust_doubts(n, UNDO_WAITS_FOR) &&
	       !log_base_number(n->log);
}

static enum err node_backfill_tick(struct node *n)
{
	struct node_backfill *b = n->backfill;
	const struct peer *p;

	if (is_load_undone(n))
		return close_gap(n, 0);
	if (!b->gap.is_open || !b->waiting_usec || !is_usable(n))
		return ERR_OK;
	if (b->session)
		return n->now < b->asked_usec + ANSWER_USEC ? ERR_OK : note_refusal(n, false);
	if (plan(n, &p) > n->now)
		return ERR_OK;
	if (p)
		return ask(n, p);
	if (!b->gap.has_own)
		step_report(
			&n->step, false,
			"no computer has supplied all older versions of files, so the history on "
			"this computer is complete only from the checkpoint that it has loaded");
	if (b->is_searching || !awaits_fragments(n))
		return close_gap(n, b->gap.start_ms);
	b->waiting_usec = n->now;
	return begin_search(n, b->gap.start_ms);
}

static size_t node_backfill_room(const struct node *n)
{
	return n->backfill->gap.is_open ? ROOM_STATE : 0;
}

static enum err node_backfill_end_step(struct node *n, const struct event *ev)
{
	struct node_backfill *b = n->backfill;
	const struct peer *next;

	b->due_usec = is_load_undone(n) ? 0 : UINT64_MAX;
	if (!b->gap.is_open || !is_usable(n)) {
		b->waiting_usec = 0;
		return ERR_OK;
	}
	if (!b->waiting_usec)
		b->waiting_usec = MAX(n->now, 1u);
	if (ev->kind == EV_DOWN && ev->peer == b->session)
		b->session = 0;
	b->due_usec = b->session ? b->asked_usec + ANSWER_USEC : plan(n, &next);
	b->has_searched = b->is_searching && give_up_usec(n) <= n->now;
	return ERR_OK;
}

uint64_t node_backfill_deadline(const struct node *n)
{
	return n->backfill->gap.is_open ? n->backfill->due_usec : UINT64_MAX;
}

void node_backfill_status(const struct node *n, struct backfill_status *ret)
{
	const struct node_backfill *b = n->backfill;

	*ret = (struct backfill_status){.is_incomplete = b->gap.is_open && !has_fetched_all(n),
					.has_own = b->gap.has_own,
					.is_partial = is_partial(n, b->gap.start_ms),
					.start_ms = b->gap.start_ms,
					.bytes = b->gap.bytes};
	ret->awaits_members = b->gap.is_open && is_usable(n) && node_base_awaits_editors(n);
	if (ret->awaits_members && b->has_searched)
		ret->is_incomplete = false;
	if (!ret->is_incomplete || !b->asked_usec || refusal_of(b, &b->source).delay_usec)
		return;
	ret->is_fetching = b->session || b->due_usec <= b->asked_usec + PAUSE_USEC;
	ret->source = b->source;
}

static void check(struct node *n)
{
	const struct node_backfill *b = n->backfill;
	struct history_gap row;

	assert(!b->waiting_usec || (b->gap.is_open && is_usable(n))); /* I1 */
	if (!history_gap_get(n->kv, &row)) /* I6 */
		assert(row.is_open == b->gap.is_open && row.has_own == b->gap.has_own &&
		       row.start_ms == b->gap.start_ms);
	assert(!b->is_searching || can_serve(&b->gap)); /* I7 */
}

const struct part node_backfill_part = {
	PART_STATE(backfill),
	.waits_for = DOUBT_STARTING | DOUBT_UNSETTLED | DOUBT_BEHIND | DOUBT_HISTORY_DROPPED,
	.needs_io = true,
	.init = init,
	.fini = fini,
	.load = node_backfill_load,
	.entries = {J_BACKFILL},
	.replay = node_backfill_replay,
	.needs = node_backfill_needs,
	.end_step = node_backfill_end_step,
	.deadline = node_backfill_deadline,
	.room = node_backfill_room,
	.tick = node_backfill_tick,
	.check = check,
};
