/* SPDX-License-Identifier: MIT */
/*
 * node_copies.h - what this replica knows about copies of a file besides those on keepers
 *
 * Only keepers report which contents they have.  Two more things can be inferred:
 *
 *  - The contents of a small file are part of its change, so each member that has applied the
 *    change has them.
 *  - The device that created and wrote a large file had its contents, and evicts them only after a
 *    keeper has confirmed a copy.  This is an assumption: a file that was copied or restored inside
 *    the folder can refer to contents that its author never fetched.
 *
 * Nothing is known about contents that a device has fetched for a read or a pin.
 */
#ifndef NODE_COPIES_H
#define NODE_COPIES_H

#include "replica/node.h"

enum node_copies {
	NODE_COPIES_NONE, /* it was written here, and no other copy is known */
	NODE_COPIES_ELSEWHERE, /* another member has it, by one of the rules above */
	NODE_COPIES_UNKNOWN, /* another device may or may not have it */
	NODE_COPIES_AUTHOR_LEFT, /* the same, and its author is no longer a member */
};

/* Return true if a keeper may have given up contents that it had confirmed.  It reads the whole
 * roster, so ask once for many files. */
bool node_copies_keeper_has_stopped(struct node *n);

/* Classify a file.  shown and file are as in struct shown.  may_be_evicted says that a keeper's
 * confirmation may have allowed the author to evict it. */
enum node_copies node_copies_of(struct node *n, struct inode_id shown, struct inode_id file,
				bool may_be_evicted);

/* Return a keeper that probably has a file (keepers_probably_has()), or NULL.  except may be NULL.
 */
const struct device_id *node_copies_probable_keeper(struct node *n, struct inode_id file,
						    const struct device_id *except);

#endif
