// SPDX-License-Identifier: MIT
/* queries.c - see queries.h */
#include "dht/queries.h"
#include "base/ratelimit.h"

#define RETRY_MS 100

/* Return the limit of an address.  Return NULL if all entries are needed for other addresses. */
static struct node_limit *find_node_limit(struct queries *queries, uint32_t ip, uint64_t now_ms)
{
	struct node_limit *unused = NULL;

	for (size_t i = 0; i < QUERIES_NODES_TRACKED; i++) {
		struct node_limit *limit = &queries->node_limits[i];

		if (limit->ip == ip)
			return limit;
		if (limit->full_ms <= now_ms)
			unused = limit;
	}
	if (unused)
		unused->ip = ip;
	return unused;
}

/* Count one query against all limits, or against none. */
static bool take_limits(struct queries *queries, uint32_t ip, uint64_t now_ms)
{
	uint64_t total = queries->total_full_ms;

	if (queries->count == QUERIES_MAX)
		return false;
	if (!ratelimit_take(&total, QUERIES_TOTAL_BURST, QUERIES_TOTAL_INTERVAL_MS, now_ms))
		return false;
	struct node_limit *node = find_node_limit(queries, ip, now_ms);

	if (!node)
		return false;
	if (!ratelimit_take(&node->full_ms, QUERIES_NODE_BURST, QUERIES_NODE_INTERVAL_MS, now_ms))
		return false;
	queries->total_full_ms = total;
	return true;
}

void queries_restart(struct queries *queries)
{
	rng_bytes(queries->rng, queries->own_id.b, sizeof(queries->own_id.b));
	queries->count = 0;
	queries->unanswered = 0;
}

bool queries_send(struct queries *queries, struct query query, const struct krpc_query *message,
		  uint64_t now_ms)
{
	uint8_t buffer[DHT_DATAGRAM_MAX];

	/* libtorrent adds a writer to its routing table.  Strangers would then query the punching
	 * socket, and some routers give its port to such a query. */
	assert(message->method != KRPC_PUT || query.socket == DHT_SOCKET_LOOKUP);
	assert(query.purpose == FOR_BOOTSTRAP || endpoint_may_be_node(query.to));

	if (!take_limits(queries, query.to.ip, now_ms)) {
		queries->retry_ms = now_ms + RETRY_MS;
		return false;
	}
	query.method = message->method;
	query.seq = message->method == KRPC_PUT ? message->item->seq : 0;
	query.transaction = (uint32_t)rng_u64(queries->rng);
	query.number = ++queries->sent;
	query.expires_ms = now_ms + QUERIES_TIMEOUT_MS;
	queries->at[queries->count++] = query;

	const struct bytes datagram =
		krpc_encode(message, &queries->own_id, query.transaction, buffer);

	queries->send(queries->arg, query.socket, query.to, datagram);
	return true;
}

static struct query take_out(struct queries *queries, size_t index)
{
	const struct query query = queries->at[index];

	queries->at[index] = queries->at[--queries->count];
	return query;
}

bool queries_match(struct queries *queries, struct query *key)
{
	for (size_t i = 0; i < queries->count; i++) {
		const struct query *query = &queries->at[i];

		if (query->transaction != key->transaction || query->socket != key->socket ||
		    !endpoint_equal(query->to, key->to))
			continue;
		*key = take_out(queries, i);
		queries->replies++;
		queries->sent_at_last_reply = queries->sent;
		queries->unanswered = 0;
		return true;
	}
	return false;
}

bool queries_expire(struct queries *queries, struct query *ret, uint64_t now_ms)
{
	for (size_t i = 0; i < queries->count; i++) {
		if (queries->at[i].expires_ms > now_ms)
			continue;
		*ret = take_out(queries, i);
		if (ret->number > queries->sent_at_last_reply)
			queries->unanswered++;
		return true;
	}
	return false;
}

void queries_disown(struct queries *queries, const void *owner)
{
	for (size_t i = 0; i < queries->count; i++)
		if (queries->at[i].owner == owner)
			queries->at[i].owner = NULL;
}

uint64_t queries_deadline(const struct queries *queries, uint64_t now_ms)
{
	uint64_t deadline = queries->retry_ms > now_ms ? queries->retry_ms : DHT_NEVER;

	for (size_t i = 0; i < queries->count; i++)
		deadline = MIN(deadline, queries->at[i].expires_ms);
	return deadline;
}
