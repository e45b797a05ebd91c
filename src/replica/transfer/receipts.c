// SPDX-License-Identifier: MIT
/*
 * receipts.c - batches of blocks, and how many other devices have verified their copy of each
 *
 * Two devices never drop a block on each other's receipts.  A device gives no receipt for a block
 * in a batch with gives_up, and it opens that batch before it asks.  A device that gave a receipt
 * therefore asks later than the device that got it, so receipts cannot form a cycle.
 */
#include "replica/transfer/receipts.h"
#include "base/duration.h"
#include <stdlib.h>

#define SLOW_USEC (600 * SECOND_USEC) /* for one request, however often progress is reported */

struct receipts_batch *receipts_begin(struct receipts *all, const struct receipts_terms *terms)
{
	assert(terms->needed > 0);
	assert(!terms->gives_up || !terms->counts_self);
	struct receipts_batch *batch = calloc(1, sizeof(*batch));

	if (!batch)
		return NULL;
	batch->terms = *terms;
	batch->next = all->first;
	batch->link = &all->first;
	if (batch->next)
		batch->next->link = &batch->next;
	all->first = batch;
	return batch;
}

void receipts_end(struct receipts_batch *batch)
{
	if (!batch)
		return;
	assert(*batch->link == batch);
	*batch->link = batch->next;
	if (batch->next)
		batch->next->link = batch->link;
	free(batch);
}

bool receipts_is_full(const struct receipts_batch *batch)
{
	return batch->count == RECEIPTS_BLOCKS_MAX;
}

void receipts_add(struct receipts_batch *batch, const struct hash *name, uint64_t promisers)
{
	assert(batch->phase == RECEIPTS_FILLING);
	assert(!receipts_is_full(batch));
	batch->blocks[batch->count++] =
		(struct receipts_block){.name = *name, .promisers = promisers};
}

void receipts_exclude(struct receipts_batch *batch, uint64_t keepers)
{
	assert(batch->phase == RECEIPTS_FILLING);
	assert(batch->count > 0);
	batch->blocks[batch->count - 1].excluded = keepers;
}

void receipts_start(struct receipts_batch *batch)
{
	for (uint32_t k = 0; k < batch->count; k++) {
		batch->blocks[k].count = 0;
		batch->blocks[k].has_own = false;
	}
	batch->had_silence = false;
	batch->keeper_is_fetching = false;
	batch->holder_has_unpublished = false;
	batch->candidates = 0;
	batch->sessions = 0;
	batch->phase = RECEIPTS_CHOOSING;
}

bool receipts_is_waiting(const struct receipts_batch *batch)
{
	return batch && batch->phase != RECEIPTS_FILLING && batch->phase != RECEIPTS_DONE;
}

bool receipts_suffice(const struct receipts_batch *batch, uint32_t position)
{
	assert(position < batch->count);
	return batch->phase == RECEIPTS_DONE &&
	       batch->blocks[position].count >= batch->terms.needed;
}

bool receipts_is_giving_up(const struct receipts *all, const struct hash *name)
{
	for (const struct receipts_batch *batch = all->first; batch; batch = batch->next)
		for (uint32_t k = 0; batch->terms.gives_up && k < batch->count; k++)
			if (memcmp(&batch->blocks[k].name, name, sizeof(*name)) == 0)
				return true;
	return false;
}

bool receipts_delay_drops(const struct receipts *all)
{
	for (const struct receipts_batch *batch = all->first; batch; batch = batch->next)
		if (batch->terms.gives_up && receipts_is_waiting(batch))
			return true;
	return false;
}

struct receipts_batch *receipts_find(const struct receipts *all, enum receipts_phase phase,
				     uint64_t number)
{
	for (struct receipts_batch *batch = all->first; batch; batch = batch->next)
		if (batch->phase == phase && batch->request.number == number)
			return batch;
	return NULL;
}

static uint64_t session_bit(uint64_t session)
{
	return UINT64_C(1) << session % 64;
}

void receipts_credit(struct receipts_batch *batch, const struct receipt *answer)
{
	const bool is_own = batch->request.session == 0;
	const bool must_keep = batch->terms.from == RECEIPTS_FROM_KEEPERS && !is_own;

	assert(receipts_is_waiting(batch));
	batch->phase = RECEIPTS_CHOOSING;
	/* The holder may have stopped keeping, and the roster here does not say so yet. */
	if (must_keep && !(answer->flags & RECEIPT_KEEPS))
		return;
	if (batch->terms.needs_room && (answer->flags & RECEIPT_SHORT))
		return;
	if (answer->flags & RECEIPT_UNPUBLISHED)
		batch->holder_has_unpublished = true;
	for (uint32_t k = 0; k < batch->request.count; k++) {
		struct receipts_block *block = &batch->blocks[batch->request.blocks[k]];

		assert(block->count < batch->terms.needed); /* A request is credited only once. */
		if (receipt_is_intact(answer, k)) {
			block->count++;
			block->has_own |= is_own;
			batch->sessions |= session_bit(batch->request.session);
		} else if (answer->flags & RECEIPT_FETCHING) {
			batch->keeper_is_fetching = true;
		}
	}
}

void receipts_take(struct receipts_batch *batch, const struct receipt *answer, uint64_t due_usec)
{
	assert(batch->phase == RECEIPTS_ASKED);
	if (answer->flags & RECEIPT_PENDING)
		batch->request.due_usec = MIN(due_usec, batch->request.began_usec + SLOW_USEC);
	else
		receipts_credit(batch, answer);
}

bool receipts_may_rely_on(const struct receipts_batch *batch, uint64_t session)
{
	return batch->sessions & session_bit(session);
}
