/* SPDX-License-Identifier: MIT */
/*
 * receipts.h - batches of blocks, and how many other devices have verified their copy of each
 *
 * A receipt says that another device has read a block from its disk after the batch began, and
 * has found it intact.  Silence is no receipt.  The owner of a batch begins it, adds blocks, starts
 * it, and reads the counts once it is done.  parts/keeping/node_receipts.c does the asking.
 */
#ifndef PEERFS_RECEIPTS_H
#define PEERFS_RECEIPTS_H

#include "codec/wire.h"

#define RECEIPTS_BLOCKS_MAX RECEIPT_NAMES_MAX /* in one batch */

enum receipts_from { RECEIPTS_FROM_KEEPERS, RECEIPTS_FROM_MEMBERS };

struct receipts_terms {
	enum receipts_from from; /* keepers are asked first in any case */
	uint32_t needed; /* for each block; at least 1 */
	bool gives_up; /* this device means to drop the blocks, so it gives no receipts for them */
	bool is_history; /* the blocks belong only to earlier versions */
	bool needs_room; /* a holder that is short of space does not count */
	bool counts_self; /* this device reads its own copy first */
	bool trusts_all; /* nothing relies on the answer, so a distrusted member is asked too */
	struct device_id without; /* a device that is not asked, or zeros */
	struct device_id only; /* the only device that is asked, or zeros */
};

struct receipts_block {
	struct hash name;
	uint64_t
		promisers; /* keepers_promisers() of its file: only those count; 0: no such limit */
	uint64_t excluded; /* a set of keepers_bit(): these keepers are not asked */
	uint32_t count; /* of receipts */
	bool has_own; /* one of them is from this device */
};

enum receipts_phase {
	RECEIPTS_FILLING,
	RECEIPTS_CHOOSING, /* the next device is to be asked */
	RECEIPTS_ASKED, /* for WIRE_RECEIPT */
	RECEIPTS_DONE
};

struct receipts_request { /* to one device */
	struct device_id holder;
	uint64_t session; /* with the holder, or with a member in between */
	uint64_t number, began_usec, due_usec;
	uint32_t count;
	uint16_t blocks[RECEIPTS_BLOCKS_MAX]; /* positions in the batch */
};

struct receipts_batch { /* the owner only reads it */
	struct receipts_terms terms;
	uint32_t count;
	struct receipts_block blocks[RECEIPTS_BLOCKS_MAX];
	bool had_silence; /* a device was asked, and did not answer in time */
	bool keeper_is_fetching; /* a keeper lacked a block, and may be about to get it */
	bool holder_has_unpublished; /* a device that answered has writes in no bundle yet */
	/* The progress of asking: */
	enum receipts_phase phase;
	uint32_t candidates; /* the number of devices considered so far */
	uint64_t sessions; /* a bit for each session that has answered, modulo 64 */
	struct hash request_names[RECEIPTS_BLOCKS_MAX]; /* as they are sent and signed */
	struct receipts_request request;
	struct receipts_batch *next, **link; /* *link points to this batch */
};

struct receipts_departure { /* an admin is checking whether it can remove a device */
	struct device_id device;
	uint64_t until_usec; /* until then, no block is dropped on the device's receipts */
};

struct receipts { /* a zeroed struct is valid */
	struct receipts_batch *first;
	struct receipts_departure departures[8]; /* a further one replaces the oldest */
};

/* Return an empty batch, or NULL without memory.  End it before the replica is freed. */
struct receipts_batch *receipts_begin(struct receipts *all, const struct receipts_terms *terms);
void receipts_end(struct receipts_batch *batch); /* accepts NULL */

/* Add a block to a batch that is neither started nor full.  The name WIRE_STAYS gets a receipt
 * from every device that is not leaving and whose store works. */
void receipts_add(struct receipts_batch *batch, const struct hash *name, uint64_t promisers);
/* Ask none of a set of other keepers about the block that was added last. */
void receipts_exclude(struct receipts_batch *batch, uint64_t keepers);
bool receipts_is_full(const struct receipts_batch *batch);

/* Start to ask at the end of this step, or in the next one.  Earlier receipts are forgotten. */
void receipts_start(struct receipts_batch *batch);

/* Return true while a started batch is not done.  That ends by itself.  A batch starts again if the
 * members change or a session that has answered ends, so test this in the step that uses it. */
bool receipts_is_waiting(const struct receipts_batch *batch); /* accepts NULL */

/* Return true if the batch is done, and the block at a position has the needed receipts. */
bool receipts_suffice(const struct receipts_batch *batch, uint32_t position);

/* Return true if this device is collecting receipts in order to drop a block. */
bool receipts_is_giving_up(const struct receipts *all, const struct hash *name);
/* Return true if a batch with gives_up is waiting. */
bool receipts_delay_drops(const struct receipts *all);

/* ---- for the parts that ask and answer ---- */

/* Return the batch in a phase whose request has a number, or NULL. */
struct receipts_batch *receipts_find(const struct receipts *all, enum receipts_phase phase,
				     uint64_t number);
/* Count the answer to a batch's request, and go on to the next device. */
void receipts_credit(struct receipts_batch *batch, const struct receipt *answer);
/* The same, but an answer that only reports progress extends the wait until due_usec. */
void receipts_take(struct receipts_batch *batch, const struct receipt *answer, uint64_t due_usec);
/* Return false if no receipt of a batch came through a session. */
bool receipts_may_rely_on(const struct receipts_batch *batch, uint64_t session);

#endif
