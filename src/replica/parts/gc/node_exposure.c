// SPDX-License-Identifier: MIT
/*
 * node_exposure.c - see node_exposure.h
 *
 * I1  an answer leaves only after the question's notices are durable
 * I2  answers count only under the roster under which they were asked for
 * I3  a clearance counts only while its log's bundles have the same numbers
 *
 * Row: STATE_THIN 'c' -> the clearances.  It is not journaled, as its loss only keeps versions.
 */
#include "replica/parts/gc/node_exposure.h"
#include "codec/thinning_wire.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/gc/node_notices.h"
#include "replica/retention/clearances.h"

static const uint8_t clearances_key[] = {TABLE_STATE, STATE_THIN, 'c'};

struct witness { /* a present member other than this device */
	struct device_id device;
	bool has_answered;
	uint64_t log, writer;
	int64_t yielded_ms;
};

struct question {
	uint64_t number; /* 0: there is none */
	struct witness *witnesses; /* owned */
	uint32_t count;
	uint64_t log, writer; /* of this device */
	bool absent_obey;
	const struct vector *notices; /* that this device has stored too; owned */
	const struct vector *exposed; /* by this device and the answers; owned */
};

struct node_exposure {
	const struct vector *passed; /* held at the start or at the end of a session; owned */
	bool is_passed_unknown; /* memory was short, so all that is held counts */
	uint32_t sessions; /* after the last step */
	struct question question; /* the last one */
	struct clearances clearances;
};

static void forget_question(struct node *n)
{
	struct question *q = &n->exposure->question;

	free(q->witnesses);
	vector_unref(q->notices);
	vector_unref(q->exposed);
	*q = (struct question){};
}

static void fini(struct node *n)
{
	forget_question(n);
	vector_unref(n->exposure->passed);
}

/* ---- what this device has passed on ---- */

/* Return a vector joined with all that this device holds, or NULL without memory. */
static struct vector *with_held(struct node *n, const struct vector *vector)
{
	struct vector *held = log_held_as_one(n->log);
	struct vector *joined = held || !log_held(n->log) ? vector_join(vector, held) : nullptr;

	vector_unref(held);
	return joined;
}

static void note_sessions(struct node *n, const struct event *ev)
{
	struct node_exposure *x = n->exposure;
	/* The replica also ends sessions by itself. */
	const bool has_ended = spread_count(n->spread) < x->sessions + (ev->kind == EV_UP);

	x->sessions = spread_count(n->spread);
	if (ev->kind != EV_START && !has_ended)
		return;
	const struct vector *passed = with_held(n, x->passed);

	vector_unref(x->passed);
	x->passed = passed;
	x->is_passed_unknown = !passed;
}

static bool is_listed(struct bytes present, const struct device_id *device)
{
	for (struct rd ids = rd_of(present); rd_left(&ids);)
		if (rd_u64(&ids) == gossip_id(device))
			return true;
	return false;
}

/* Return the bundles that this device may have passed to a device that is not present.  The caller
 * owns the vector, which is NULL without memory. */
static struct vector *exposed_here(struct node *n, struct bytes present)
{
	const struct node_exposure *x = n->exposure;

	if (x->is_passed_unknown)
		return with_held(n, nullptr);
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (!is_listed(present, &spread_at(n->spread, k)->device))
			return with_held(n, x->passed);
	return vector_join(x->passed, nullptr);
}

/* ---- answering ---- */

static int64_t own_yielded_ms(struct node *n)
{
	for (const struct receipts_batch *batch = n->receipts.first; batch; batch = batch->next)
		if (batch->terms.needs_room) /* It may be about to drop more. */
			return INT64_MAX;
	return MAX(node_full_yielded_ms(n), 0);
}

static enum err answer(struct node *n, const struct peer *from,
		       const struct thinning_wire *question)
{
	const struct thinning_wire m = {.kind = THINNING_ANSWER,
					.number = question->number,
					.vector = exposed_here(n, question->present),
					.log = log_current(n->log),
					.writer = log_life(n->log),
					.yielded_ms = own_yielded_ms(n)};
	auto_wr body = {};

	if (!m.vector)
		return fail(ERR_NOMEM);
	thinning_wire_encode(&body, &m);
	vector_unref(m.vector);
	stable_hurry(n->stable, &n->step); /* A clearance also needs the acknowledgement. */
	return node_notices_send(n, from->session, &body); /* I1 */
}

/* ---- asking ---- */

static bool is_asked(const struct peer *p)
{
	return spread_takes_states(p) && (p->features & FEATURE_THINNING);
}

bool node_exposure_would_ask(struct node *n, const struct device_id *member)
{
	for (uint32_t k = 0; k < spread_count(n->spread); k++)
		if (is_asked(spread_at(n->spread, k)) &&
		    device_equal(&spread_at(n->spread, k)->device, member))
			return true;
	return false;
}

static struct witness *find_witness(const struct question *q, const struct device_id *device)
{
	for (uint32_t k = 0; k < q->count; k++)
		if (device_equal(&q->witnesses[k].device, device))
			return &q->witnesses[k];
	return nullptr;
}

static bool is_absent(struct node *n, const struct roster_member *m)
{
	return core_is_other_member(n, m) && !node_exposure_would_ask(n, &m->device);
}

bool node_exposure_has_absent(struct node *n)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++)
		if (is_absent(n, roster_at(n->roster, k)))
			return true;
	return false;
}

bool node_exposure_absent_obey(struct node *n)
{
	/* Their missing changes may build on anything. */
	if (stable_awaits_former_members(n->stable))
		return false;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (is_absent(n, m) && !node_notices_are_obeyed_by(n, &m->device))
			return false;
	}
	return true;
}

/* Choose the witnesses, and append the ids of all present members to a list. */
static enum err list_present(struct node *n, struct wr *present)
{
	struct question *q = &n->exposure->question;

	q->witnesses = calloc(spread_count(n->spread) + 1, sizeof(*q->witnesses));
	wr_u64(present, gossip_id(&n->config.device.pub));
	for (uint32_t k = 0; q->witnesses && k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (!is_asked(p))
			continue;
		if (find_witness(q, &p->device)) /* It has several sessions. */
			continue;
		if (q->count + 1 == THINNING_PRESENT_MAX)
			break;
		q->witnesses[q->count++].device = p->device;
		wr_u64(present, gossip_id(&p->device));
	}
	return q->witnesses && !present->bad ? ERR_OK : fail(ERR_NOMEM);
}

enum err node_exposure_ask(struct node *n, const struct vector *notices)
{
	struct question *q = &n->exposure->question;
	auto_wr present = {};
	auto_wr body = {};

	forget_question(n);
	enum err e = node_notices_add(n, notices);

	if (e && e != ERR_FULL)
		return e;
	q->notices = e ? nullptr : vector_ref(notices);
	e = list_present(n, &present);
	if (e)
		return e;
	q->exposed = exposed_here(n, wr_view(&present));
	if (!q->exposed)
		return fail(ERR_NOMEM);
	q->log = log_current(n->log);
	q->writer = log_life(n->log);
	q->absent_obey = node_exposure_absent_obey(n);
	q->number = rng_u64(&n->rng) | 1;
	thinning_wire_encode(&body, &(struct thinning_wire){.kind = THINNING_QUESTION,
							    .number = q->number,
							    .vector = q->notices,
							    .present = wr_view(&present)});
	for (uint32_t k = 0; !e && k < spread_count(n->spread); k++)
		if (is_asked(spread_at(n->spread, k)))
			e = node_notices_send(n, spread_at(n->spread, k)->session, &body);
	return e;
}

static enum err take_answer(struct node *n, const struct peer *from, const struct thinning_wire *m)
{
	struct question *q = &n->exposure->question;
	struct witness *witness = find_witness(q, &from->device);

	if (!q->number) /* No question is open. */
		return ERR_OK;
	if (m->number != q->number) /* It answers an earlier question. */
		return ERR_OK;
	if (!witness) /* The sender was not asked. */
		return ERR_OK;
	if (witness->has_answered)
		return ERR_OK;
	const struct vector *exposed = vector_join(q->exposed, m->vector);

	if (!exposed)
		return fail(ERR_NOMEM);
	vector_unref(q->exposed);
	q->exposed = exposed;
	*witness = (struct witness){from->device, true, m->log, m->writer, m->yielded_ms};
	return ERR_OK;
}

static enum err handle(struct node *n, const struct peer *from, const struct thinning_wire *m)
{
	if (m->kind == THINNING_ANSWER)
		return take_answer(n, from, m);
	const enum err e = node_notices_add(n, m->vector);

	if (e) /* Without the notices, this device must count as silent. */
		return e == ERR_FULL ? ERR_OK : e;
	return m->kind == THINNING_QUESTION ? answer(n, from, m) : ERR_OK;
}

enum err node_exposure_on_message(struct node *n, struct event *ev)
{
	const struct peer *from = spread_find(n->spread, ev->peer);
	struct thinning_wire m;

	if (!from)
		return fail(ERR_MALFORMED);
	if (from->joining) /* It is no member yet. */
		return fail(ERR_MALFORMED);
	enum err e = thinning_wire_decode(ev->body, &m);

	if (e)
		return e;
	if (roster_role(n->roster, &from->device) != ROLE_NONE)
		e = handle(n, from, &m);
	vector_unref(m.vector);
	return e;
}

/* ---- the answers ---- */

bool node_exposure_is_waiting(const struct node *n)
{
	const struct question *q = &n->exposure->question;

	for (uint32_t k = 0; k < q->count; k++)
		if (!q->witnesses[k].has_answered)
			return true;
	return false;
}

int64_t node_exposure_yielded_ms(const struct node *n, const struct device_id *member)
{
	const struct witness *witness = find_witness(&n->exposure->question, member);

	return witness && witness->has_answered ? witness->yielded_ms : INT64_MAX;
}

/* ---- clearances ---- */

static enum err load(struct node *n)
{
	struct bytes value;
	const enum err e = kv_get(n->kv, BYTES_OF(clearances_key), &value);

	if (!e)
		clearances_decode(value, &n->exposure->clearances);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err store(struct node *n)
{
	auto_wr value = {};

	clearances_encode(&value, &n->exposure->clearances);
	if (value.bad)
		return fail(ERR_NOMEM);
	return kv_put(n->kv, BYTES_OF(clearances_key), wr_view(&value));
}

/* acked is what this device has acknowledged. */
static struct clearance_facts gather_facts(struct node *n, struct where notice,
					   const struct vector *acked)
{
	const struct question *q = &n->exposure->question;
	struct clearance_facts facts = {.log = notice.inc,
					.writer = q->log == notice.inc ? q->writer : 0,
					.absent_obey = q->absent_obey,
					.all_answered = !node_exposure_is_waiting(n),
					.exposed = vector_get(q->exposed, notice.inc),
					.noticed = notice.seq,
					.acknowledged = vector_get(acked, notice.inc)};

	for (const struct witness *w = q->witnesses; w < q->witnesses + q->count; w++) {
		const struct vector *known = stable_known(n->stable, &w->device);

		if (w->log == notice.inc)
			facts.writer = w->writer;
		facts.acknowledged = MIN(facts.acknowledged, vector_get(known, notice.inc));
	}
	return facts;
}

/* Return true if the last question would clear more, once this device has acknowledged all. */
static bool may_clear_more(struct node *n)
{
	const struct vector *notices = n->exposure->question.notices;

	for (uint32_t k = 0; notices && k < notices->count; k++) {
		const struct clearance_facts facts = gather_facts(n, notices->at[k], notices);
		struct clearance c;

		if (clearances_decide(&facts, &c) == CLEARANCE_GIVEN &&
		    !clearances_include(&n->exposure->clearances, &c))
			return true;
	}
	return false;
}

/* Acknowledgements may come after the answers, so the clearances of a question grow. */
static enum err add_clearances(struct node *n)
{
	const struct vector *notices = n->exposure->question.notices;
	bool has_changed = false;

	if (!n->exposure->question.number || !may_clear_more(n))
		return ERR_OK;
	const struct vector *acked = n->up->acked(n);

	for (uint32_t k = 0; k < notices->count; k++) {
		const struct clearance_facts facts = gather_facts(n, notices->at[k], acked);
		struct clearance c;

		if (clearances_decide(&facts, &c) == CLEARANCE_GIVEN)
			has_changed |= clearances_add(&n->exposure->clearances, &c);
	}
	vector_unref(acked);
	return has_changed ? store(n) : ERR_OK;
}

bool node_exposure_is_cleared(struct node *n, const struct lifetime_span *span)
{
	assert(span->has_one_writer);
	if (log_tip(n->log, span->first.inc) != span->first.inc) /* I3: the log has forked. */
		return false;
	return clearances_cover(&n->exposure->clearances, span->writer, span->first, span->last);
}

static void note_step(struct node *n, const struct event *ev)
{
	note_sessions(n, ev);
	if (ev->kind != EV_HISTORY && ev->kind != EV_ACK && ev->kind != EV_TICK)
		return;
	if (add_clearances(n))
		n->step.acts->bad = true;
}

static enum err rebuilt(struct node *n) /* I3 */
{
	forget_question(n);
	if (!n->exposure->clearances.count)
		return ERR_OK;
	n->exposure->clearances.count = 0;
	return store(n);
}

const struct part node_exposure_part = {
	PART_STATE(exposure),           .fini = fini, .load = load, .rebuilt = rebuilt,
	.roster_grew = forget_question, /* I2 */
	.note_step = note_step,
};
