/* SPDX-License-Identifier: MIT */
/*
 * room_search.h - find a file that a full keeper would get if it had more room
 *
 * A full keeper gives up held history only in exchange for such a file.  The keeper lacks it, the
 * missing part fits into the room, its author is reachable, and a member has given a receipt for a
 * block of that part.  The search runs in bounded steps, and the tree may change between them.
 */
#ifndef PEERFS_ROOM_SEARCH_H
#define PEERFS_ROOM_SEARCH_H

#include "replica/retention/hold_survey.h"
#include "replica/transfer/receipts.h"

struct full_keeper {
	struct device_id device; /* this device, or a helper */
	uint64_t deficit; /* bytes that it must free before it stores anything; 0 if unknown */
};

struct room_search;
/* Begin a search.  The first two arguments must outlive it.  Returns NULL without memory. */
struct room_search *room_search_new(const struct hold_survey_config *config,
				    struct receipts *receipts, const struct device_id *keeper,
				    uint64_t room);
void room_search_free(struct room_search *s); /* accepts NULL */

/* Read a few rows.  Returns ERR_OK if there is such a file, ERR_NOENT if there is none, and
 * ERR_AGAIN until then.  Failures are ERR_NOMEM, ERR_IO and ERR_DAMAGED. */
enum err room_search_step(struct room_search *s) MUST_USE;
/* Return true while the search waits for receipts, which ends by itself.  Accepts NULL. */
bool room_search_is_waiting(const struct room_search *s);

#endif
