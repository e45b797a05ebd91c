/* SPDX-License-Identifier: MIT */
/*
 * node_floor.h - where the journal begins
 *
 * This module holds the floor (floor.h).  node_floor_raise.h decides when it moves, and
 * node_floor_start.h starts a new index from it.
 */
#ifndef NODE_FLOOR_H
#define NODE_FLOOR_H

#include "replica/parts/core/part.h"
#include "replica/parts/floor/floor.h"

enum floor_phase { /* it is stored in the index */
		   PHASE_SETTLED,
		   PHASE_TRUNCATED, /* the index still has rows for the bundles within the floor */
		   PHASE_LOADING, /* the live tree is the one that the base will replace */
		   PHASE_LOADED /* the base has replaced it, and the journal does not say so yet */
};

/* Return the number of the checkpoint from which a new index starts, or 0. */
uint64_t node_floor_number(const struct node *n);
const struct floor *node_floor_get(const struct node *n); /* valid until the next step */
/* Return true if the live tree has been built from the floor, and no load is under way. */
bool node_floor_is_settled(const struct node *n);
/* Return true while a truncation or a load is due or under way, until its tree is the live one.
 * Waiting for other members or for the retention time does not count.  node_floor_raise.c defines
 * it. */
bool node_floor_is_busy(const struct node *n);

/* Return true until a compaction has dropped all that the floor replaces. */
bool node_floor_wants_compaction(const struct node *n);
/* Record that a compaction has dropped all that the floor at this offset replaces. */
enum err node_floor_compacted(struct node *n, uint64_t at) MUST_USE;

/* ---- history ---- */

/* Import a page of history_pages.h in a step, and write it to the journal.  ERR_MALFORMED changes
 * nothing. */
enum err node_floor_add_history(struct node *n, struct bytes page) MUST_USE;
/* Do the same with the body of another journal's J_HISTORY entry.  Returns ERR_EXIST if this
 * journal has it, and ERR_MALFORMED also without its key.  Sets *start_ms only if the entry is from
 * node_floor_write_history_start(). */
enum err node_floor_import_history(struct node *n, struct bytes sealed, int64_t *start_ms) MUST_USE;
/* State in the journal that its history is complete from this time on.  The statement is for a
 * device that imports the pages from a bucket, so it must come after them. */
enum err node_floor_write_history_start(struct node *n, int64_t start_ms) MUST_USE;

enum floor_history { FLOOR_HISTORY_IN_BASE, FLOOR_HISTORY_ALL, FLOOR_HISTORY_NONE };
/* Return which history of the live tree a rebuild must copy. */
enum floor_history node_floor_history(const struct node *n);

/*
 * Return true if the next rebuild must start from the floor, and another from the base must follow.
 * A replay applies bundles as the journal has them, and does not repeat the rebuilds in between. If
 * it raises the base and ends unsettled, the history within the base may be wrong.
 */
bool node_floor_doubts_history(const struct node *n);
enum err node_floor_set_doubt(struct node *n, bool doubts) MUST_USE;

/* Return true if an entry has a bundle within the floor that floor_replaces() spares, because
 * another branch of a fork leaves the floor at or before its number.  No replay needs it. */
bool node_floor_replaces_branch(struct node *n, enum journal_kind kind, struct bytes body,
				uint64_t at);
/* Return true if that function may miss such a bundle.  This ends with the rebuild that is due, or
 * else with a truncation at the base. */
bool node_floor_spares_branch(const struct node *n);

/* ---- the end of a load ---- */

/* Return true if node_floor_end_load() must come before any other entry is written. */
bool node_floor_is_loaded(const struct node *n);
enum err node_floor_end_load(struct node *n) MUST_USE;

/* Store or delete the row which says that the index has not reached its floor. */
enum err node_floor_mark_start(struct node *n, bool is_starting) MUST_USE;
enum err node_floor_check_start(struct node *n) MUST_USE; /* ERR_DAMAGED: that row exists */
enum err node_floor_write_history(struct node *n, struct bytes page) MUST_USE;
enum err node_floor_replay_history(struct node *n, struct bytes sealed, uint64_t at) MUST_USE;
/* Take over a floor, and drop the checkpoints below it.  *take is zeroed. */
enum err node_floor_set(struct node *n, struct floor *take, enum floor_phase phase) MUST_USE;
/* Take over the floor that a new index will start from.  Nothing is stored yet. */
void node_floor_expect(struct node *n, const struct floor *take);
/* Store that floor, when the replay has come to its entry. */
enum err node_floor_reach(struct node *n) MUST_USE;
/* Enter PHASE_LOADING for a floor with FLOOR_PENDING. */
enum err node_floor_begin_load(struct node *n, const struct floor *pending) MUST_USE;
/* Write a J_FLOOR or J_LOADED entry that makes a checkpoint the floor, and apply it. */
enum err node_floor_write(struct node *n, enum journal_kind kind, const struct checkpoint_id *id,
			  uint64_t history_from) MUST_USE;

extern const struct part node_floor_part;

#endif
