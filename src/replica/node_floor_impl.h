/* SPDX-License-Identifier: MIT */
/* node_floor_impl.h - the state of the floor, for the files node_floor*.c */
#ifndef NODE_FLOOR_IMPL_H
#define NODE_FLOOR_IMPL_H

#include "replica/checkpoint/covered.h"
#include "replica/checkpoint/loader.h"
#include "replica/node_floor.h"

enum floor_phase { /* it is stored in the index */
		   PHASE_SETTLED,
		   PHASE_TRUNCATED, /* the index still has rows for the bundles within the floor */
		   PHASE_LOADING, /* the live tree is the one that the base will replace */
		   PHASE_LOADED /* the base has replaced it, and the journal does not say so yet */
};

struct floor_export { /* of what the next floor must not lose */
	struct checkpoint_id target; /* number 0: no export is under way */
	bool is_load, has_history, has_uses;
	uint64_t purged; /* of the base, at the beginning */
	uint64_t erased; /* the last purge that this device had completed at the beginning */
	uint64_t from; /* journal offset of the beginning */
	struct covered *covered; /* by the target of a truncation; owned */
	struct snapshot_cursor history, uses;
};

struct floor_news { /* facts whose change may make a truncation due */
	uint64_t base, floor, purge;
	int64_t keep_ms;
	bool can_truncate;
};

struct floor_entry { /* of the journal, which a start may need */
	enum journal_kind kind;
	uint32_t len;
	uint64_t at;
	uint64_t label; /* of a J_PART */
};
struct floor_entries {
	struct floor_entry *at;
	uint32_t count, room;
};

struct node_floor {
	struct floor floor;
	enum floor_phase phase;
	uint64_t compacted; /* the offset of the last floor that a compaction has completed */
	uint64_t load_from; /* while loading: the next floor's history_from */
	bool load_is_purged; /* while loading: FLOOR_PURGED */
	bool doubts_history; /* node_floor_doubts_history() */

	/* node_floor_raise.c */
	struct floor_export export;
	bool has_request, is_due;
	struct collect_request request;
	uint64_t request_usec;
	uint64_t hold_usec; /* until then it waits for its own checkpoint; 0: it does not */
	uint64_t due_usec; /* when a checkpoint will be old enough; 0: none will */
	uint64_t retry_usec; /* after a failure, nothing begins before; 0: there was none */
	uint64_t pause_usec; /* the disk was full; until then, ticks do nothing and need no room */
	uint64_t rest_usec; /* until then, automatic truncation is only at the base */
	struct floor_news news; /* at the end of the previous step */

	/* node_floor_start.c */
	struct floor_entries entries;
	struct loader loader;
	struct map *unpublished; /* NULL unless the replay has yet to reach the floor */
};

void node_floor_end_export(struct node_floor *state);
enum err node_floor_store(struct node *n) MUST_USE;
/* Store or delete the row which says that the index has not reached its floor. */
enum err node_floor_mark_start(struct node *n, bool is_starting) MUST_USE;
enum err node_floor_check_start(struct node *n) MUST_USE; /* ERR_DAMAGED: that row exists */
enum err node_floor_write_history(struct node *n, struct bytes page) MUST_USE;
enum err node_floor_replay_history(struct node *n, struct bytes sealed, uint64_t at) MUST_USE;
/* Write a J_FLOOR or J_LOADED entry that makes a checkpoint the floor, and apply it. */
enum err node_floor_write(struct node *n, enum journal_kind kind, const struct checkpoint_id *id,
			  uint64_t history_from) MUST_USE;
/* Take over a floor, and drop the checkpoints below it.  *take is zeroed. */
enum err node_floor_set(struct node *n, struct floor *take, enum floor_phase phase) MUST_USE;

#endif
