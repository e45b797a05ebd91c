/* SPDX-License-Identifier: MIT */
/* node_floor_raise_impl.h - the state of node_floor_raise.c, for that file and its tests */
#ifndef NODE_FLOOR_RAISE_IMPL_H
#define NODE_FLOOR_RAISE_IMPL_H

#include "replica/checkpoint/covered.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/tree/pages/snapshot.h"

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

struct node_floor_raise {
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
};

#endif
