// SPDX-License-Identifier: MIT
/*
 * node_receipts.c - ask other devices for the receipts of the batches in transfer/receipts.h
 *
 * For each batch, one device is asked at a time, and only about the blocks that still lack
 * receipts.  A request passes through at most one member, as blocks do.  The answer is signed, so
 * that member cannot make it up.
 *
 *	CHOOSING --> ASKED ----------------> CHOOSING ... --> DONE
 *
 * I1  each device is asked at most once after receipts_start(), so it counts at most once
 * I2  a receipt ends with its session, and with any change of the members or keepers
 * I3  no block is dropped on the receipt of a device whose removal an admin has just announced
 * I4  a distrusted member is asked only what would be lost with it
 */
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_distrust.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/keeping/node_vouch.h"
#include "replica/transfer/mapping.h"

#define SILENT_USEC (60 * SECOND_USEC) /* a silent member is skipped, or every batch would wait */
#define DEPARTING_USEC (600 * SECOND_USEC) /* from the admin's last roll call to the removal */

static bool is_self(const struct node *n, const struct device_id *device)
{
	return device_equal(device, &n->config.device.pub);
}

static bool has_one_holder(const struct receipts_terms *terms)
{
	return !device_equal(&terms->only, &(struct device_id){{0}});
}

struct receipts_batch *node_receipts_begin(struct node *n, const struct receipts_terms *terms,
					   struct bytes names)
{
	struct receipts_batch *batch = receipts_begin(&n->receipts, terms);

	for (size_t at = 0; batch && at < names.len; at += HASH_LEN) {
		struct hash name;

		memcpy(name.b, names.at + at, HASH_LEN);
		receipts_add(batch, &name, 0);
	}
	return batch;
}

struct absent_search {
	struct kv *kv;
	struct absent_blocks *absent;
};

static enum err note_if_absent(void *arg, const struct missing *block)
{
	const struct absent_search *search = arg;
	const enum err e = mapping_has(search->kv, &block->name);

	if (e != ERR_NOENT)
		return e;
	wr_raw(search->absent->names, block->name.b, HASH_LEN);
	search->absent->stored += block->stored;
	return search->absent->names->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err node_receipts_next_absent(struct node *n, struct bytes manifest,
				   struct absent_blocks *absent)
{
	struct absent_search search = {n->kv, absent};
	/* A look shows one block, and perhaps the node at the top that leads to it. */
	struct mapping_walk walk = {.show = note_if_absent,
				    .arg = &search,
				    .off = absent->off,
				    .looks = RECEIPTS_BLOCKS_MAX / 2};
	struct manifest m;

	if (manifest_decode(manifest, &m))
		return fail(ERR_DAMAGED);
	wr_reset(absent->names);
	const enum err e = mapping_walk(n->kv, &m, &walk);

	if (e)
		return e;
	if (walk.blind || absent->names->len > (size_t)RECEIPTS_BLOCKS_MAX * HASH_LEN)
		return fail(ERR_UNREACHABLE);
	absent->off = walk.off;
	return ERR_OK;
}

/* ---- requests ---- */

static struct bytes list_names(const struct receipts_batch *batch)
{
	return (struct bytes){(const uint8_t *)batch->request_names,
			      (size_t)batch->request.count * HASH_LEN};
}

static void await_receipt(struct node *n, struct receipts_batch *batch)
{
	batch->phase = RECEIPTS_ASKED;
	batch->request.due_usec = n->now + NODE_STORES_ANSWER_USEC;
}

static enum err ask_to_read(struct node *n, struct receipts_batch *batch)
{
	const struct receipts_request *request = &batch->request;
	struct wire_message m = {.type = WIRE_RECEIPT_ASK};

	m.receipt_ask.head =
		(struct receipt_head){n->config.device.pub, request->holder, request->number};
	m.receipt_ask.names = list_names(batch);
	await_receipt(n, batch);
	if (is_self(n, &request->holder))
		return node_vouch_on_ask(n, 0, &m.receipt_ask);
	return step_send(&n->step, request->session, &m);
}

/* ---- whom to ask ---- */

/* Return the entry of a device, or else the oldest one. */
static struct receipts_departure *find_departure(struct node *n, const struct device_id *device)
{
	struct receipts_departure *const all = n->receipts.departures, *oldest = all;

	for (size_t k = 0; k < ARRAY_LEN(n->receipts.departures); k++) {
		if (device_equal(device, &all[k].device))
			return &all[k];
		if (all[k].until_usec < oldest->until_usec)
			oldest = &all[k];
	}
	return oldest;
}

static bool is_departing(struct node *n, const struct device_id *device)
{
	const struct receipts_departure *departure = find_departure(n, device);

	return device_equal(device, &departure->device) && n->now < departure->until_usec;
}

/* Return this device, then the other keepers, then the other members, and then NULL.  I1 */
static const struct device_id *next_candidate(struct node *n, struct receipts_batch *batch)
{
	const uint32_t members = roster_count(n->roster);
	const uint32_t passes = batch->terms.from == RECEIPTS_FROM_MEMBERS ? 2 : 1;

	if (batch->candidates == 0) {
		batch->candidates++;
		if (batch->terms.counts_self)
			return &n->config.device.pub;
	}
	while (batch->candidates <= passes * members) {
		const uint32_t position = batch->candidates++ - 1;
		const bool wants_keeper = position < members;
		const struct roster_member *m =
			roster_at(n->roster, wants_keeper ? position : position - members);
		const bool is_keeper = keepers_contact(n->keepers, &m->device) != NULL;

		if (core_is_other_member(n, m) && is_keeper == wants_keeper)
			return &m->device;
	}
	return NULL;
}

enum standing { ABSENT, SILENT, PRESENT };

static enum standing standing_of(struct node *n, const struct receipts_terms *terms,
				 const struct device_id *holder)
{
	if (is_self(n, holder))
		return PRESENT;
	const struct keepers_contact *keeper = keepers_contact(n->keepers, holder);
	const struct peer *route = node_stores_route(n, holder);

	if (!route || route->store.has_stopped)
		return ABSENT;
	if (node_distrust_has(n, holder)) /* I4 */
		return terms->trusts_all ? PRESENT : ABSENT;
	/* COMPAT(0.11.0): that release does not set RECEIPT_SHORT. */
	if (keeper && terms->needs_room && keeper->store == STORE_FULL)
		return ABSENT;
	if (keeper && keeper->check == CHECK_OVERDUE)
		return SILENT;
	if (keeper)
		return keeper->state == KEEPERS_REACHABLE ? PRESENT : ABSENT;
	/* A helper that is no keeper only passes contents on. */
	if (terms->is_history && roster_role(n->roster, holder) == ROLE_HELPER)
		return ABSENT;
	/* A large folder has too many distant members to ask them all. */
	if (!device_equal(&route->device, holder))
		return has_one_holder(terms) ? PRESENT : ABSENT;
	return route->store.silent_usec > n->now ? SILENT : PRESENT;
}

/* Fill in the request with the blocks for which a holder's receipt would count. */
static void choose_blocks(struct node *n, struct receipts_batch *batch,
			  const struct device_id *holder)
{
	struct receipts_request *request = &batch->request;
	const uint64_t holder_bit = keepers_bit(n->keepers, holder);

	*request = (struct receipts_request){.holder = *holder, .began_usec = n->now};
	for (uint32_t k = 0; k < batch->count; k++) {
		const struct receipts_block *block = &batch->blocks[k];

		if (block->count >= batch->terms.needed)
			continue;
		if (block->promisers && !(block->promisers & holder_bit))
			continue;
		if ((block->excluded & holder_bit) && !is_self(n, holder))
			continue;
		batch->request_names[request->count] = batch->blocks[k].name;
		request->blocks[request->count++] = (uint16_t)k;
	}
}

static enum err ask_next(struct node *n, struct receipts_batch *batch)
{
	const struct device_id *holder = next_candidate(n, batch);

	if (!holder) {
		batch->phase = RECEIPTS_DONE;
		return ERR_OK;
	}
	if (device_equal(holder, &batch->terms.without))
		return ERR_OK;
	if (has_one_holder(&batch->terms) && !device_equal(holder, &batch->terms.only))
		return ERR_OK;
	if (batch->terms.gives_up && is_departing(n, holder)) /* I3 */
		return ERR_OK;
	choose_blocks(n, batch, holder);
	if (!batch->request.count)
		return ERR_OK;
	const enum standing standing = standing_of(n, &batch->terms, holder);

	batch->had_silence |= standing == SILENT;
	if (standing != PRESENT)
		return ERR_OK;
	batch->request.number = rng_u64(&n->rng) | NODE_RECEIPTS_NUMBER_BIT;
	if (is_self(n, holder))
		return ask_to_read(n, batch);
	const struct peer *route = node_stores_route(n, holder);

	batch->request.session = route->session;
	return ask_to_read(n, batch);
}

/* ---- messages ---- */

/* Note the device that an admin's roll call names (roll_call.h). */
static void note_departure(struct node *n, const struct receipt_ask *ask)
{
	struct device_id subject;

	static_assert(sizeof(subject) == HASH_LEN, "a device id takes the place of a block id");
	if (ask->names.len != 2 * (size_t)HASH_LEN)
		return;
	if (memcmp(ask->names.at, &WIRE_STAYS, HASH_LEN) != 0)
		return;
	if (roster_role(n->roster, &ask->head.asker) != ROLE_ADMIN)
		return;
	memcpy(&subject, ask->names.at + HASH_LEN, HASH_LEN);
	const bool is_new = !is_departing(n, &subject);

	*find_departure(n, &subject) =
		(struct receipts_departure){subject, n->now + DEPARTING_USEC};
	for (struct receipts_batch *batch = n->receipts.first; is_new && batch; batch = batch->next)
		if (batch->terms.gives_up && batch->phase != RECEIPTS_FILLING) /* I3 */
			receipts_start(batch);
}

static enum err on_ask(struct node *n, const struct peer *from, const struct wire_message *m)
{
	const struct receipt_head *head = &m->receipt_ask.head;

	if (is_self(n, &head->holder)) {
		note_departure(n, &m->receipt_ask);
		return node_vouch_on_ask(n, from->session, &m->receipt_ask);
	}
	if (!device_equal(&head->asker, &from->device)) /* it has been passed on already */
		return ERR_OK;
	const struct peer *holder = node_stores_session(n, &head->holder);

	return holder ? step_send(&n->step, holder->session, m) : ERR_OK;
}

static enum err pass_receipt_on(struct node *n, const struct peer *from,
				const struct wire_message *m)
{
	const struct peer *asker = node_stores_session(n, &m->receipt.head.asker);

	if (!device_equal(&m->receipt.head.holder, &from->device))
		return ERR_OK;
	if (!asker)
		return ERR_OK;
	return step_send(&n->step, asker->session, m);
}

static enum err on_receipt(struct node *n, struct peer *from, const struct receipt *receipt)
{
	struct receipts_batch *batch =
		receipts_find(&n->receipts, RECEIPTS_ASKED, receipt->head.number);

	from->store.silent_usec = 0;
	if (!batch || batch->request.session != from->session)
		return ERR_OK;
	if (!device_equal(&receipt->head.holder, &batch->request.holder))
		return ERR_OK;
	/* A bad signature counts as silence.  The member in between may not be to blame. */
	if (receipt_verify(receipt, list_names(batch)))
		receipts_take(batch, receipt, n->now + NODE_STORES_ANSWER_USEC);
	return ERR_OK;
}

enum err node_receipts_on_message(struct node *n, struct event *ev)
{
	struct peer *from = spread_find(n->spread, ev->peer);
	const struct wire_message *m = ev->keep_message;

	if (!from || from->joining)
		return fail(ERR_MALFORMED);
	if (roster_role(n->roster, &from->device) == ROLE_NONE)
		return ERR_OK;
	if (m->type == WIRE_RECEIPT_ASK)
		return on_ask(n, from, m);
	if (is_self(n, &m->receipt.head.asker))
		return on_receipt(n, from, &m->receipt);
	return pass_receipt_on(n, from, m);
}

/* ---- hooks ---- */

static bool has_request(const struct receipts_batch *batch)
{
	return receipts_is_waiting(batch) && batch->phase != RECEIPTS_CHOOSING;
}

static void note_silence(struct node *n, struct receipts_batch *batch)
{
	const struct device_id *holder = &batch->request.holder;
	struct peer *peer = spread_find(n->spread, batch->request.session);

	batch->had_silence = true;
	if (!peer)
		return;
	if (keepers_contact(n->keepers, holder))
		node_contact_set_overdue(n, holder);
	else if (device_equal(&peer->device, holder))
		peer->store.silent_usec = n->now + SILENT_USEC;
}

/* End the wait for an answer that is not going to come. */
static void review_request(struct node *n, struct receipts_batch *batch)
{
	const struct receipts_request *request = &batch->request;
	const struct peer *route = spread_find(n->spread, request->session);
	const bool is_relayed = route && !device_equal(&route->device, &request->holder);

	if (request->session && !route) {
		receipts_start(batch); /* another session may lead to the holder */
		return;
	}
	if (is_relayed && node_stores_session(n, &request->holder)) {
		receipts_start(batch); /* the holder may have restarted, and lost the request */
		return;
	}
	if (standing_of(n, &batch->terms, &request->holder) == ABSENT) {
		batch->phase = RECEIPTS_CHOOSING;
		return;
	}
	if (request->due_usec <= n->now) {
		note_silence(n, batch);
		batch->phase = RECEIPTS_CHOOSING;
	}
}

static void restart_all(struct node *n)
{
	for (struct receipts_batch *batch = n->receipts.first; batch; batch = batch->next)
		if (batch->phase != RECEIPTS_FILLING) /* I2 */
			receipts_start(batch);
}

static void note_step(struct node *n, const struct event *ev)
{
	if (ev->kind == EV_DISTRUST) /* I2 */
		restart_all(n);
	for (struct receipts_batch *batch = n->receipts.first; batch; batch = batch->next) {
		if (ev->kind == EV_DOWN && receipts_may_rely_on(batch, ev->peer)) /* I2 */
			receipts_start(batch);
		if (has_request(batch))
			review_request(n, batch);
	}
}

static enum err end_step(struct node *n, const struct event *ev)
{
	(void)ev;
	for (struct receipts_batch *batch = n->receipts.first; batch; batch = batch->next) {
		enum err e = ERR_OK;

		while (!e && batch->phase == RECEIPTS_CHOOSING)
			e = ask_next(n, batch);
		if (e)
			return e;
	}
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	uint64_t due = UINT64_MAX;

	for (const struct receipts_batch *batch = n->receipts.first; batch; batch = batch->next) {
		if (batch->phase == RECEIPTS_CHOOSING)
			return 0;
		if (has_request(batch))
			due = MIN(due, batch->request.due_usec);
	}
	return due;
}

const struct part node_receipts_part = {
	.roster_grew = restart_all,
	.note_step = note_step,
	.end_step = end_step,
	.deadline = deadline,
};
