// SPDX-License-Identifier: MIT
/*
 * node_thin_early.c - see node_thin_early.h
 *
 *	IDLE --a survey could free enough--> ASKS --> WAITS --> ANSWERED
 *	  ^                                                        | a second survey frees enough
 *	  '---------------------- COUNTS <-- MARKS <---------------'
 *
 * The first survey assumes the best answers (node_exposure.h), and finds the notices that they
 * need. If the second one falls short, it all begins again after a pause that doubles.
 *
 * A restart would make the members forget their answers before the disk is full.  While a member is
 * away, a keeper whose store grows quickly therefore also surveys and asks *ahead*.  It stays IDLE,
 * and only gains clearances (retention/clearances.h).
 *
 * I1  a version is marked only by a survey that has used the answers
 * I2  after marking, nothing more is marked until the keeper has continued, or for SETTLE_USEC
 *
 * Row: STATE_THIN 'f' -> the time, the number of files, and the inode, bytes and versions of each
 */
#include "replica/parts/gc/node_thin_early.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "codec/thinning_wire.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_exposure.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/time/node_thin.h"
#include "replica/retention/cache.h"
#include "replica/retention/clearances.h"
#include "replica/retention/early_thinning.h"
#include "replica/tree/view/thin_marks.h"

constexpr uint64_t ANSWER_USEC = 20 * SECOND_USEC;
constexpr uint64_t SETTLE_USEC = 45 * SECOND_USEC; /* btrfs shows freed space after 30 seconds */
constexpr uint64_t EXPECT_USEC = 60 * SECOND_USEC; /* longer than either of them */
constexpr uint64_t PAUSE_MIN_USEC = 2 * SECOND_USEC;
constexpr uint64_t PAUSE_MAX_USEC = 900 * SECOND_USEC;
constexpr uint32_t STEP_VERSIONS = 128; /* their marks take 4 KiB of the journal */

static const uint8_t losses_key[] = {TABLE_STATE, STATE_THIN, 'f'};

enum state { IDLE, ASKS, WAITS, ANSWERED, MARKS, COUNTS };

struct node_thin_early {
	enum state state;
	uint64_t round_usec; /* node_thin_early_round_due() */
	uint64_t answers_usec; /* when WAITS ends at the latest */
	uint64_t pause_usec, paused_until_usec; /* after an attempt that has freed nothing */
	uint64_t settles_usec; /* I2 */
	uint64_t expects_usec; /* when node_thin_early_expects_space() ends, or 0 */
	struct dot expiry_cursor;
	/* Asking ahead: */
	uint64_t least_stored; /* the store's smallest size since it last caused a survey */
	uint64_t rested_usec; /* the earliest time of the next such survey */
	bool surveys_ahead; /* the next survey is one */
	const struct vector *ahead; /* the notices of a question that is due, or NULL; owned */
	/* Of the last survey: */
	struct early_survey survey;
	bool uses_answers, has_prospects;
	bool absent_obey;
	const struct vector *notices; /* without answers: those that it needs; owned */
	uint64_t uncleared_bytes; /* without answers: the size of the versions that need them */
	uint32_t planned, marked; /* of its candidates */
	struct history_costs *losses; /* in MARKS and COUNTS */
};

static bool init(struct node *n)
{
	n->thin_early->round_usec = n->thin_early->least_stored = UINT64_MAX;
	return true;
}

static void forget_survey(struct node_thin_early *t)
{
	early_thinning_clear(&t->survey);
	vector_unref(t->notices);
	t->notices = nullptr;
	t->uncleared_bytes = 0;
	t->planned = t->marked = 0;
}

static void become_idle(struct node *n)
{
	struct node_thin_early *t = n->thin_early;

	forget_survey(t);
	history_costs_free(t->losses);
	t->losses = nullptr;
	t->state = IDLE;
}

static void forget_question_ahead(struct node_thin_early *t)
{
	vector_unref(t->ahead);
	t->ahead = nullptr;
}

static void fini(struct node *n)
{
	become_idle(n);
	forget_question_ahead(n->thin_early);
}

/* ---- surveys ---- */

static uint32_t min_bytes(const struct node *n)
{
	return n->config.thin_early_bytes ? n->config.thin_early_bytes : EARLY_THINNING_MIN_BYTES;
}

static bool may_be_yielded(struct node *n, const struct history_version *version, uint64_t end_t)
{
	const int64_t ended_ms = MIN(hlc_ms(end_t), MIN(version->until_ms, version->since_ms));
	struct device_id ender;

	if (!log_device(n->log, version->ender.inc, &ender))
		return true;
	if (!keepers_contact(n->keepers, &ender) || device_equal(&ender, &n->config.device.pub))
		return false;
	if (!n->thin_early->uses_answers)
		return !node_exposure_would_ask(n, &ender);
	return ended_ms <= node_exposure_yielded_ms(n, &ender);
}

/* A notice that cannot be added only keeps its versions. */
static void need_notice(struct node_thin_early *t, struct where until)
{
	const uint64_t known = vector_get(t->notices, until.inc);

	if (known >= until.seq ||
	    (!known && t->notices && t->notices->count == THINNING_NOTICES_MAX))
		return;
	const struct vector *more = vector_with(t->notices, until.inc, until.seq);

	if (!more)
		return;
	vector_unref(t->notices);
	t->notices = more;
}

/* The last versions of a file are exempt, but only until the next saves, so they count too. */
static bool needs_clearance(struct node *n, const struct history_version *version,
			    const struct lifetime_span *span)
{
	if (span->is_stable)
		return false;
	if (!span->has_one_writer) /* It cannot get one. */
		return false;
	if (node_exposure_is_cleared(n, span))
		return false;
	return version->end == HISTORY_REPLACED || thin_was_saved_over(n->view, version->inode);
}

static bool judge(void *node, const struct history_version *version,
		  const struct inode_row *removed, const struct lifetime *lifetime,
		  struct early_candidate *ret)
{
	struct node *n = node;
	struct node_thin_early *t = n->thin_early;
	struct lifetime_span span;

	if (manifest_size(version->h.content) < min_bytes(n) ||
	    !lifetime_may_thin(lifetime, version, removed, &span))
		return false;
	*ret = (struct early_candidate){.inode = version->inode, .version = version->h.o.dot};
	struct early_thinning_facts facts = {
		.outlook = thin_outlook(n->view, version, lifetime->wall_ms, &ret->end_t),
		.is_stable = span.is_stable,
		.has_one_writer = span.has_one_writer,
		.absent_obey = t->absent_obey,
		.is_cleared = true};

	facts.may_be_yielded = may_be_yielded(n, version, ret->end_t);
	if (t->uses_answers) {
		facts.is_cleared = span.has_one_writer && node_exposure_is_cleared(n, &span);
	} else if (t->absent_obey && needs_clearance(n, version, &span)) {
		need_notice(t, span.last);
		t->uncleared_bytes += manifest_size(version->h.content);
	}
	if (early_thinning_judge(&facts) != THIN_EARLY_GOES)
		return false;
	ret->tier = facts.outlook == THIN_GOES_HOURLY ? EARLY_TIER_HOURLY : EARLY_TIER_FIRST;
	return true;
}

static bool may_thin(struct node *n)
{
	if (!n->config.keep_ms) /* All history is kept for ever. */
		return false;
	return !node_has_old_member(n); /* STORED(0.1.0): it would restore a thinned version. */
}

static bool may_survey(struct node *n)
{
	return may_thin(n) && node_full_is_short(n);
}

/* ---- asking ahead ---- */

/* Return how much more this keeper can store.  It stops when the largest block would not fit. */
static uint64_t room_until_stop(const struct node *n)
{
	const uint64_t room = cache_keeper_room(n->up->limits(n));

	return room - MIN(room, CACHE_BLOCK_BYTES);
}

static bool may_ask_ahead(struct node *n)
{
	const struct cache *limits = n->up->limits(n);

	if (!limits->is_keeper)
		return false;
	if (limits->policy.backlog) /* Its contents are in a bucket. */
		return false;
	if (!may_thin(n))
		return false;
	if (!node_exposure_has_absent(n)) /* The versions become stable. */
		return false;
	return node_exposure_absent_obey(n);
}

static void note_growth(struct node *n)
{
	struct node_thin_early *t = n->thin_early;
	const uint64_t stored = n->up->limits(n)->policy.usage.stored;

	t->least_stored = MIN(t->least_stored, stored);
	if (stored - t->least_stored < min_bytes(n))
		return;
	if (!clearances_are_due(stored - t->least_stored, room_until_stop(n)))
		return;
	if (!may_ask_ahead(n))
		return;
	t->least_stored = stored;
	t->surveys_ahead = true;
	t->round_usec = MIN(t->round_usec, MAX(n->now, t->rested_usec));
}

static void review_ahead(struct node *n, const struct thin_early_round *round)
{
	struct node_thin_early *t = n->thin_early;

	if (!t->surveys_ahead)
		return;
	t->rested_usec = n->now + MAX(round->rest_usec, SECOND_USEC);
	if (!round->has_surveyed || t->uses_answers) { /* It was another round. */
		t->round_usec = MIN(t->round_usec, t->rested_usec);
		return;
	}
	t->surveys_ahead = false;
	forget_question_ahead(t);
	if (clearances_are_due(t->uncleared_bytes, room_until_stop(n)))
		t->ahead = vector_ref(t->notices);
}

static enum err ask_ahead(struct node *n)
{
	struct node_thin_early *t = n->thin_early;
	/* In the other states, an attempt needs the answers to its own question. */
	const bool asks = t->ahead && t->state == IDLE && n->may_journal;
	const enum err e = asks ? node_exposure_ask(n, t->ahead) : ERR_OK;

	forget_question_ahead(t);
	return e;
}

/* ---- rounds ---- */

uint64_t node_thin_early_round_due(const struct node *n)
{
	return n->thin_early->round_usec;
}

void node_thin_early_take_round(struct node *n)
{
	if (n->thin_early->round_usec <= n->now)
		n->thin_early->round_usec = UINT64_MAX;
}

void node_thin_early_prepare(struct node *n, struct collect_config *config)
{
	struct node_thin_early *t = n->thin_early;

	assert(!config->reclaim_bytes && config->arg == n);
	config->early = nullptr;
	if (t->state != IDLE && t->state != ANSWERED)
		return;
	if (!may_survey(n) && !t->surveys_ahead)
		return;
	forget_survey(t);
	t->uses_answers = t->state == ANSWERED;
	t->absent_obey = node_exposure_absent_obey(n);
	config->early = &t->survey;
	config->judge_early = judge;
}

/* A mark must outlast its version's row, which a member that is away keeps in the tree. */
static void expire_marks(struct node *n, int64_t cutoff_ms)
{
	if (!thin_marks_latest_ms(n->view))
		return;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (core_is_other_member(n, m))
			cutoff_ms = MIN(cutoff_ms, stable_signed_ms(n->stable, &m->device));
	}
	if (thin_marks_expire(n->view, &n->thin_early->expiry_cursor,
			      MIN(cutoff_ms, n->step.wall_ms) - THIN_DAILY_AFTER_MS))
		n->step.acts->bad = true;
}

/* Repeated attempts must not withdraw an alarm again and again. */
static void expect_space(struct node *n)
{
	if (!n->thin_early->pause_usec)
		n->thin_early->expects_usec = n->now + EXPECT_USEC;
}

void node_thin_early_note_lack(struct node *n)
{
	if (!may_survey(n))
		return;
	if (!thin_marks_latest_ms(
		    n->view)) /* Only a survey can tell whether thinning helps here. */
		return;
	expect_space(n);
}

bool node_thin_early_expects_space(const struct node *n)
{
	return n->thin_early->expects_usec > 0;
}

static void pause_attempts(struct node *n, uint64_t rest_usec)
{
	struct node_thin_early *t = n->thin_early;

	t->pause_usec = MIN(MAX(2 * t->pause_usec, PAUSE_MIN_USEC), PAUSE_MAX_USEC);
	t->paused_until_usec = n->now + MAX(t->pause_usec, rest_usec);
	t->expects_usec = 0;
}

static void take_survey(struct node *n, const struct thin_early_round *round)
{
	struct node_thin_early *t = n->thin_early;
	const uint64_t earliest_usec = MAX(t->paused_until_usec, t->settles_usec);

	t->planned = early_thinning_plan(&t->survey, round->needed);
	if (t->planned && t->uses_answers) { /* I1 */
		t->state = MARKS;
		return;
	}
	if (t->planned && earliest_usec <= n->now) {
		t->state = ASKS;
		expect_space(n);
		return;
	}
	if (t->planned) {
		t->round_usec = earliest_usec;
	} else if (t->uses_answers) { /* A member may yet answer, or acknowledge more. */
		pause_attempts(n, round->rest_usec);
		t->round_usec = t->paused_until_usec;
	} else if (earliest_usec <= n->now) {
		pause_attempts(n, round->rest_usec);
	}
	become_idle(n);
}

void node_thin_early_review(struct node *n, const struct thin_early_round *round)
{
	struct node_thin_early *t = n->thin_early;

	expire_marks(n, round->cutoff_ms);
	if (t->state != IDLE && t->state != ANSWERED)
		return;
	review_ahead(n, round);
	if (round->has_surveyed)
		t->has_prospects = t->survey.count > 0;
	if (!round->needed || !may_survey(n)) {
		become_idle(n);
		return;
	}
	if (round->has_surveyed && t->uses_answers == (t->state == ANSWERED))
		take_survey(n, round);
	else if (t->state == ANSWERED)
		t->round_usec = n->now;
	else
		t->round_usec = MIN(t->round_usec, MAX(t->paused_until_usec, t->settles_usec));
}

bool node_thin_early_has_prospects(const struct node *n)
{
	return n->thin_early->has_prospects;
}

/* ---- the files that have lost versions ---- */

int64_t node_thin_early_losses(struct node *n, struct history_costs_top *ret)
{
	struct bytes value;

	*ret = (struct history_costs_top){};
	if (kv_get(n->kv, BYTES_OF(losses_key), &value))
		return 0;
	struct rd r = rd_of(value);
	const int64_t time_ms = (int64_t)rd_u64(&r);

	if (time_ms < n->step.wall_ms - THIN_DAILY_AFTER_MS) /* They would be gone by now. */
		return 0;
	ret->files = rd_u64(&r);
	while (!r.bad && rd_left(&r) && ret->count < HISTORY_COSTS_FILES) {
		struct history_cost *cost = &ret->at[ret->count++];

		cost->file = ids_rd_key_inode(&r);
		cost->bytes = rd_u64(&r);
		cost->versions = rd_u64(&r);
	}
	return time_ms;
}

static enum err begin_losses(struct node *n)
{
	struct history_costs_top earlier;
	struct history_costs *losses = n->thin_early->losses = history_costs_new(n->view);
	enum err e = losses ? ERR_OK : fail(ERR_NOMEM);

	(void)node_thin_early_losses(n, &earlier);
	for (uint32_t k = 0; !e && k < earlier.count; k++)
		e = history_costs_add(losses, earlier.at[k].file, earlier.at[k].bytes,
				      earlier.at[k].versions);
	return e;
}

static enum err count_losses(struct node *n)
{
	struct history_costs *losses = n->thin_early->losses;
	auto_wr value = {};
	enum err e = ERR_OK;

	for (uint32_t k = 0; !e && k < STEP_VERSIONS; k++)
		e = history_costs_step(losses);
	if (e != ERR_NOENT)
		return e;
	const struct history_costs_top *top = history_costs_result(losses);

	wr_u64(&value, (uint64_t)n->step.wall_ms);
	wr_u64(&value, top->files);
	for (uint32_t k = 0; k < top->count; k++) {
		ids_key_inode(&value, top->at[k].file);
		wr_u64(&value, top->at[k].bytes);
		wr_u64(&value, top->at[k].versions);
	}
	become_idle(n);
	n->thin_early->round_usec = n->now; /* That round frees the marked versions. */
	return value.bad ? fail(ERR_NOMEM) : kv_put(n->kv, BYTES_OF(losses_key), wr_view(&value));
}

/* ---- ticks ---- */

static enum err mark_some(struct node *n)
{
	struct node_thin_early *t = n->thin_early;
	const uint32_t end = MIN(t->planned, t->marked + STEP_VERSIONS);
	enum err e = t->losses ? ERR_OK : begin_losses(n);
	auto_wr marks = {};

	assert(t->uses_answers); /* I1 */
	for (; !e && t->marked < end; t->marked++) {
		const struct early_candidate *c = &t->survey.at[t->marked];

		thin_marks_encode(&marks, &(struct thin_mark){c->version, c->end_t});
		e = history_costs_add(t->losses, c->inode, c->bytes, 1);
	}
	if (!e)
		e = node_thin_store(n, &marks);
	if (e || t->marked < t->planned)
		return e;
	step_report(&n->step, true, "the disk is full: thinned %u old version%s early", t->marked,
		    t->marked == 1 ? "" : "s");
	t->state = COUNTS;
	t->settles_usec = n->now + SETTLE_USEC; /* I2 */
	t->pause_usec = t->paused_until_usec = 0;
	expect_space(n);
	return ERR_OK;
}

static uint64_t state_deadline(const struct node *n)
{
	const struct node_thin_early *t = n->thin_early;

	if (t->state == WAITS)
		return node_exposure_is_waiting(n) ? t->answers_usec : 0;
	return t->state == IDLE || t->state == ANSWERED ? UINT64_MAX : 0;
}

static uint64_t deadline(const struct node *n)
{
	const uint64_t expects_usec = n->thin_early->expects_usec;

	if (n->thin_early->ahead)
		return 0;
	return MIN(state_deadline(n), expects_usec ? expects_usec : UINT64_MAX);
}

static enum err advance(struct node *n)
{
	struct node_thin_early *t = n->thin_early;

	switch (t->state) {
	case ASKS:
		t->state = WAITS;
		t->answers_usec = n->now + ANSWER_USEC;
		return node_exposure_ask(n, t->notices);
	case WAITS:
		t->state = ANSWERED;
		t->round_usec = n->now;
		break;
	case MARKS:
		return mark_some(n);
	case COUNTS:
		return count_losses(n);
	case IDLE:
	case ANSWERED:
		break;
	}
	return ERR_OK;
}

static enum err tick(struct node *n)
{
	if (n->thin_early->expects_usec <= n->now)
		n->thin_early->expects_usec = 0;
	const enum err asked = ask_ahead(n);

	if (asked || state_deadline(n) > n->now)
		return asked;
	/* Notices and marks need the journal.  A round that finds the disk still full starts again.
	 */
	const enum err e = n->may_journal ? advance(n) : ERR_OK;

	if (e || !n->may_journal) {
		become_idle(n);
		pause_attempts(n, 0);
	}
	return e;
}

/* Give up an attempt whose answers or survey no longer hold. */
static void give_up(struct node *n)
{
	struct node_thin_early *t = n->thin_early;

	if (t->state == IDLE || t->state == COUNTS)
		return;
	become_idle(n);
	t->round_usec = n->now;
}

static enum err rebuilt(struct node *n)
{
	give_up(n);
	forget_question_ahead(n->thin_early);
	return ERR_OK;
}

static void note_step(struct node *n, const struct event *ev)
{
	struct node_thin_early *t = n->thin_early;

	if (ev->kind != EV_POLICY)
		return;
	note_growth(n);
	if (node_full_is_short(n))
		return;
	t->settles_usec = t->pause_usec = t->paused_until_usec = 0; /* I2 */
	t->expects_usec = 0;
	/* Other keepers may now drop versions on this one's receipts, which outdates their answers.
	 */
	give_up(n);
}

const struct part node_thin_early_part = {
	PART_STATE(thin_early), .init = init,           .fini = fini,
	.rebuilt = rebuilt,     .roster_grew = give_up, .note_step = note_step,
	.deadline = deadline,   .tick = tick,           .full_tick = tick,
};
