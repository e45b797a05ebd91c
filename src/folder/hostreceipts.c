// SPDX-License-Identifier: MIT
/* hostreceipts.c - read blocks for the receipts of this device, and wait for those of others */
#include "folder/hostreceipts.h"
#include "base/multihash.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/parts/keeping/node_vouch.h"
#include <stdlib.h>

/* Reads that bypass the page cache get no read-ahead, so neighbouring blocks are read together. */
#define RUN_BYTES (2u << 20)
#define RUN_GAP_BYTES (64u << 10)
static_assert(ENTRY_STORED_MAX <= RUN_BYTES, "a run has at least one block");

static uint32_t pack_of(const struct vouch_block *block)
{
	return (uint32_t)(block->addr >> 32);
}

static uint64_t end_of(const struct vouch_block *block)
{
	return block->addr + block->len;
}

/* Return how many of the first blocks can be read with one call. */
static uint32_t run_length(const struct vouch_block *blocks, uint32_t count)
{
	uint32_t length = 1;

	for (; length < count && length < MULTIHASH_MAX; length++) {
		const struct vouch_block *next = &blocks[length];
		const uint64_t end = end_of(&blocks[length - 1]);

		if (pack_of(next) != pack_of(blocks))
			break;
		if (next->addr < end || next->addr - end > RUN_GAP_BYTES)
			break;
		if (end_of(next) - blocks->addr > RUN_BYTES)
			break;
	}
	return length;
}

/* Set is_intact for a run of blocks.  Returns ERR_DAMAGED if the disk cannot read all of it. */
static enum err read_run(struct packs *packs, struct vouch_block *blocks, uint32_t count,
			 uint8_t *buffer)
{
	assert(count > 0 && count <= MULTIHASH_MAX);
	const uint64_t bytes = end_of(&blocks[count - 1]) - blocks->addr;
	struct bytes stored[MULTIHASH_MAX] = {0};
	struct hash names[MULTIHASH_MAX];

	if (bytes > RUN_BYTES) /* the index is wrong */
		return fail(ERR_DAMAGED);
	const enum err e = packs_read_disk(packs, blocks->addr, buffer, (size_t)bytes);

	if (e)
		return e;
	for (uint32_t k = 0; k < count; k++)
		stored[k] = (struct bytes){buffer + (blocks[k].addr - blocks->addr), blocks[k].len};
	multihash_blake(NULL, stored, count, names);
	for (uint32_t k = 0; k < count; k++)
		blocks[k].is_intact = memcmp(&names[k], &blocks[k].name, sizeof(names[k])) == 0;
	return ERR_OK;
}

/* Read a block of a failed run again, because one bad sector fails the whole run. */
static void verify_alone(struct host *h, struct vouch_block *block, uint8_t *buffer)
{
	struct event ev = {.kind = EV_DAMAGED, .piece = {.name = block->name, .addr = block->addr}};
	const enum err e = read_run(files_packs(h->files), block, 1, buffer);

	if (block->is_intact)
		return;
	if (e == ERR_OK || e == ERR_DAMAGED) /* Other errors say nothing about the block. */
		(void)!host_step(h, &ev);
}

static void verify_run(struct host *h, struct vouch_block *blocks, uint32_t count, uint8_t *buffer)
{
	struct packs *packs = files_packs(h->files);

	/* Blocks in the bucket are not read: store_works includes its check. */
	if (offload_is_remote(packs_offload(packs), pack_of(blocks))) {
		for (uint32_t k = 0; k < count; k++)
			blocks[k].is_intact = true;
		return;
	}
	(void)!read_run(packs, blocks, count, buffer);
	for (uint32_t k = 0; k < count; k++)
		if (!blocks[k].is_intact)
			verify_alone(h, &blocks[k], buffer);
}

void hostreceipts_report_progress(struct host *h)
{
	(void)!host_step(h, &(struct event){.kind = EV_BLOCKS_READ, .reading = NULL});
}

static enum err answer(struct host *h, bool store_works, struct vouch_reading *reading,
		       uint8_t *buffer)
{
	host_lock(h);
	const bool is_asked = node_vouch_next(h->node, reading);

	host_unlock(h);
	if (!is_asked)
		return ERR_OK;
	uint64_t reported_usec = 0;

	reading->store_works = store_works;
	for (uint32_t done = 0; store_works && done < reading->count;) {
		const uint32_t length = run_length(reading->blocks + done, reading->count - done);

		verify_run(h, reading->blocks + done, length, buffer);
		done += length;
		if (clock_usec() - reported_usec < SECOND_USEC)
			continue;
		reported_usec = clock_usec();
		hostreceipts_report_progress(h);
	}
	return host_step(h, &(struct event){.kind = EV_BLOCKS_READ, .reading = reading});
}

enum err hostreceipts_answer(struct host *h, bool store_works)
{
	struct vouch_reading *reading = malloc(sizeof(*reading));
	uint8_t *buffer = malloc(RUN_BYTES);
	const enum err e =
		reading && buffer ? answer(h, store_works, reading, buffer) : fail(ERR_NOMEM);

	free(reading);
	free(buffer);
	return e;
}

/* Call it under the lock. */
static enum err await_batch(struct host *h, struct receipts_batch *batch)
{
	receipts_start(batch);
	jobs_update_timer(h->jobs);
	while (receipts_is_waiting(batch)) {
		const struct timespec until = clock_in_ms(HOST_OFFER_MS);

		if (h->dead || h->stopping)
			return fail(ERR_IO);
		(void)host_await_unlock(h, &until);
	}
	return ERR_OK;
}

enum err hostreceipts_ask(struct host *h, const struct receipts_terms *terms, struct wr *names)
{
	host_lock(h);
	struct receipts_batch *batch = node_receipts_begin(h->node, terms, wr_view(names));
	const enum err e = batch ? await_batch(h, batch) : fail(ERR_NOMEM);

	if (batch && !e) {
		wr_reset(names);
		for (uint32_t k = 0; k < batch->count; k++)
			if (!receipts_suffice(batch, k))
				wr_raw(names, batch->blocks[k].name.b, HASH_LEN);
	}
	receipts_end(batch);
	host_unlock(h);
	return e;
}
