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
	/* Of the last survey: */
	struct early_survey survey;
	bool uses_answers, has_prospects;
	bool absent_obey; /* without answers */
	const struct vector *notices; /* without answers: those that it needs; owned */
	const struct vector *acked; /* by this device, when it began; owned */
	uint32_t planned, marked; /* of its candidates */
	struct history_costs *losses; /* in MARKS and COUNTS */
};

static bool init(struct node *n)
{
	n->thin_early->round_usec = UINT64_MAX;
	return true;
}

static void forget_survey(struct node_thin_early *t)
{
	early_thinning_clear(&t->survey);
	vector_unref(t->notices);
	vector_unref(t->acked);
	t->notices = t->acked = nullptr;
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

/* ---- surveys ---- */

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

static void assume_best_answers(const struct node_thin_early *t, struct early_thinning_facts *ret)
{
	ret->absent_obey = t->absent_obey;
	ret->all_answered = ret->is_author_present = true;
	ret->present_acknowledged = ret->is_noticed = true;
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

static bool judge(void *node, const struct history_version *version,
		  const struct inode_row *removed, const struct lifetime *lifetime,
		  struct early_candidate *ret)
{
	struct node *n = node;
	struct node_thin_early *t = n->thin_early;
	const uint32_t min_bytes =
		n->config.thin_early_bytes ? n->config.thin_early_bytes : EARLY_THINNING_MIN_BYTES;
	struct lifetime_span span;

	if (manifest_size(version->h.content) < min_bytes ||
	    !lifetime_may_thin(lifetime, version, removed, &span))
		return false;
	*ret = (struct early_candidate){.inode = version->inode, .version = version->h.o.dot};
	struct early_thinning_facts facts = {
		.outlook = thin_outlook(n->view, version, lifetime->wall_ms, &ret->end_t),
		.is_stable = span.is_stable,
		.has_one_writer = span.has_one_writer};

	facts.may_be_yielded = may_be_yielded(n, version, ret->end_t);
	if (t->uses_answers)
		node_exposure_describe(n, &span, t->acked, &facts);
	else
		assume_best_answers(t, &facts);
	if (early_thinning_judge(&facts) != THIN_EARLY_GOES)
		return false;
	if (!t->uses_answers && !span.is_stable)
		need_notice(t, span.last);
	ret->tier = facts.outlook == THIN_GOES_HOURLY ? EARLY_TIER_HOURLY : EARLY_TIER_FIRST;
	return true;
}

static bool may_survey(struct node *n)
{
	if (!n->config.keep_ms) /* All history is kept for ever. */
		return false;
	if (node_has_old_member(n)) /* STORED(0.1.0): it would restore a thinned version. */
		return false;
	return node_full_is_short(n);
}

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
	if (!may_survey(n))
		return;
	forget_survey(t);
	t->uses_answers = t->state == ANSWERED;
	t->absent_obey = node_exposure_absent_obey(n);
	t->acked = n->up->acked(n);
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
	if (state_deadline(n) > n->now)
		return ERR_OK;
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
	return ERR_OK;
}

static void note_step(struct node *n, const struct event *ev)
{
	struct node_thin_early *t = n->thin_early;

	if (ev->kind != EV_POLICY || node_full_is_short(n))
		return;
	t->settles_usec = t->pause_usec = t->paused_until_usec = 0; /* I2 */
	t->expects_usec = 0;
	/* Other keepers may now drop versions on this one's receipts, which outdates their answers.
	 */
	give_up(n);
}

const struct part node_thin_early_part = {
	PART_STATE(thin_early), .init = init,           .fini = become_idle,
	.rebuilt = rebuilt,     .roster_grew = give_up, .note_step = note_step,
	.deadline = deadline,   .tick = tick,           .full_tick = tick,
};
