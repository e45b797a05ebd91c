// SPDX-License-Identifier: MIT
/*
 * node_notices.c - see node_notices.h
 *
 * Notices are not signed, because helpers must pass them on.  A false one names a bundle that does
 * not exist, which its author's later acknowledgements show.
 *
 * Row: STATE_CONTACT device 'n' -> 1 if it has FEATURE_THINNING
 */
#include "replica/parts/gc/node_notices.h"
#include "codec/hlc.h"
#include "codec/thinning_wire.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/time/node_thin.h"
#include "replica/tree/view/thin_marks.h"

/* An acknowledgement refutes a notice only if it is this much later, because clocks differ. */
constexpr int64_t REFUTATION_MS = HOUR_MS;

struct node_notices {
	struct thin_notice at[THINNING_NOTICES_MAX];
	int64_t heard_ms[THINNING_NOTICES_MAX]; /* or when this device started */
	uint32_t count;
	uint32_t serial; /* rises with each new notice */
};

static enum err start(struct node *n)
{
	struct node_notices *all = n->notices;

	n->view->bad = ERR_OK;
	all->count = thin_marks_list_notices(n->view, all->at, THINNING_NOTICES_MAX);
	for (uint32_t k = 0; k < all->count; k++)
		all->heard_ms[k] = n->step.wall_ms;
	all->serial = all->count > 0;
	return n->view->bad;
}

/* Return the position of a log's notice, or the count. */
static uint32_t find(const struct node_notices *all, uint64_t log)
{
	uint32_t k = 0;

	while (k < all->count && all->at[k].until.inc != log)
		k++;
	return k;
}

/* Return how many bundles of a log the tree shows.  A helper has no tree. */
static uint64_t applied(const struct node *n, uint64_t log)
{
	return vector_get(core_own_role(n) == ROLE_HELPER ? log_held(n->log) : log_applied(n->log),
			  log);
}

static bool is_pending(const struct node *n, struct where until)
{
	return applied(n, until.inc) < until.seq;
}

/* ---- the end of a notice (I2) ---- */

static bool is_acknowledged(struct node *n, struct where until)
{
	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		if (core_is_other_member(n, m) &&
		    vector_get(stable_known(n->stable, &m->device), until.inc) < until.seq)
			return false;
	}
	return !is_pending(n, until);
}

static bool is_refuted_by(struct node *n, const struct device_id *author, struct where until,
			  int64_t heard_ms)
{
	struct ack ack;

	if (device_equal(author, &n->config.device.pub))
		return true;
	/* The changes of a former member may never be applied. */
	if (roster_role(n->roster, author) == ROLE_NONE)
		return true;
	if (!stable_latest(n->stable, author, &ack))
		return false;
	const bool lacks_bundle = vector_get(ack.held, until.inc) < until.seq;
	const bool is_later = hlc_ms(ack.t) > heard_ms + REFUTATION_MS;

	ack_fini(&ack);
	return lacks_bundle && is_later;
}

static bool is_over(struct node *n, struct where until, int64_t heard_ms)
{
	const struct log_inc *log = log_find(n->log, until.inc);

	if (!is_pending(n, until))
		return is_acknowledged(n, until);
	return log && is_refuted_by(n, &log->device, until, heard_ms);
}

static enum err drop_those_that_are_over(struct node *n)
{
	struct node_notices *all = n->notices;

	for (uint32_t k = all->count; k-- > 0;) {
		if (!is_over(n, all->at[k].until, all->heard_ms[k]))
			continue;
		const enum err e = thin_marks_delete_notice(n->view, all->at[k].until.inc);

		if (e)
			return e;
		all->count--;
		all->at[k] = all->at[all->count];
		all->heard_ms[k] = all->heard_ms[all->count];
	}
	return ERR_OK;
}

/* ---- new notices ---- */

static enum err add(struct node *n, struct where until)
{
	struct node_notices *all = n->notices;
	const uint32_t k = find(all, until.inc);
	const bool is_known = k < all->count;
	struct thin_notice notice = {until, applied(n, until.inc)};
	auto_wr body = {};

	if ((is_known && all->at[k].until.seq >= until.seq) || is_over(n, until, n->step.wall_ms))
		return ERR_OK;
	if (k == THINNING_NOTICES_MAX)
		return ERR_FULL;
	if (is_known && is_pending(n, all->at[k].until))
		notice.since = all->at[k].since;
	thin_marks_encode_notice(&body, &notice);
	const enum err e = node_thin_store(n, &body);

	if (e)
		return e;
	all->at[k] = notice;
	all->heard_ms[k] = n->step.wall_ms;
	all->count += !is_known;
	all->serial++;
	return ERR_OK;
}

enum err node_notices_add(struct node *n, const struct vector *notices)
{
	enum err result = ERR_OK;

	assert(n->may_journal);
	for (uint32_t k = 0; notices && k < notices->count; k++) {
		const enum err e = add(n, notices->at[k]);

		result = result ? result : e;
	}
	return result;
}

enum err node_notices_send(struct node *n, uint64_t session, const struct wr *body)
{
	const struct wire_message m = {.type = WIRE_HISTORY, .data = wr_view(body)};
	const enum err e = body->bad ? fail(ERR_NOMEM) : step_send(&n->step, session, &m);

	if (!e)
		n->step.acts->at[n->step.acts->count - 1].send.durable = true;
	return e;
}

static enum err tell(struct node *n, uint64_t session)
{
	const struct node_notices *all = n->notices;
	const struct vector *notices = nullptr;
	auto_wr body = {};

	for (uint32_t k = 0; k < all->count; k++) {
		const struct vector *more =
			vector_with(notices, all->at[k].until.inc, all->at[k].until.seq);

		vector_unref(notices);
		if (!more)
			return fail(ERR_NOMEM);
		notices = more;
	}
	thinning_wire_encode(&body,
			     &(struct thinning_wire){.kind = THINNING_NOTICES, .vector = notices});
	vector_unref(notices);
	return node_notices_send(n, session, &body);
}

/* A joiner tells its features before it is a member, so they are also noted with its vector. */
static void note_features(struct node *n, const struct peer *p)
{
	if (!p || !p->features || roster_role(n->roster, &p->device) == ROLE_NONE)
		return;
	const bool obeys = p->features & FEATURE_THINNING;

	if (obeys != node_notices_are_obeyed_by(n, &p->device))
		node_heard_set_row(n, &p->device, CONTACT_OBEYS_NOTICES, obeys);
}

/* This runs before the hook that sends bundles (I1).  It does not wait for a peer's features,
 * because bundles do not either. */
static enum err end_step(struct node *n, const struct event *ev)
{
	const struct node_notices *all = n->notices;
	enum err e = ERR_OK;

	if (ev->kind == EV_FEATURES || ev->kind == EV_VECTOR)
		note_features(n, spread_find(n->spread, ev->peer));
	if (ev->kind == EV_ACK || ev->kind == EV_ROSTER || ev->kind == EV_TICK)
		e = drop_those_that_are_over(n);
	for (uint32_t k = 0; !e && all->count && k < spread_count(n->spread); k++) {
		struct peer *p = spread_at(n->spread, k);

		if (!spread_takes_states(p) || p->notices_told == all->serial)
			continue;
		e = tell(n, p->session);
		if (!e)
			p->notices_told = all->serial;
	}
	return e;
}

/* ---- queries ---- */

bool node_notices_is_behind(const struct node *n)
{
	for (uint32_t k = 0; k < n->notices->count; k++)
		if (is_pending(n, n->notices->at[k].until) &&
		    applied(n, n->notices->at[k].until.inc) > n->notices->at[k].since)
			return true;
	return false;
}

bool node_notices_cover(struct node *n, struct dot record)
{
	const struct node_notices *all = n->notices;
	struct where in;

	if (!all->count || !log_dots_find(n->log, record, &in))
		return false;
	const uint32_t k = find(all, in.inc);

	return k < all->count && is_pending(n, all->at[k].until) && in.seq > all->at[k].since;
}

bool node_notices_are_obeyed_by(struct node *n, const struct device_id *member)
{
	return node_heard_get_row(n, member, CONTACT_OBEYS_NOTICES) != 0;
}

const struct part node_notices_part = {PART_STATE(notices), .start = start, .end_step = end_step};
