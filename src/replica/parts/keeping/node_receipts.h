/* SPDX-License-Identifier: MIT */
/* node_receipts.h - ask other devices for the receipts of the batches in transfer/receipts.h */
#ifndef PEERFS_NODE_RECEIPTS_H
#define PEERFS_NODE_RECEIPTS_H

#include "replica/parts/core/part.h"
#include "replica/transfer/receipts.h"

/* This bit is set in the numbers of the part's requests.  The caller must step their EV_LACK. */
#define NODE_RECEIPTS_NUMBER_BIT (UINT64_C(1) << 62)

/* Return a batch of these block ids that is not started yet, or NULL without memory. */
struct receipts_batch *node_receipts_begin(struct node *n, const struct receipts_terms *terms,
					   struct bytes names);

struct absent_blocks { /* a walk over the blocks of a version that are not on this device */
	struct wr *names; /* the ids that the last call has found; they fit into a batch */
	uint64_t off; /* 0 at first, and the version's size at the end */
	uint64_t stored; /* the size of all blocks found so far */
};

/* Continue that walk.  Returns ERR_UNREACHABLE if a manifest node is missing. */
enum err node_receipts_next_absent(struct node *n, struct bytes manifest,
				   struct absent_blocks *absent) MUST_USE;

/* Handle an EV_KEEP_MESSAGE with RECEIPT_ASK or RECEIPT. */
enum err node_receipts_on_message(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_receipts_part;

#endif
