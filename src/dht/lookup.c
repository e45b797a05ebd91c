// SPDX-License-Identifier: MIT
/* lookup.c - see lookup.h */
#include "dht/lookup.h"

#define PARALLEL 10 /* about half of the nodes that others name are dead */
#define SLOW_MS 700
#define ASKED_PER_RESULT 3 /* of the living nodes, many cannot store items */
#define WANTED ((size_t)LOOKUP_WIDTH * ASKED_PER_RESULT)

static bool is_asked(const struct candidate *candidate)
{
	return candidate->state == CANDIDATE_ASKED || candidate->state == CANDIDATE_ASKED_FOR_NODES;
}

static bool is_awaited(const struct candidate *candidate, uint64_t now_ms)
{
	return is_asked(candidate) && now_ms < candidate->slow_ms;
}

static bool needs_query(const struct candidate *candidate)
{
	return candidate->state == CANDIDATE_NEW || candidate->state == CANDIDATE_NAMED_NOBODY;
}

static struct candidate *find_in_network(struct lookup *lookup, struct endpoint endpoint)
{
	for (size_t i = 0; i < lookup->count; i++)
		if (endpoint_same_network(lookup->at[i].node.endpoint, endpoint))
			return &lookup->at[i];
	return NULL;
}

static void take_out(struct lookup *lookup, struct candidate *candidate)
{
	const size_t index = (size_t)(candidate - lookup->at);

	lookup->count--;
	memmove(candidate, candidate + 1, (lookup->count - index) * sizeof(*candidate));
}

/* Insert a candidate in order.  A full list loses its farthest one. */
static void insert(struct lookup *lookup, const struct candidate *new)
{
	size_t index = lookup->count;

	while (index > 0 &&
	       krpc_is_closer(&new->node.id, &lookup->at[index - 1].node.id, &lookup->target))
		index--;
	if (index == LOOKUP_CANDIDATES_MAX)
		return;
	if (lookup->count < LOOKUP_CANDIDATES_MAX)
		lookup->count++;
	memmove(&lookup->at[index + 1], &lookup->at[index],
		(lookup->count - 1 - index) * sizeof(*new));
	lookup->at[index] = *new;
}

void lookup_start(struct lookup *lookup, const struct dht_id *target)
{
	lookup->target = *target;
	lookup->queries_sent = 0;
	lookup->count = 0;
}

void lookup_add(struct lookup *lookup, const struct krpc_node *node, bool is_trusted)
{
	if (!find_in_network(lookup, node->endpoint))
		insert(lookup, &(struct candidate){.node = *node, .is_trusted = is_trusted});
}

static bool ask(struct lookup *lookup, struct candidate *candidate, struct queries *queries,
		uint64_t now_ms)
{
	const bool is_first = candidate->state == CANDIDATE_NEW;
	const struct krpc_query message = {.method = is_first ? KRPC_GET : KRPC_FIND_NODE,
					   .target = lookup->target};
	const struct query query = {.purpose = FOR_LOOKUP,
				    .owner = lookup,
				    .socket = DHT_SOCKET_LOOKUP,
				    .to = candidate->node.endpoint,
				    .target = lookup->target,
				    .id = candidate->node.id};

	if (!queries_send(queries, query, &message, now_ms))
		return false;
	lookup->queries_sent++;
	candidate->state = is_first ? CANDIDATE_ASKED : CANDIDATE_ASKED_FOR_NODES;
	candidate->slow_ms = now_ms + SLOW_MS;
	return true;
}

bool lookup_run(struct lookup *lookup, struct queries *queries, uint64_t now_ms,
		uint64_t *deadline_ms)
{
	size_t awaited = 0;
	size_t expected = 0; /* results among the candidates passed, times ASKED_PER_RESULT */
	bool is_settled = true;
	bool has_slow = false;

	for (size_t i = 0; i < lookup->count; i++)
		awaited += is_awaited(&lookup->at[i], now_ms);

	for (size_t i = 0; i < lookup->count && expected < WANTED; i++) {
		struct candidate *candidate = &lookup->at[i];
		const bool is_due =
			needs_query(candidate) && lookup->queries_sent < LOOKUP_QUERIES_MAX;

		if (is_due && (awaited < PARALLEL || candidate->is_trusted))
			awaited += ask(lookup, candidate, queries, now_ms);
		if (is_due || is_awaited(candidate, now_ms)) {
			is_settled = false;
			expected += candidate->is_trusted ? ASKED_PER_RESULT : 1;
		} else if (candidate->token.len > 0) {
			expected += ASKED_PER_RESULT;
		} else if (is_asked(candidate)) {
			has_slow = true;
		}
	}
	for (size_t i = 0; i < lookup->count; i++)
		if (is_awaited(&lookup->at[i], now_ms))
			*deadline_ms = MIN(*deadline_ms, lookup->at[i].slow_ms);

	/* On a slow line all nodes are slow, so wait for them while results are missing. */
	return is_settled && (expected == WANTED || !has_slow);
}

void lookup_reply(struct lookup *lookup, const struct query *query, const struct krpc_reply *reply)
{
	struct candidate *candidate = find_in_network(lookup, query->to);

	if (!candidate || !endpoint_equal(candidate->node.endpoint, query->to))
		return; /* closer candidates have displaced it */
	candidate->state = CANDIDATE_DONE;
	if (!reply || reply->is_error)
		return;

	if (query->method == KRPC_GET) {
		struct candidate answered = *candidate;

		/* The node may have another id than a third party said. */
		answered.node.id = reply->id;
		answered.token = reply->token;
		if (reply->node_count == 0)
			answered.state = CANDIDATE_NAMED_NOBODY;
		take_out(lookup, candidate);
		insert(lookup, &answered);
	}
	for (size_t i = 0; i < reply->node_count; i++)
		lookup_add(lookup, &reply->nodes[i], false);
}

size_t lookup_results(const struct lookup *lookup, const struct candidate *ret[LOOKUP_WIDTH])
{
	size_t count = 0;

	for (size_t i = 0; i < lookup->count && count < LOOKUP_WIDTH; i++)
		if (lookup->at[i].token.len > 0)
			ret[count++] = &lookup->at[i];
	return count;
}
