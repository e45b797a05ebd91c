/* SPDX-License-Identifier: MIT */
/*
 * node_vouch.h - give receipts for the blocks of this device
 *
 * The replica cannot read a disk.  While node_vouch_next() returns a list of blocks, the caller
 * checks that the store works, reads those blocks past the page cache, and steps EV_BLOCKS_READ.
 */
#ifndef PEERFS_NODE_VOUCH_H
#define PEERFS_NODE_VOUCH_H

#include "replica/parts/core/part.h"

struct vouch_block {
	struct hash name;
	uint64_t addr;
	uint32_t len;
	uint32_t position; /* in the request */
	bool is_intact; /* set by the caller */
};

struct vouch_reading {
	struct receipt_head head;
	bool store_works; /* set by the caller */
	uint32_t count;
	struct vouch_block blocks[RECEIPT_NAMES_MAX]; /* in the order of their addresses */
};

bool node_vouch_is_asked(const struct node *n);
/* List the stored blocks of the oldest request.  Returns false if there is no request. */
bool node_vouch_next(struct node *n, struct vouch_reading *ret);

/* Give no receipts while the store is about to be removed. */
void node_vouch_set_leaving(struct node *n, bool is_leaving);
bool node_vouch_is_leaving(const struct node *n);
/* Return a number that grows whenever another device may have come to rely on a block here. */
uint64_t node_vouch_count(const struct node *n);

/* ---- for the other parts ---- */

/* Take a request that came in a session, or from this device if that is 0.  ERR_NOMEM. */
enum err node_vouch_on_ask(struct node *n, uint64_t session,
			   const struct receipt_ask *ask) MUST_USE;
/* Handle EV_BLOCKS_READ.  Without a reading, the event only reports progress. */
enum err node_vouch_on_read(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_vouch_part;

#endif
