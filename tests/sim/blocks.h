/* SPDX-License-Identifier: MIT */
/* blocks.h - every block that was ever sealed: which versions use it, and which devices store it */
#ifndef BLOCKS_H
#define BLOCKS_H

#include "world.h"

struct block {
	struct hash name;
	uint8_t kind; /* enum seal_kind */
	uint32_t author; /* the node that sealed it */
	struct blob *message; /* as in struct simpiece */
	struct blob *plain; /* of a manifest node; otherwise NULL */
	/* For needed.c: */
	uint64_t dropped_at; /* w->steps when it was last dropped without another copy */
	uint64_t lost_at; /* the same, but not counting copies that a helper had not promised */
	uint64_t first_lost_usec; /* w->now when that first happened, or 0 */
	uint64_t author_freed_at; /* w->steps when its author first freed it, or 0 */
	uint32_t dropped_by;
	uint32_t excused; /* EXCUSE_BIT() of each reason why no collector could know of a need */
	uint64_t expired_on; /* the nodes where its version had expired when an alert arose */
	uint64_t restored_on; /* the nodes that showed it after they had undone a mass change */
	uint64_t freed_by_keepers; /* the present or former keepers that have freed it */
	bool lost; /* a member has dropped the last copy, and none has published it since */
	bool supplied; /* a member got it from a backup, after no member had had it */
	bool promised; /* the helper has given a promise or a receipt for it, and still has it */
	bool vanished; /* with the helper's store, so members may evict it before they hear of that
			*/
	bool deposited; /* the helper has acknowledged it to "peerfs wait --helper", and has it */
	uint64_t *found_for; /* for vouching.c: by asker, the nodes that had it; may be NULL */
	bool was_yielded; /* for thinning.c: a keeper has dropped it on receipts */
	bool live; /* for aging.c */
};
struct block_list {
	uint32_t count, room;
	struct block **at;
};

void blocks_init(struct world *w);
void blocks_fini(struct world *w);

/* Record a new block.  The function takes its own reference to message. */
void blocks_add(struct simnode *author, const struct entry *entry, struct bytes plain,
		struct blob *message);
struct block *blocks_find(struct world *w, const struct hash *name); /* NULL: a liar's */
const struct block_list *blocks_all(struct world *w);
/* List the chunks and manifest nodes of a version.  The list lives as long as the world. */
const struct block_list *blocks_of(struct world *w, struct bytes manifest);

/* Return true if a block is on the disk of a device that asker takes for a member.  Liars do
 * not count, a helper only after a promise, and no copy that a power failure would destroy. */
bool blocks_has_copy(struct simnode *asker, const struct block *block);

bool blocks_is_durable_on(const struct simnode *n, const struct block *block);

/* With --verbose, print which devices store the blocks of a version. */
void blocks_say_holders(struct world *w, struct bytes manifest);

/* Give a node a block that no member has any more, as if it came from a backup. */
void blocks_supply(struct simnode *n, const struct block *block);

#endif
