// SPDX-License-Identifier: MIT
/*
 * node_exposure.c - see node_exposure.h
 *
 * I1  an answer leaves only after the question's notices are durable
 * I2  answers count only under the roster under which they were asked for
 */
#include "replica/parts/gc/node_exposure.h"
#include "codec/thinning_wire.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/gc/node_notices.h"

struct witness { /* a present member other than this device */
	struct device_id device;
	bool has_answered;
	uint64_t log, writer;
	int64_t yielded_ms;
};

struct node_exposure {
	const struct vector *passed; /* held at the start or at the end of a session; owned */
	bool is_passed_unknown; /* memory was short, so all that is held counts */
	uint32_t sessions; /* after the last step */
	/* The last question: */
	uint64_t number; /* 0: there is none */
	struct witness *witnesses; /* owned */
	uint32_t count;
	bool absent_obey;
	const struct vector *notices; /* that this device has stored too; owned */
	const struct vector *exposed; /* by this device and the answers; owned */
};

static void forget_question(struct node *n)
{
	struct node_exposure *x = n->exposure;

	free(x->witnesses);
	vector_unref(x->notices);
	vector_unref(x->exposed);
	*x = (struct node_exposure){.passed = x->passed,
				    .is_passed_unknown = x->is_passed_unknown,
				    .sessions = x->sessions};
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

static void note_step(struct node *n, const struct event *ev)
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

static struct witness *find_witness(const struct node_exposure *x, const struct device_id *device)
{
	for (uint32_t k = 0; k < x->count; k++)
		if (device_equal(&x->witnesses[k].device, device))
			return &x->witnesses[k];
	return nullptr;
}

bool node_exposure_absent_obey(struct node *n)
{
	/* Their missing changes may build on anything. */
	if (stable_awaits_former_members(n->stable))
		return false;
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (!core_is_other_member(n, m))
			continue;
		if (node_exposure_would_ask(n, &m->device)) /* It is present. */
			continue;
		if (!node_notices_are_obeyed_by(n, &m->device))
			return false;
	}
	return true;
}

/* Choose the witnesses, and append the ids of all present members to a list. */
static enum err list_present(struct node *n, struct wr *present)
{
	struct node_exposure *x = n->exposure;

	x->witnesses = calloc(spread_count(n->spread) + 1, sizeof(*x->witnesses));
	wr_u64(present, gossip_id(&n->config.device.pub));
	for (uint32_t k = 0; x->witnesses && k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (!is_asked(p))
			continue;
		if (find_witness(x, &p->device)) /* It has several sessions. */
			continue;
		if (x->count + 1 == THINNING_PRESENT_MAX)
			break;
		x->witnesses[x->count++].device = p->device;
		wr_u64(present, gossip_id(&p->device));
	}
	return x->witnesses && !present->bad ? ERR_OK : fail(ERR_NOMEM);
}

enum err node_exposure_ask(struct node *n, const struct vector *notices)
{
	struct node_exposure *x = n->exposure;
	auto_wr present = {};
	auto_wr body = {};

	forget_question(n);
	enum err e = node_notices_add(n, notices);

	if (e && e != ERR_FULL)
		return e;
	x->notices = e ? nullptr : vector_ref(notices);
	e = list_present(n, &present);
	if (e)
		return e;
	x->exposed = exposed_here(n, wr_view(&present));
	if (!x->exposed)
		return fail(ERR_NOMEM);
	x->absent_obey = node_exposure_absent_obey(n);
	x->number = rng_u64(&n->rng) | 1;
	thinning_wire_encode(&body, &(struct thinning_wire){.kind = THINNING_QUESTION,
							    .number = x->number,
							    .vector = x->notices,
							    .present = wr_view(&present)});
	for (uint32_t k = 0; !e && k < spread_count(n->spread); k++)
		if (is_asked(spread_at(n->spread, k)))
			e = node_notices_send(n, spread_at(n->spread, k)->session, &body);
	return e;
}

static enum err take_answer(struct node *n, const struct peer *from, const struct thinning_wire *m)
{
	struct node_exposure *x = n->exposure;
	struct witness *witness = find_witness(x, &from->device);

	if (!x->number) /* No question is open. */
		return ERR_OK;
	if (m->number != x->number) /* It answers an earlier question. */
		return ERR_OK;
	if (!witness) /* The sender was not asked. */
		return ERR_OK;
	if (witness->has_answered)
		return ERR_OK;
	const struct vector *exposed = vector_join(x->exposed, m->vector);

	if (!exposed)
		return fail(ERR_NOMEM);
	vector_unref(x->exposed);
	x->exposed = exposed;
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
	for (uint32_t k = 0; k < n->exposure->count; k++)
		if (!n->exposure->witnesses[k].has_answered)
			return true;
	return false;
}

static bool is_exposed(struct node *n, struct where bundle)
{
	if (vector_get(n->exposure->exposed, bundle.inc) >= bundle.seq)
		return true;
	/* After a fork, the numbers in an answer may mean other bundles. */
	return log_tip(n->log, bundle.inc) != bundle.inc;
}

void node_exposure_describe(struct node *n, const struct lifetime_span *span,
			    const struct vector *acked, struct early_thinning_facts *ret)
{
	const struct node_exposure *x = n->exposure;
	const struct where first = span->first, last = span->last;

	ret->absent_obey = x->absent_obey;
	ret->all_answered = x->number && !node_exposure_is_waiting(n);
	ret->is_author_present =
		span->writer == log_life(n->log) && first.inc == log_current(n->log);
	ret->present_acknowledged = vector_get(acked, last.inc) >= last.seq;
	for (uint32_t k = 0; k < x->count; k++) {
		const struct witness *w = &x->witnesses[k];

		ret->is_author_present |= w->writer == span->writer && w->log == first.inc;
		ret->present_acknowledged &=
			vector_get(stable_known(n->stable, &w->device), last.inc) >= last.seq;
	}
	ret->is_exposed = is_exposed(n, first);
	ret->is_noticed = vector_get(x->notices, last.inc) >= last.seq;
}

int64_t node_exposure_yielded_ms(const struct node *n, const struct device_id *member)
{
	const struct witness *witness = find_witness(n->exposure, member);

	return witness && witness->has_answered ? witness->yielded_ms : INT64_MAX;
}

const struct part node_exposure_part = {
	PART_STATE(exposure),
	.fini = fini,
	.roster_grew = forget_question, /* I2 */
	.note_step = note_step,
};
