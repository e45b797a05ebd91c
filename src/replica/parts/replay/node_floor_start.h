/* SPDX-License-Identifier: MIT */
/*
 * node_floor_start.h - start a new index from the floor of its journal
 *
 * An owner that replays a journal from offset 0 first gives all its payloads to
 * node_floor_start_survey(), and then calls node_floor_start_load() until that stops returning
 * ERR_AGAIN.  Without a floor, neither changes anything.  The index may commit between any two
 * calls.  Errors are those of node_replay().
 */
#ifndef NODE_FLOOR_START_H
#define NODE_FLOOR_START_H

#include "replica/parts/core/part.h"
#include "replica/parts/replay/node_compact.h"

enum err node_floor_start_survey(struct node *n, uint64_t at, struct bytes payload) MUST_USE;
/* Do a few milliseconds of work.  Returns ERR_DAMAGED also for the rows of an interrupted start. */
enum err node_floor_start_load(struct node *n) MUST_USE;

/* Turn an entry that node_compact_translate() has passed into what the replay must apply in its
 * place.  Returns ERR_NOENT if that is nothing. */
enum err node_floor_start_translate(struct node *n, struct compact_entry *entry) MUST_USE;

extern const struct part node_floor_start_part;

#endif
