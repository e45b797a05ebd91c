// SPDX-License-Identifier: MIT
/*
 * vouching.c - read blocks for receipts, and check the reason of every drop against the disks
 *
 * For each block and asker, the simulator notes on which disks it has itself found the block.  A
 * drop uses up those notes.  needed.c checks the drops of blocks that a replica calls dead.
 */
#include "vouching.h"
#include "blocks.h"
#include "replica/node_impl.h"
#include "replica/parts/keeping/node_vouch.h"
#include "simnode.h"

static bool is_on_disk(const struct simnode *n, const struct hash *name, uint64_t addr)
{
	const struct simpiece *piece = simdisk_piece(&n->disk, addr);

	if (!piece || piece->state == SIMPIECE_ERASED)
		return false;
	return memcmp(&piece->name, name, sizeof(*name)) == 0;
}

static void note_found(struct simnode *holder, const struct device_id *asker,
		       const struct hash *name)
{
	struct world *w = holder->w;
	struct block *block = blocks_find(w, name);

	if (!block)
		return;
	/* From now on, needed.c holds a keeping helper to this block. */
	if (keepers_is_helper(holder->node->keepers, &holder->config.device.pub))
		block->promised = true;
	if (!block->found_for)
		block->found_for = calloc(w->count, sizeof(*block->found_for));
	assert(block->found_for);
	for (uint32_t k = 0; k < w->count; k++)
		if (k != holder->no && device_equal(&w->nodes[k].config.device.pub, asker))
			block->found_for[k] |= UINT64_C(1) << holder->no;
}

void vouching_read(struct simnode *n)
{
	static struct vouch_reading reading;

	while (n->node && !n->dying && node_vouch_next(n->node, &reading)) {
		reading.store_works = true;
		for (uint32_t k = 0; k < reading.count; k++) {
			struct vouch_block *block = &reading.blocks[k];

			block->is_intact = is_on_disk(n, &block->name, block->addr) &&
					   !simnode_is_rotten(n, &block->name);
			if (block->is_intact)
				note_found(n, &reading.head.asker, &block->name);
		}
		if (simnode_step(n, &(struct event){.kind = EV_BLOCKS_READ, .reading = &reading}))
			return;
	}
}

void vouching_offered(struct simnode *n, const struct event *offer)
{
	const struct peer *from = spread_find(n->node->spread, offer->peer);

	if (!from || offer->names.number <= WIRE_OFFER_PAGE)
		return;
	for (size_t k = 0; k < offer->names.count; k++) {
		struct hash name;
		uint64_t addr;
		uint32_t len;
		uint8_t kind;

		memcpy(name.b, offer->names.at + k * HASH_LEN, HASH_LEN);
		if (!mapping_piece(n->node->kv, &name, &addr, &kind, &len) &&
		    is_on_disk(n, &name, addr))
			note_found(n, &from->device, &name);
	}
}

void vouching_check_drop(struct simnode *n, const struct action *a)
{
	struct block *block = blocks_find(n->w, &a->stored.name);
	const enum free_reason reason = a->stored.reason;

	if (reason == FREE_FORCED && !n->has_forced)
		world_fail(n->w, "node %u: drops a block by force, which nobody gave", n->no);
	if (reason != FREE_RECEIPT || !block)
		return;
	if (!block->found_for || !block->found_for[n->no]) {
		world_fail(n->w, "node %u: drops block %02x%02x, which no other disk has shown",
			   n->no, block->name.b[0], block->name.b[1]);
		return;
	}
	block->found_for[n->no] = 0;
}
