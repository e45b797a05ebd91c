/* SPDX-License-Identifier: MIT */
/*
 * node_compact.h - which entries of the journal are still needed
 *
 * A compaction begins with a snapshot: one frame with the drafts, the unpublished records and the
 * clock.  Its offset becomes the horizon.  A replay ignores the entries below the horizon that the
 * snapshot replaces, whether they are still there or not.  The caller can therefore filter that
 * part of the journal in pieces, in any order, and stop at any time.
 *
 * The caller must not store a horizon, or the result of a filter, before the index has committed
 * the rows that they were based on.  An index whose position is not after the snapshot is unusable.
 */
#ifndef NODE_COMPACT_H
#define NODE_COMPACT_H

#include "replica/parts/core/part.h"

#define COMPACT_SNAPSHOT_MAX                                                                       \
	(8u << 20) /* a compaction waits while the snapshot would be larger                        \
		    */

struct compact;
struct map;

/* Receive an entry that stays.  Entries ascend and do not overlap. */
typedef enum err compact_sink(void *arg, const struct compact_entry *entry);

/*
 * Begin a compaction between two steps, and write the payload of its snapshot.  Append that to the
 * journal before the next step, and then call node_compact_set_horizon().  Returns ERR_AGAIN if the
 * replica's state cannot be saved now.
 */
enum err node_compact_begin(struct node *n, struct wr *snapshot, struct compact **ret) MUST_USE;
void node_compact_end(struct compact *c); /* accepts NULL */
/*
 * Look up no stored block in this compaction, because lookups are expensive.  may_have() then
 * decides about manifest nodes; it returns ERR_NOENT only for an absent row.  All fingerprints
 * stay, at 12 bytes for each chunk.  Dead entries remain that way, so a purge must not use this.
 */
typedef enum err compact_may_have(void *arg, struct bytes key);
void node_compact_avoid_lookups(struct compact *c, compact_may_have *may_have, void *arg);
/* Set the offset of the snapshot's payload: after appending it, and before the first replay. */
void node_compact_set_horizon(struct node *n, uint64_t at);
/*
 * Pass on what is still needed of a payload below the horizon.  Call it between steps, for the
 * payloads of a range in order, and then call node_compact_flush().  The entries stay within the
 * range, and bundles keep their offsets.  A private replica must filter all of the range below the
 * horizon and replace it at once.
 */
enum err node_compact_filter(struct compact *c, uint64_t at, struct bytes payload,
			     compact_sink *sink, void *arg) MUST_USE;
enum err node_compact_flush(struct compact *c, compact_sink *sink, void *arg) MUST_USE;

/* ---- for the replay ---- */

/* Read the next entry of a payload that ends at journal offset end.  Returns ERR_DAMAGED. */
enum err node_compact_next_entry(struct rd *payload, uint64_t end,
				 struct compact_entry *ret) MUST_USE;
/* Visit the records in the body of a J_RECORDS or J_APPLIED entry. */
typedef enum err compact_record_visitor(void *arg, const struct record *r);
enum err node_compact_each_record(struct bytes body, compact_record_visitor *visit,
				  void *arg) MUST_USE;
/* Reduce a J_OWN entry to the J_PUBLISHED entry with its bundle.  Returns ERR_DAMAGED. */
enum err node_compact_publish(struct compact_entry *entry) MUST_USE;
/*
 * Turn an entry into what a replay must apply in its place, given the horizon.  Returns ERR_NOENT
 * if that is nothing, and ERR_DAMAGED.
 */
enum err node_compact_translate(const struct node *n, struct compact_entry *entry) MUST_USE;
/* Replay the opened bundle of a J_PUBLISHED, J_BUNDLE or J_HELD entry, and free it. */
enum err node_compact_replay_bundle(struct tree_state *tree, const struct compact_entry *entry,
				    struct bundle *take) MUST_USE;
/* Restore the rows of the fingerprinted blocks that any other entry lists. */
enum err node_compact_match(struct node *n, const struct compact_entry *entry) MUST_USE;
/* Do the same for the versions in the tree and its history, whose bundles may be gone. */
enum err node_compact_match_tree(struct node *n) MUST_USE;

uint64_t node_compact_horizon(const struct node *n);
/* Replay J_SNAPSHOT. */
enum err node_compact_replay_snapshot(struct tree_state *tree,
				      const struct compact_entry *entry) MUST_USE;

extern const struct part node_compact_part;

#endif
