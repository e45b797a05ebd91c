// SPDX-License-Identifier: MIT
/*
 * node_vouch.c - give receipts for the blocks of this device
 *
 * Requests wait in one queue for the disk.  A request for blocks that are not in the index is
 * answered at once, so that it wakes no disk.
 *
 * I1  a receipt names only blocks that were read after the request came, and are still stored
 * I2  it names no block that this device is about to give up
 * I3  it is sent only after the blocks have been flushed
 */
#include "replica/parts/keeping/node_vouch.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_full.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_keep_history.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/transfer/mapping.h"
#include <stdlib.h>

#define SESSION_REQUESTS_MAX 64 /* further ones get no answer; a relay asks for many members */
#define REQUESTS_MAX 1024
#define PENDING_USEC (4 * SECOND_USEC) /* between two reports of progress */
#define READINGS_MAX 3 /* of one request */

struct request {
	struct request *next;
	struct receipt_head head;
	uint64_t session;
	uint64_t reported_usec; /* when it came, or last got RECEIPT_PENDING */
	uint32_t readings, count;
	struct hash names[];
};

struct node_vouch {
	struct request *first;
	uint64_t count;
	bool is_leaving;
};

static bool is_ping(const struct hash *name)
{
	return memcmp(name, &WIRE_STAYS, sizeof(*name)) == 0;
}

/* Return true if this device has asked itself. */
static bool is_own(const struct request *request)
{
	return request->session == 0;
}

static bool is_fetching(struct node *n)
{
	if (mirror_is_helper(&n->mirror))
		return fetch_count(n->fetch) > 0;
	if (n->keep->damaged && node_is_healing(n))
		return true;
	if (n->cache->no_room)
		return false;
	return duty_state(n->keep->duties[DUTY_KEEPS]).busy || node_keep_history_is_busy(n);
}

/* Return true if this device has writes that have not reached the peer of a session. */
static bool has_unpublished(struct node *n, uint64_t session)
{
	const struct log_inc *own = log_find(n->log, log_current(n->log));
	const struct peer *peer = spread_find(n->spread, session);

	if (!node_idle(n) || node_stuck_database(n, &(struct inode_id){0, 0}))
		return true;
	return own && peer && vector_get(peer->theirs, own->inc) < own->seq;
}

static struct receipt empty_receipt(struct node *n, const struct request *request)
{
	struct receipt receipt = {.head = request->head};

	if (n->keep->keeps)
		receipt.flags |= RECEIPT_KEEPS;
	if (n->keep->keeps && is_fetching(n))
		receipt.flags |= RECEIPT_FETCHING;
	if (n->keep->keeps && node_full_is_short(n))
		receipt.flags |= RECEIPT_SHORT;
	if (has_unpublished(n, request->session))
		receipt.flags |= RECEIPT_UNPUBLISHED;
	return receipt;
}

static enum err answer(struct node *n, const struct request *request, const struct receipt *receipt)
{
	const struct bytes names = {(const uint8_t *)request->names,
				    (size_t)request->count * HASH_LEN};
	struct wire_message m = {.type = WIRE_RECEIPT, .receipt = *receipt};

	if (is_own(request)) {
		struct receipts_batch *batch =
			receipts_find(&n->receipts, RECEIPTS_ASKED, request->head.number);

		if (batch)
			receipts_take(batch, receipt, n->now + NODE_STORES_ANSWER_USEC);
		return ERR_OK;
	}
	if (!spread_find(n->spread, request->session))
		return ERR_OK;
	receipt_sign(&m.receipt, names, &n->config.device);
	const enum err e = step_send(&n->step, request->session, &m);

	if (e)
		return e;
	struct action *sent = &n->step.acts->at[n->step.acts->count - 1];

	sent->send.durable = sent->send.promise = request->readings > 0; /* I3 */
	return ERR_OK;
}

static bool needs_disk(struct node *n, const struct request *request)
{
	for (uint32_t k = 0; k < request->count; k++)
		if (is_ping(&request->names[k]) || !mapping_has(n->kv, &request->names[k]))
			return true;
	return false;
}

enum err node_vouch_on_ask(struct node *n, uint64_t session, const struct receipt_ask *ask)
{
	struct request **end = &n->vouch->first;
	uint32_t queued = 0, of_session = 0;

	assert(device_equal(&ask->head.holder, &n->config.device.pub));
	assert(ask->names.len <= (size_t)RECEIPT_NAMES_MAX * HASH_LEN); /* as in a reading */
	for (; *end; end = &(*end)->next, queued++)
		of_session += (*end)->session == session;
	if (queued >= REQUESTS_MAX || of_session >= SESSION_REQUESTS_MAX)
		return ERR_OK;
	struct request *request = calloc(1, sizeof(*request) + ask->names.len);

	if (!request)
		return fail(ERR_NOMEM);
	request->head = ask->head;
	request->session = session;
	request->reported_usec = n->now;
	request->count = (uint32_t)(ask->names.len / HASH_LEN);
	memcpy(request->names, ask->names.at, ask->names.len);
	if (needs_disk(n, request)) {
		*end = request;
		return ERR_OK;
	}
	const struct receipt nothing = empty_receipt(n, request);
	const enum err e = answer(n, request, &nothing);

	free(request);
	return e;
}

bool node_vouch_is_asked(const struct node *n)
{
	return n->vouch->first != NULL;
}

static int by_address(const void *a, const void *b)
{
	return u64_compare(((const struct vouch_block *)a)->addr,
			   ((const struct vouch_block *)b)->addr);
}

bool node_vouch_next(struct node *n, struct vouch_reading *ret)
{
	const struct request *request = n->vouch->first;

	if (!request)
		return false;
	ret->head = request->head;
	ret->store_works = false;
	ret->count = 0;
	for (uint32_t k = 0; k < request->count; k++) {
		struct vouch_block block = {.name = request->names[k], .position = k};
		uint8_t kind;

		if (!mapping_piece(n->kv, &block.name, &block.addr, &kind, &block.len))
			ret->blocks[ret->count++] = block;
	}
	qsort(ret->blocks, ret->count, sizeof(ret->blocks[0]), by_address);
	return true;
}

/* Return true if a read failed at an address that the block has left, as in a rewrite of a pack. */
static bool has_missed_a_move(struct node *n, const struct vouch_reading *reading)
{
	for (uint32_t k = 0; k < reading->count; k++) {
		const struct vouch_block *block = &reading->blocks[k];
		uint64_t addr;
		uint32_t len;
		uint8_t kind;

		if (block->is_intact || mapping_piece(n->kv, &block->name, &addr, &kind, &len))
			continue;
		if (addr != block->addr)
			return true;
	}
	return false;
}

static bool may_vouch_for(struct node *n, const struct vouch_block *block)
{
	if (!block->is_intact) /* I1 */
		return false;
	if (mapping_has_row(n->kv, &block->name) != ERR_OK)
		return false;
	return !receipts_is_giving_up(&n->receipts, &block->name); /* I2 */
}

static struct receipt receipt_of(struct node *n, const struct request *request,
				 const struct vouch_reading *reading)
{
	struct receipt receipt = empty_receipt(n, request);

	if (!reading->store_works)
		return receipt;
	if (n->vouch->is_leaving && !is_own(request)) /* I2 */
		return receipt;
	for (uint32_t k = 0; k < request->count; k++)
		if (is_ping(&request->names[k]))
			receipt_set_intact(&receipt, k);
	for (uint32_t k = 0; k < reading->count; k++) {
		const struct vouch_block *block = &reading->blocks[k];

		assert(block->position < request->count);
		assert(memcmp(&request->names[block->position], &block->name, HASH_LEN) == 0);
		if (!may_vouch_for(n, block))
			continue;
		receipt_set_intact(&receipt, block->position);
		prune_spare(n->mirror.prune, &block->name);
		if (!is_own(request))
			n->vouch->count++;
	}
	return receipt;
}

static void remove_first(struct node_vouch *vouch)
{
	struct request *first = vouch->first;

	vouch->first = first->next;
	free(first);
}

/* Tell the askers that the disk is slow, not silent. */
static enum err report_progress(struct node *n)
{
	for (struct request *request = n->vouch->first; request; request = request->next) {
		const struct receipt pending = {.head = request->head, .flags = RECEIPT_PENDING};

		if (n->now < request->reported_usec + PENDING_USEC)
			continue;
		request->reported_usec = n->now;
		const enum err e = answer(n, request, &pending);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err node_vouch_on_read(struct node *n, struct event *ev)
{
	struct request *request = n->vouch->first;

	if (!ev->reading)
		return report_progress(n);
	assert(request && request->head.number == ev->reading->head.number);
	if (++request->readings < READINGS_MAX && has_missed_a_move(n, ev->reading))
		return ERR_OK;
	const struct receipt receipt = receipt_of(n, request, ev->reading);
	const enum err e = answer(n, request, &receipt);

	remove_first(n->vouch);
	return e ? e : report_progress(n);
}

void node_vouch_set_leaving(struct node *n, bool is_leaving)
{
	n->vouch->is_leaving = is_leaving;
}

bool node_vouch_is_leaving(const struct node *n)
{
	return n->vouch->is_leaving;
}

uint64_t node_vouch_count(const struct node *n)
{
	return n->vouch->count;
}

/* "wait --helper" relies on the answer to a numbered offer. */
static void note_step(struct node *n, const struct event *ev)
{
	if (ev->kind != EV_OFFER || ev->names.is_draft || ev->names.number <= WIRE_OFFER_PAGE)
		return;
	if (ev->names.count != 1 || memcmp(ev->names.at, &WIRE_STAYS, HASH_LEN) != 0)
		n->vouch->count++;
}

static void fini(struct node *n)
{
	while (n->vouch->first)
		remove_first(n->vouch);
}

const struct part node_vouch_part = {PART_STATE(vouch), .fini = fini, .note_step = note_step};
