// SPDX-License-Identifier: MIT
/* dht_mailbox.c - see dht_mailbox.h */
#include "dht/dht_mailbox.h"
#include "base/duration.h"

#define FAILURES_MAX 2 /* a holder with this many is dead */
#define TOKEN_MS (4 * MINUTE_MS) /* nodes accept a token for at least five minutes */
#define TRIES_MAX 5
#define RETRY_MS 1500
#define CONFLICTS_MAX 3

#define UPKEEP_MS (30 * MINUTE_MS) /* nodes keep an item for about two hours */
#define STALE_MS (15 * MINUTE_MS)
#define URGENT_MS MINUTE_MS
#define LOOKUP_BACKOFF_MS 1000
#define LOOKUP_DOUBLINGS 10
#define REPEAT_MS 10000 /* between two look-ups while somebody waits */
#define REPEATS_MAX 3

static bool is_polled_fast(const struct dht_mailbox *mailbox)
{
	return mailbox->interval_ms > 0 && mailbox->interval_ms < DHT_IDLE_POLL_MS;
}

bool dht_mailbox_is_active(const struct dht_mailbox *mailbox)
{
	return mailbox->kind == MAILBOX_WRITTEN ? mailbox->item.len > 0 : mailbox->interval_ms > 0;
}

static bool is_alive(const struct holder *holder)
{
	return holder->failures < FAILURES_MAX;
}

static struct holder *find_holder(struct dht_mailbox *mailbox, struct endpoint endpoint)
{
	for (size_t i = 0; i < mailbox->holder_count; i++)
		if (endpoint_equal(mailbox->holders[i].node.endpoint, endpoint))
			return &mailbox->holders[i];
	return NULL;
}

struct dht_mailbox_facts dht_mailbox_facts(const struct dht_mailbox *mailbox)
{
	struct dht_mailbox_facts facts = {0};

	for (size_t i = 0; i < mailbox->holder_count; i++) {
		facts.nodes += is_alive(&mailbox->holders[i]);
		facts.copies += mailbox->holders[i].has_item;
	}
	return facts;
}

void dht_mailbox_hurry(struct dht_mailbox *mailbox)
{
	mailbox->lookups = 0;
	mailbox->next_lookup_ms = 0;
}

/* Make all holders need the value, under a sequence number that is yet to be chosen. */
static void store_again(struct dht_mailbox *mailbox)
{
	mailbox->is_signed = false;
	for (size_t i = 0; i < mailbox->holder_count; i++) {
		mailbox->holders[i].has_item = false;
		mailbox->holders[i].tries = 0;
		mailbox->holders[i].retry_ms = 0;
	}
}

void dht_mailbox_set_interval(struct dht_mailbox *mailbox, uint32_t interval_ms)
{
	const bool was_fast = is_polled_fast(mailbox);

	assert(mailbox->kind == MAILBOX_WATCHED);
	mailbox->interval_ms = interval_ms;
	if (was_fast || !is_polled_fast(mailbox))
		return;
	dht_mailbox_hurry(mailbox);
	for (size_t i = 0; i < mailbox->holder_count; i++)
		mailbox->holders[i].is_poll_due = true;
}

void dht_mailbox_write(struct dht_mailbox *mailbox, struct bytes value, int64_t min_seq)
{
	assert(mailbox->kind == MAILBOX_WRITTEN && value.len <= DHT_VALUE_MAX);
	mailbox->item.len = value.len;
	if (value.len > 0)
		memcpy(mailbox->item.value, value.at, value.len);
	mailbox->next_seq = MAX(mailbox->next_seq, min_seq);
	mailbox->conflicts = 0;
	mailbox->is_renewal = false;
	store_again(mailbox);
	dht_mailbox_hurry(mailbox);
}

void dht_mailbox_retry(struct dht_mailbox *mailbox)
{
	dht_mailbox_hurry(mailbox);
	for (size_t i = 0; i < mailbox->holder_count; i++) {
		struct holder *holder = &mailbox->holders[i];

		*holder = (struct holder){.node = holder->node,
					  .has_item = holder->has_item,
					  .is_poll_due = is_polled_fast(mailbox)};
	}
}

/* ---- look-ups ---- */

static enum lookup_urgency urgency_of(const struct dht_mailbox *mailbox, uint64_t now_ms)
{
	if (mailbox->kind == MAILBOX_WATCHED)
		return is_polled_fast(mailbox) ? LOOKUP_FOR_FAST_POLL : LOOKUP_UPKEEP;
	if (mailbox->is_renewal)
		return LOOKUP_UPKEEP;
	if (mailbox->is_signed && now_ms >= mailbox->signed_ms + URGENT_MS)
		return LOOKUP_UPKEEP;
	return LOOKUP_FOR_WRITE;
}

struct lookup_need dht_mailbox_lookup_need(const struct dht_mailbox *mailbox, uint64_t now_ms)
{
	const enum lookup_urgency urgency = urgency_of(mailbox, now_ms);
	const uint64_t earliest_ms = mailbox->next_lookup_ms;

	if (!dht_mailbox_is_active(mailbox))
		return (struct lookup_need){.due_ms = DHT_NEVER};
	if (dht_mailbox_facts(mailbox).nodes < DHT_MAILBOX_HOLDERS_MIN)
		return (struct lookup_need){earliest_ms, urgency};
	if (urgency != LOOKUP_UPKEEP && now_ms >= mailbox->located_ms + STALE_MS)
		return (struct lookup_need){earliest_ms, urgency};
	/* Somebody still waits, perhaps because the other side has found other nodes. */
	const bool repeats = urgency != LOOKUP_UPKEEP && mailbox->lookups <= REPEATS_MAX;
	const uint64_t due_ms = mailbox->located_ms + (repeats ? REPEAT_MS : UPKEEP_MS);

	return (struct lookup_need){MAX(earliest_ms, due_ms), LOOKUP_UPKEEP};
}

size_t dht_mailbox_located(struct dht_mailbox *mailbox, const struct lookup *lookup,
			   uint64_t now_ms)
{
	const struct candidate *results[LOOKUP_WIDTH];
	struct holder holders[LOOKUP_WIDTH];
	const size_t count = lookup_results(lookup, results);

	if (count >= DHT_MAILBOX_HOLDERS_MIN && now_ms >= mailbox->located_ms + UPKEEP_MS)
		dht_mailbox_hurry(mailbox);
	mailbox->next_lookup_ms =
		now_ms + ((uint64_t)LOOKUP_BACKOFF_MS << MIN(mailbox->lookups, LOOKUP_DOUBLINGS));
	mailbox->lookups++;
	if (count == 0) /* our network is probably down, so the old holders are the best guess */
		return 0;

	for (size_t i = 0; i < count; i++) {
		const struct holder *old = find_holder(mailbox, results[i]->node.endpoint);

		holders[i] = (struct holder){.node = results[i]->node,
					     .token = results[i]->token,
					     .token_expires_ms = now_ms + TOKEN_MS,
					     .has_item = old && old->has_item};
	}
	memcpy(mailbox->holders, holders, count * sizeof(holders[0]));
	mailbox->holder_count = count;
	mailbox->located_ms = now_ms;
	mailbox->polled_ms = now_ms; /* the look-up has asked them all */

	if (mailbox->is_signed && now_ms >= mailbox->signed_ms + STALE_MS) {
		mailbox->is_renewal = true;
		store_again(mailbox);
	}
	return count;
}

/* ---- polling ---- */

static bool send_poll(struct dht_mailbox *mailbox, const struct holder *holder,
		      struct queries *queries, uint64_t now_ms)
{
	const struct krpc_query message = {.method = KRPC_GET,
					   .target = mailbox->target,
					   .item = mailbox->item.len > 0 ? &mailbox->item : NULL};
	const struct query query = {.purpose = FOR_MAILBOX,
				    .owner = mailbox,
				    .socket = DHT_SOCKET_PUNCH,
				    .to = holder->node.endpoint};

	if (!queries_send(queries, query, &message, now_ms))
		return false;
	mailbox->polled_ms = now_ms;
	return true;
}

static bool poll_next_holder(struct dht_mailbox *mailbox, struct queries *queries, uint64_t now_ms)
{
	const bool has_living = dht_mailbox_facts(mailbox).nodes > 0;
	const struct holder *holder;

	assert(mailbox->holder_count > 0);
	do
		holder = &mailbox->holders[mailbox->next_holder++ % mailbox->holder_count];
	while (has_living && !is_alive(holder));
	return send_poll(mailbox, holder, queries, now_ms);
}

static uint64_t run_polls(struct dht_mailbox *mailbox, struct queries *queries, uint64_t now_ms)
{
	for (size_t i = 0; i < mailbox->holder_count; i++) {
		struct holder *holder = &mailbox->holders[i];

		if (holder->is_poll_due)
			holder->is_poll_due = !send_poll(mailbox, holder, queries, now_ms);
	}
	if (now_ms >= mailbox->polled_ms + mailbox->interval_ms &&
	    !poll_next_holder(mailbox, queries, now_ms))
		return DHT_NEVER;
	return mailbox->polled_ms + mailbox->interval_ms;
}

/* ---- writing ---- */

static bool needs_item(const struct holder *holder)
{
	return !holder->has_item && holder->tries < TRIES_MAX && is_alive(holder);
}

/* Send the item, or first ask for a token. */
static void try_store(struct dht_mailbox *mailbox, struct holder *holder, struct queries *queries,
		      uint64_t now_ms)
{
	const bool has_token = holder->token.len > 0 && now_ms < holder->token_expires_ms;
	const struct krpc_query put = {.method = KRPC_PUT,
				       .token = &holder->token,
				       .key = &mailbox->keys.pub,
				       .item = &mailbox->item};
	const struct krpc_query get = {.method = KRPC_GET, .target = mailbox->target};
	const struct query query = {.purpose = FOR_MAILBOX,
				    .owner = mailbox,
				    .socket = DHT_SOCKET_LOOKUP,
				    .to = holder->node.endpoint};

	if (!queries_send(queries, query, has_token ? &put : &get, now_ms))
		return;
	holder->tries++;
	holder->retry_ms = now_ms + RETRY_MS;
}

static uint64_t store(struct dht_mailbox *mailbox, struct queries *queries, uint64_t now_ms)
{
	uint64_t deadline = DHT_NEVER;

	if (!mailbox->is_signed) {
		mailbox->item.seq = mailbox->next_seq++; /* I2 */
		bep44_sign(&mailbox->item, &mailbox->keys);
		mailbox->is_signed = true;
		mailbox->signed_ms = now_ms;
	}
	for (size_t i = 0; i < mailbox->holder_count; i++) {
		struct holder *holder = &mailbox->holders[i];

		if (needs_item(holder) && now_ms >= holder->retry_ms)
			try_store(mailbox, holder, queries, now_ms);
		if (needs_item(holder) && now_ms < holder->retry_ms)
			deadline = MIN(deadline, holder->retry_ms);
	}
	return deadline;
}

uint64_t dht_mailbox_run(struct dht_mailbox *mailbox, struct queries *queries, uint64_t now_ms)
{
	if (!dht_mailbox_is_active(mailbox) || mailbox->holder_count == 0)
		return DHT_NEVER;
	if (mailbox->kind == MAILBOX_WRITTEN)
		return store(mailbox, queries, now_ms);
	return run_polls(mailbox, queries, now_ms);
}

/* ---- replies ---- */

static bool is_current_item(const struct dht_mailbox *mailbox, const struct bep44_item *item)
{
	return mailbox->is_signed && item->seq == mailbox->item.seq &&
	       bytes_equal(bep44_value(item), bep44_value(&mailbox->item));
}

static void take_write_reply(struct dht_mailbox *mailbox, struct holder *holder,
			     const struct query *query, const struct krpc_reply *reply,
			     uint64_t now_ms)
{
	if (query->method == KRPC_GET) {
		holder->token = reply->token;
		holder->token_expires_ms = now_ms + TOKEN_MS;
		holder->has_item |= is_current_item(mailbox, &reply->item);
	} else if (!mailbox->is_signed || query->seq != mailbox->item.seq) {
		return; /* it answers an earlier write */
	} else if (reply->is_error) {
		/* Our address has changed, or the node has a newer item.  A "get" settles both. */
		holder->token.len = 0;
	} else {
		holder->has_item = true;
	}
	holder->retry_ms = 0;
	if (!holder->has_item && holder->tries >= TRIES_MAX)
		holder->failures = FAILURES_MAX;
}

void dht_mailbox_reply(struct dht_mailbox *mailbox, const struct query *query,
		       const struct krpc_reply *reply, uint64_t now_ms)
{
	struct holder *holder = find_holder(mailbox, query->to);

	if (!holder)
		return;
	if (!reply || (reply->is_error && query->method == KRPC_GET)) {
		holder->failures = MIN(holder->failures + 1, FAILURES_MAX);
		return;
	}
	holder->failures = 0;
	if (mailbox->kind == MAILBOX_WRITTEN)
		take_write_reply(mailbox, holder, query, reply, now_ms);
}

static bool take_watched_item(struct dht_mailbox *mailbox, const struct bep44_item *item)
{
	if (mailbox->item.len > 0 && item->seq <= mailbox->item.seq) /* I1 */
		return false;
	if (!bep44_is_signed_by(item, &mailbox->keys.pub))
		return false;
	const bool differs = !bytes_equal(bep44_value(item), bep44_value(&mailbox->item));

	mailbox->item = *item;
	return differs;
}

/* Make our item outrank one from an earlier run, or from another writer with the same key. */
static void outrank(struct dht_mailbox *mailbox, const struct bep44_item *item)
{
	const int64_t own_seq = mailbox->is_signed ? mailbox->item.seq : mailbox->next_seq;

	if (item->seq < own_seq || is_current_item(mailbox, item))
		return;
	if (!bep44_is_signed_by(item, &mailbox->keys.pub))
		return;
	mailbox->next_seq = MAX(mailbox->next_seq, item->seq + 1);
	if (mailbox->is_signed && mailbox->conflicts < CONFLICTS_MAX) { /* I3 */
		mailbox->conflicts++;
		store_again(mailbox);
	}
}

bool dht_mailbox_take_item(struct dht_mailbox *mailbox, const struct bep44_item *item)
{
	if (item->len == 0)
		return false;
	if (mailbox->kind == MAILBOX_WATCHED)
		return take_watched_item(mailbox, item);
	outrank(mailbox, item);
	return false;
}
