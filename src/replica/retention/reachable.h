/* SPDX-License-Identifier: MIT */
/*
 * reachable.h - the marks of one collection: which stored blocks the marked manifests refer to
 *
 * First call reachable_list() until it ends.  Then mark manifests, and call reachable_follow()
 * until it ends, in any order.  Marks only rise.  Errors are ERR_NOMEM and ERR_IO.
 */
#ifndef REACHABLE_H
#define REACHABLE_H

#include "replica/transfer/mapping.h"

#define REACHABLE_AGES 8

struct reach {
	unsigned class : 4; /* enum collect_class; the highest counts */
	unsigned youth : 3; /* how recently the version ended; the highest counts */
	unsigned reached : 1;
	unsigned relied_on : 1; /* it stays here even if others have it */
	unsigned is_own_history : 1; /* the same, unless that yields; relied_on overrides it */
	unsigned complete : 1; /* manifest nodes that are not here must be reported */
	unsigned is_batched : 1; /* leaf nodes wait for reachable_next_batched(); is not stored */
	struct dot version; /* for the hook unread(), or zeros; is not stored */
};

struct reachable_hooks {
	void *arg;
	/* Optional: called for each block that is marked, stored or not.  Names may repeat. */
	void (*block)(void *arg, const struct hash *name);
	/* Called for a manifest node that is marked as complete and is not here. */
	enum err (*unread)(void *arg, const struct missing *node, struct reach mark);
	/* Give up a block that is known to be damaged, and stop repairing it. */
	enum err (*drop_damaged)(void *arg, const struct hash *name);
};

struct reachable;
struct reachable *reachable_new(struct kv *kv, const struct reachable_hooks *hooks);
void reachable_free(struct reachable *r); /* accepts NULL */

/* List one more stored block or manifest node.  Return ERR_NOENT after the last. */
enum err reachable_list(struct reachable *r) MUST_USE;

/* Mark the root of a version.  A malformed or inline manifest marks nothing. */
enum err reachable_mark(struct reachable *r, struct bytes manifest, struct reach mark) MUST_USE;
/* Mark one block, if it is listed. */
enum err reachable_mark_block(struct reachable *r, const struct hash *name,
			      struct reach mark) MUST_USE;
/* Pass the mark of one manifest node on to its children, and set *ret_children to their number.
 * Return ERR_NOENT if no node is waiting. */
enum err reachable_follow(struct reachable *r, uint32_t *ret_children) MUST_USE;
/* Queue the next batched node for reachable_follow(), in the order of the index.  No mark may be
 * batched after the first call.  Return ERR_NOENT after the last. */
enum err reachable_next_batched(struct reachable *r) MUST_USE;

/* Return true if a block was stored when it was listed, and this collection has not dropped it. */
bool reachable_has(const struct reachable *r, const struct hash *name);
/* Return true if the root of a manifest refers to a listed block or node. */
bool reachable_lists_root(const struct reachable *r, struct bytes manifest);
/* Return the stored bytes of the blocks that have a mark. */
uint64_t reachable_marked_bytes(const struct reachable *r);
/* Return the number of listed blocks.  The following functions take a position below it. */
uint32_t reachable_count(const struct reachable *r);
struct reach reachable_mark_at(const struct reachable *r, uint32_t position);
uint32_t reachable_stored_at(const struct reachable *r, uint32_t position); /* bytes, when listed */
bool reachable_is_node_at(const struct reachable *r, uint32_t position);
/* Delete the rows of a dead block, with ACT_FREE for its bytes.  *ret_stored is 0 if it has gone.
 */
enum err reachable_drop_at(struct reachable *r, struct step *s, uint32_t position,
			   uint32_t *ret_stored) MUST_USE;
/* Return the whole name of a block.  ERR_NOENT: it has gone. */
enum err reachable_name_at(struct reachable *r, uint32_t position, struct hash *ret) MUST_USE;
/* Record that a block has been dropped for another reason. */
void reachable_set_dropped(struct reachable *r, uint32_t position);

#endif
