// SPDX-License-Identifier: MIT
/*
 * node_clock.c - the folder's time, and the time that expiry may trust: see node_clock.h
 *
 * This file connects clocks.c and expiry.c to the step, the peers and the journal.
 *
 * A device sends WIRE_CLOCK when a session begins, when its clock or its trust in it changes, and
 * with the first step of each hour.  A message that was delayed looks like a clock that is behind,
 * so a surprising reading is asked for again.  None of this needs a timer.
 *
 * A start after a long pause cannot be told from a jump until a peer is heard.  Changes made before
 * that carry the local time.  Their timestamps stay behind for a few seconds, though, because a
 * timestamp from the future could never be taken back.
 *
 * The expiry clock is saved in J_CLOCKS.  Running time since the last entry is lost in a crash and
 * then counts as a pause, which only delays expiry.
 *
 * I1  only time that was seen as a pause is on trial for expiry
 * I2  neither expiry nor new timestamps run ahead of the folder's time
 */
#include "replica/parts/time/node_clock.h"
#include "base/duration.h"
#include "codec/hlc.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/tree/times.h"
#include <stdlib.h>

#define HOLD_MS 10000 /* the wait for a peer's clock after a start or a jump */
#define HOLD_ABOVE_MS HOUR_MS /* the shortest pause or jump that timestamps wait for */
#define PRECISION_MS (TIMES_TOLERANCE_MS / 4) /* a reading that is off by more is repeated */
#define DATE_LOCAL_MS MINUTE_MS /* between two J_DATE entries */
#define SAVE_USEC (UINT64_C(600) * 1000000) /* between two J_CLOCKS entries, while it trails */

struct node_clock { /* a zeroed struct is valid */
	struct clocks clocks;
	struct expiry expiry;
	struct history_sweep sweep;
	bool running; /* a step has run since the start */
	bool has_expiry; /* the journal has a J_CLOCKS entry */
	uint64_t now_usec, slept_usec; /* of the last step */
	uint64_t saved_usec; /* when J_CLOCKS was written, or the start */
	uint64_t day_usec; /* when the present day began, counting the time slept */
	bool is_new_day, is_save_due;
	int64_t held_ms, hold_until_ms; /* offset that timestamps stay at, up to that uptime */
	/* What peers are told.  The version grows when they must be told again. */
	uint32_t version;
	int64_t told_ms, told_up_ms;
	enum wire_clock_trust told_trust;
};

static bool is_self(const struct node *n, const struct device_id *device)
{
	return device_equal(device, &n->config.device.pub);
}

static bool is_confirmed(const struct node_clock *c)
{
	return c->clocks.trust == WIRE_CLOCK_CONFIRMED
		       ? !clocks_error_ms(&c->clocks, c->clocks.own_ms)
		       : c->clocks.current && clocks_correction_ms(&c->clocks) != 0;
}

/* ---- queries ---- */

int64_t node_clock_wall_ms(const struct node *n)
{
	return n->clock->expiry.wall_ms;
}

int64_t node_clock_correction_ms(const struct node *n)
{
	return clocks_correction_ms(&n->clock->clocks);
}

bool node_clock_has_jumped(const struct node *n, uint64_t up_usec, int64_t wall_ms)
{
	return n->clock->running &&
	       !clocks_agree(wall_ms - (int64_t)(up_usec / 1000), n->clock->clocks.own_ms);
}

int64_t node_clock_expiry_ms(const struct node *n)
{
	return expiry_trusted_ms(&n->clock->expiry);
}

bool node_clock_is_new_day(const struct node *n)
{
	return n->clock->is_new_day;
}

int64_t node_clock_paused_ms(const struct node *n)
{
	return n->clock->expiry.pauses_ms + n->clock->expiry.long_pauses_ms;
}

const struct clocks *node_clock_readings(const struct node *n)
{
	return &n->clock->clocks;
}

bool node_clock_fault(const struct node *n, const struct device_id *device,
		      struct node_clock_fault *ret)
{
	const struct clocks *c = &n->clock->clocks;
	const struct clocks_reading own = {.offset_ms = c->own_ms};
	const struct clocks_reading *r = is_self(n, device) ? &own : clocks_find(c, device);

	if (!r || !n->clock->running || (r->outdated && !r->session))
		return false;
	ret->offset_ms = clocks_error_ms(c, r->offset_ms);
	ret->unset = c->up_ms + r->offset_ms < TIMES_EARLIEST_MS;
	ret->corrected = r == &own ? clocks_correction_ms(c) != 0 : r->trust == WIRE_CLOCK_WRONG;
	ret->certain = r == &own || ret->unset || ret->corrected ||
		       (!c->undecided && (!r->helper || is_confirmed(n->clock)));
	return ret->offset_ms || ret->unset;
}

/* ---- the time of a step ---- */

/* Keep timestamps at an earlier offset until a peer is heard, or for HOLD_MS. */
static void hold_timestamps(struct node *n, int64_t offset_ms)
{
	struct node_clock *c = n->clock;
	const bool hold = c->clocks.own_ms - offset_ms >= HOLD_ABOVE_MS && !core_is_alone(n);

	c->held_ms = offset_ms;
	c->hold_until_ms = hold ? c->clocks.up_ms + HOLD_MS : 0;
}

/* Return the length of the pause before this start. */
static int64_t start(struct node *n, int64_t wall_ms)
{
	struct node_clock *c = n->clock;

	if (!c->has_expiry) { /* begin at the last change, so that a wrong clock is not trusted */
		const int64_t last_ms =
			n->tree->dates.ms ? n->tree->dates.ms : hlc_ms(core_timestamp(n));
		expiry_init(&c->expiry, last_ms >= TIMES_EARLIEST_MS ? last_ms : wall_ms);
	}
	hold_timestamps(n, MAX(c->expiry.wall_ms, n->tree->dates.ms) - c->clocks.up_ms);
	c->running = true;
	c->now_usec = c->saved_usec = n->step.now;
	return wall_ms - c->expiry.wall_ms;
}

static void count_days(struct node_clock *c, uint64_t up_usec)
{
	c->is_new_day = c->running && up_usec >= c->day_usec + DAY_USEC;
	if (c->is_new_day || !c->running)
		c->day_usec = up_usec;
	if (!c->is_new_day)
		return;
	c->is_save_due = true;
	c->sweep.due_usec = MIN(c->sweep.due_usec, c->now_usec); /* its tick saves the clock */
}

/* Set the time of the step that begins. */
static void node_clock_begin_step(struct node *n, const struct event *ev)
{
	struct node_clock *c = n->clock;
	const int64_t up_ms = (int64_t)((ev->now_usec + ev->slept_usec) / 1000);
	const int64_t was_ms = c->clocks.best_ms;
	int64_t paused_ms = (int64_t)(ev->slept_usec / 1000) - (int64_t)(c->slept_usec / 1000);

	count_days(c, ev->now_usec + ev->slept_usec);
	if (clocks_look(&c->clocks, up_ms, ev->wall_ms))
		hold_timestamps(n, was_ms);
	if (!c->running)
		paused_ms = start(n, ev->wall_ms);
	const int64_t correction_ms = clocks_correction_ms(&c->clocks);
	const struct expiry_news news = {
		.wall_ms = ev->wall_ms + correction_ms,
		.ran_ms = (int64_t)(ev->now_usec / 1000) - (int64_t)(c->now_usec / 1000),
		.paused_ms = paused_ms,
		.keep_ms = n->config.keep_ms ? n->config.keep_ms : 30 * DAY_MS,
		.confirmed = is_confirmed(c)};
	expiry_advance(&c->expiry, &news);
	c->now_usec = ev->now_usec;
	c->slept_usec = ev->slept_usec;
	n->step.wall_ms = news.wall_ms;
	n->step.expiry_lag_ms = news.wall_ms - node_clock_expiry_ms(n);
	n->step.clock_is_behind = expiry_is_behind(&c->expiry);
	if (c->clocks.undecided)
		n->step.stamp_lag_ms = c->clocks.own_ms - c->clocks.earliest_ms;
	else if (!news.confirmed && up_ms < c->hold_until_ms)
		n->step.stamp_lag_ms = MAX(c->clocks.own_ms + correction_ms - c->held_ms, 0);
}

void node_clock_hold_back_stamps(struct node *n, int64_t time_ms)
{
	n->step.stamp_lag_ms = MAX(n->step.stamp_lag_ms, n->step.wall_ms - time_ms);
}

/* ---- peers ---- */

static enum err tell(struct node *n, struct peer *p, bool ask)
{
	const struct clocks *c = &n->clock->clocks;
	const int64_t wall_ms = MIN(MAX(c->up_ms + c->own_ms, 0), WIRE_CLOCK_MAX_MS);
	const struct wire_message m = {.type = WIRE_CLOCK, .clock = {wall_ms, c->trust, ask}};

	p->clock_told = n->clock->version;
	return step_send(&n->step, p->session, &m);
}

static bool listens(const struct peer *p)
{
	return !p->joining && !p->we_join;
}

void node_clock_tell_again(struct node *n)
{
	n->clock->version++;
}

static enum err tell_changes(struct node *n)
{
	struct node_clock *c = n->clock;
	const bool moved = llabs(c->clocks.own_ms - c->told_ms) > PRECISION_MS;

	if (!c->version || moved || c->clocks.trust != c->told_trust ||
	    c->clocks.up_ms - c->told_up_ms >= HOUR_MS) {
		c->version++;
		c->told_ms = c->clocks.own_ms;
		c->told_up_ms = c->clocks.up_ms;
		c->told_trust = c->clocks.trust;
	}
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);

		if (!listens(p) || p->clock_told == c->version)
			continue;
		const struct clocks_reading *r = clocks_find(&c->clocks, &p->device);
		const enum err e = tell(n, p, !r || r->outdated);
		if (e)
			return e;
	}
	return ERR_OK;
}

/* Ask the members whose clocks are off whether they still are. */
static enum err ask_again(struct node *n)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);
		struct node_clock_fault fault;

		if (!listens(p) || !node_clock_fault(n, &p->device, &fault))
			continue;
		const enum err e = tell(n, p, true);
		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err hear(struct node *n, const struct peer *p, int64_t wall_ms,
		     enum wire_clock_trust trust)
{
	const enum role role = roster_role(n->roster, &p->device);
	const struct clocks_reading r = {.device = p->device,
					 .session = p->session,
					 .offset_ms = wall_ms - n->clock->clocks.up_ms,
					 .trust = trust,
					 .helper = role == ROLE_HELPER};

	return role == ROLE_NONE ? ERR_OK : clocks_heard(&n->clock->clocks, &r);
}

enum err node_clock_on_clock(struct node *n, struct event *ev)
{
	const struct clocks *c = &n->clock->clocks;
	struct peer *p = spread_find(n->spread, ev->peer);
	struct wire_message m;

	if (!ev->message.bytes.len)
		return ask_again(n);
	enum err e = wire_decode(ev->message.bytes, &m);
	if (e || !p || p->joining || m.type != WIRE_CLOCK)
		return fail(ERR_MALFORMED);
	const struct clocks_reading *old = clocks_find(c, &p->device);
	const int64_t offset_ms = m.clock.wall_ms - c->up_ms;
	const bool surprising = llabs(offset_ms - c->own_ms) > PRECISION_MS &&
				(!old || llabs(offset_ms - old->offset_ms) > PRECISION_MS);
	e = hear(n, p, m.clock.wall_ms, m.clock.trust);
	if (e || !listens(p) || !(surprising || m.clock.ask))
		return e;
	return tell(n, p, surprising && clocks_find(c, &p->device));
}

static void forget_former_members(struct node *n)
{
	struct clocks *c = &n->clock->clocks;

	for (uint32_t k = c->count; k-- > 0;) {
		const struct device_id device = c->readings[k].device;

		if (roster_role(n->roster, &device) == ROLE_NONE)
			clocks_forget(c, &device);
	}
}

/* ---- dates and expiry ---- */

static void note_date(struct node *n, bool remote, bool is_late)
{
	struct node_clock *c = n->clock;
	struct step *s = &n->step;
	const uint8_t flags = NODE_DATE_CTIMES | (is_confirmed(c) ? NODE_DATE_CONFIRMED : 0) |
			      (expiry_is_behind(&c->expiry) ? NODE_DATE_BEHIND : 0) |
			      (is_late ? NODE_DATE_LATE : 0);
	const int64_t most_ms = remote ? NODE_DATE_REMOTE_MS : DATE_LOCAL_MS;
	size_t mark;

	if (flags == n->tree->dates.flags && n->tree->dates.ms > s->wall_ms - most_ms &&
	    n->tree->dates.ms < s->wall_ms + most_ms)
		return;
	struct wr *w = step_entry(s, J_DATE, &mark);
	if (!w)
		return;
	wr_u64(w, (uint64_t)s->wall_ms);
	wr_u8(w, flags);
	step_entry_end(s, mark);
	n->tree->dates.ms = s->wall_ms;
	n->tree->dates.flags = flags;
}

void node_clock_note_date(struct node *n, bool remote)
{
	note_date(n, remote, n->tree->dates.flags & NODE_DATE_LATE);
}

void node_clock_note_late(struct node *n, bool is_late)
{
	note_date(n, true, is_late);
}

enum err node_clock_replay_date(struct tree_state *tree, struct bytes body)
{
	struct rd r = rd_of(body);

	tree->dates.ms = (int64_t)rd_u64(&r);
	tree->dates.flags = rd_left(&r) ? rd_u8(&r) : 0;
	return rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
}

int64_t node_clock_history_date(void *tree)
{
	const struct tree_dates *dates = &((struct tree_state *)tree)->dates;

	return dates->flags & NODE_DATE_BEHIND ? EXPIRY_DATE_UNKNOWN : dates->ms;
}

int64_t node_clock_arrival(void *tree)
{
	const struct tree_dates *dates = &((struct tree_state *)tree)->dates;

	return dates->flags & NODE_DATE_CONFIRMED ? dates->ms : 0;
}

const struct vector *node_clock_admission(struct tree_state *tree)
{
	struct tree_dates *c = &tree->dates;
	const struct member_record *record;
	struct hash hash;

	for (uint32_t k = 0;
	     !c->knows_admission && (record = roster_next_said(tree->node->roster, &k, &hash));) {
		if (record->kind > MEMBER_ADD || !is_self(tree->node, &record->subject))
			continue;
		c->knows_admission = true;
		c->admission = vector_ref(record->vec);
	}
	return c->admission;
}

bool node_clock_preceded(void *tree, struct where in)
{
	return vector_get(node_clock_admission(tree), in.inc) >= in.seq;
}

static void node_clock_fini(struct node *n)
{
	clocks_fini(&n->clock->clocks);
}

/* The sweep gives today's date to rows that are dated in the future, and counts back from it. */
static enum err node_clock_sweep_history(struct node *n)
{
	const int64_t today_ms =
		expiry_is_behind(&n->clock->expiry) ? EXPIRY_DATE_UNKNOWN : n->step.wall_ms;
	const int64_t keep_ms = n->config.keep_ms;

	n->clock->sweep.has_collector = true;
	return history_sweep(n->view, &n->clock->sweep, n->step.now, today_ms,
			     keep_ms ? keep_ms + today_ms - node_clock_expiry_ms(n) : 0);
}

bool node_clock_take_expired(struct node *n)
{
	struct history_sweep *sweep = &n->clock->sweep;

	if (!sweep->has_garbage || sweep->at.len) /* one round is enough for a whole sweep */
		return false;
	sweep->has_garbage = false;
	return true;
}

static void expiry_key(struct step_key *k)
{
	step_key_init(k, TABLE_STATE);
	step_key_u8(k, STATE_EXPIRY);
}

static enum err store_expiry(struct node *n, struct bytes body)
{
	struct step_key k;

	n->clock->has_expiry = true;
	expiry_key(&k);
	return kv_put(n->kv, step_key_view(&k), body);
}

/* J_CLOCKS */
static enum err node_clock_replay_expiry(struct node *n, const struct compact_entry *entry)
{
	return expiry_decode(entry->body, &n->clock->expiry) ? store_expiry(n, entry->body)
							     : fail(ERR_DAMAGED);
}

static enum err node_clock_load(struct node *n)
{
	struct step_key k;
	struct bytes value;

	expiry_key(&k);
	const enum err e = kv_get(n->kv, step_key_view(&k), &value);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	n->clock->has_expiry = true;
	return expiry_decode(value, &n->clock->expiry) ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err save_expiry(struct node *n)
{
	struct node_clock *c = n->clock;
	const bool steady = c->expiry.trusted_ms == c->expiry.wall_ms;
	size_t mark;

	if (!n->config.keep_ms ||
	    (c->has_expiry && (steady ? !c->is_save_due : n->step.now < c->saved_usec + SAVE_USEC)))
		return ERR_OK;
	struct wr *w = step_entry(&n->step, J_CLOCKS, &mark);
	const size_t at = w->len;
	expiry_encode(w, &c->expiry);
	step_entry_end(&n->step, mark);
	c->saved_usec = n->step.now;
	c->is_save_due = false;
	return w->bad ? fail(ERR_NOMEM) : store_expiry(n, (struct bytes){w->at + at, w->len - at});
}

/* Tell peers of changes, and save the expiry clock if that is due. */
static enum err node_clock_end_step(struct node *n, const struct event *ev)
{
	if (ev->kind == EV_DOWN)
		clocks_session_ended(&n->clock->clocks, ev->peer);
	if (ev->kind == EV_ROSTER || ev->kind == EV_ADMIT)
		forget_former_members(n);
	const bool saves = n->may_journal && write_state_is_started(&n->write) &&
			   (n->step.acts->journal.len || ev->kind == EV_TICK || ev->kind == EV_CUT);
	const enum err e = saves ? save_expiry(n) : ERR_OK;

	return e ? e : tell_changes(n);
}

static uint64_t deadline(const struct node *n)
{
	const struct node_clock *c = n->clock;
	const uint64_t next_day = c->day_usec + DAY_USEC - c->slept_usec;

	return write_state_is_started(&n->write) && n->config.keep_ms
		       ? MIN(c->sweep.due_usec, next_day)
		       : UINT64_MAX;
}

static void check(struct node *n)
{
	const struct expiry *e = &n->clock->expiry;

	assert(e->trial_ms >= 0 && e->trial_ms <= e->pauses_ms); /* I1 */
	assert(n->step.replaying ||
	       (n->step.expiry_lag_ms >= 0 && n->step.stamp_lag_ms >= 0)); /* I2 */
}

const struct part node_clock_part = {
	PART_STATE(clock),
	.fini = node_clock_fini,
	.load = node_clock_load,
	.entries = {J_CLOCKS},
	.replay = node_clock_replay_expiry,
	.begin_step = node_clock_begin_step,
	.end_step = node_clock_end_step,
	.deadline = deadline,
	.tick = node_clock_sweep_history,
	.check = check,
};
