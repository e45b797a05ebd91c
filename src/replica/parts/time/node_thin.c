// SPDX-License-Identifier: MIT
/*
 * node_thin.c - the durable state of history thinning: see node_thin.h
 *
 * A J_THIN entry holds the whole state, or else a mark or a notice (tree/view/thin_marks.h).  The
 * horizon is written only when a version is thinned, and at most once an hour, so an idle folder
 * writes nothing.
 */
#include "replica/parts/time/node_thin.h"
#include "replica/parts/core/core.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/thin_marks.h"

static enum err save_state(struct node *n, const struct thin_state *s)
{
	size_t mark;
	struct wr *w = step_entry(&n->step, J_THIN, &mark);
	const size_t at = w->len;

	thin_encode_state(w, s);
	step_entry_end(&n->step, mark);
	if (w->bad)
		return fail(ERR_NOMEM);
	return thin_put_state(n->view, (struct bytes){w->at + at, w->len - at});
}

/* Exempt all stored versions from thinning, if this is the first start with thinning. */
static enum err node_thin_start(struct node *n)
{
	struct thin_state s;

	n->view->bad = ERR_OK;
	if (n->config.keep_ms <= THIN_HOURLY_AFTER_MS || thin_get_state(n->view, &s))
		return ERR_OK;
	if (n->view->bad)
		return n->view->bad;
	return save_state(n, &(struct thin_state){.first_t = core_timestamp(n)});
}

bool node_thin_expires(struct node *n, const struct history_version *h, int64_t now_ms)
{
	const int64_t horizon_ms = thin_round_down(now_ms, HOUR_MS);
	struct thin_state s;

	if (!thin_is_due(n->view, h, now_ms) || !thin_get_state(n->view, &s))
		return false;
	if (thin_is_thinned(n->view, h))
		return true;
	/* A horizon in the future came from a wrong clock that the user told us to trust. */
	s.horizon_ms =
		MAX(horizon_ms, MIN(s.horizon_ms, thin_round_down(n->step.wall_ms, HOUR_MS)));
	s.horizon_t = MAX(core_timestamp(n), s.horizon_t);
	rows_fail(n->view, save_state(n, &s));
	return !n->view->bad;
}

enum err node_thin_raise_horizon(struct node *n, int64_t horizon_ms)
{
	const int64_t hour_ms = thin_round_down(MIN(horizon_ms, n->step.wall_ms), HOUR_MS);
	struct thin_state s;

	n->view->bad = ERR_OK;
	if (!thin_get_state(n->view, &s) || s.horizon_ms >= hour_ms)
		return n->view->bad;
	s.horizon_ms = hour_ms;
	return save_state(n, &s);
}

enum err node_thin_store(struct node *n, const struct wr *bodies)
{
	struct thin_state s;

	assert(n->may_journal);
	if (bodies->bad)
		return fail(ERR_NOMEM);
	n->view->bad = ERR_OK;
	if (!thin_get_state(n->view, &s))
		s = (struct thin_state){.first_t = core_timestamp(n)};
	enum err e = n->view->bad;

	if (e)
		return e;
	for (struct rd r = rd_of(wr_view(bodies)); !e && rd_left(&r);) {
		const struct bytes body = rd_bytes(&r, THIN_MARKS_BODY_LEN);
		size_t mark;

		wr_bytes(step_entry(&n->step, J_THIN, &mark), body);
		step_entry_end(&n->step, mark);
		e = thin_marks_put(n->view, body);
	}
	const enum err saved = save_state(n, &s); /* The last entry must be a state. */

	return e ? e : saved;
}

static enum err replay(struct node *n, const struct compact_entry *entry)
{
	if (thin_marks_matches(entry->body))
		return thin_marks_put(n->view, entry->body);
	return thin_put_state(n->view, entry->body);
}

static bool needs(struct node *n, const struct compact_entry *entry)
{
	struct thin_state s;
	auto_wr current = {};

	n->view->bad = ERR_OK;
	if (thin_marks_matches(entry->body))
		return thin_marks_is_current(n->view, entry->body);
	if (!thin_get_state(n->view, &s))
		return true;
	thin_encode_state(&current, &s);
	return current.bad || bytes_equal(wr_view(&current), entry->body);
}

const struct part node_thin_part = {
	.entries = {J_THIN},
	.replay = replay,
	.needs = needs,
	.start = node_thin_start,
};
