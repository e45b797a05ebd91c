// SPDX-License-Identifier: MIT
/* promise_gate.c - hold back a keeper's promise until its blocks and bundles are in the bucket */
#include "replica/oplog/promise_gate.h"

static const struct ack_promise none = {.through = NULL};

static void advance(struct promise_gate *g)
{
	g->waiting = g->newest;
	g->newest = none;
	g->ticket += g->waiting.through != NULL;
}

bool promise_gate_hold(struct promise_gate *g, const struct ack_promise *p)
{
	if (!g->bucket.is_used)
		return false;
	vector_ref(p->through);
	vector_unref(g->newest.through);
	g->newest = *p;
	if (!g->waiting.through)
		advance(g);
	return true;
}

bool promise_gate_pass(struct promise_gate *g, struct ack_promise *ret)
{
	const struct bucket_policy *b = &g->bucket;

	if (!g->waiting.through || (b->is_used && (b->is_lost || b->ticket < g->ticket)))
		return false;
	*ret = g->waiting;
	advance(g);
	return true;
}

void promise_gate_clear(struct promise_gate *g)
{
	vector_unref(g->waiting.through);
	vector_unref(g->newest.through);
	g->waiting = g->newest = none;
}
