/* SPDX-License-Identifier: MIT */
/*
 * exchange_publish.h - tell the members of both folders what has crossed
 *
 * The reports are described in peerfs-merge(7).  One is sent only if it differs from the last.
 *
 * I1  A position is published only when each change before it has crossed, is held back or is
 *     stuck.
 * I2  The guest's report names only paths that he has or had, and no branch, device or cause.
 */
#ifndef PEERFS_EXCHANGE_PUBLISH_H
#define PEERFS_EXCHANGE_PUBLISH_H

#include "exchange/exchange_folder.h"

struct exchange_publisher { /* It starts zeroed, and its fields are private. */
	struct exchange_published {
		char name[CONF_FOLDER_NAME_MAX + 1]; /* of the folder, or "" if it is not open */
		uint64_t news; /* of the folder, at the latest of the next two positions */
		json_t *reached; /* I1; NULL before the first round has ended */
		json_t *next; /* The exchange has read the changes up to here; or NULL. */
		uint64_t next_usec; /* when it had read them */
		json_t *sent;
		bool has_sent_position;
	} sides[EXCHANGE_SIDES];
	bool is_unused; /* no guest has joined */
};

void exchange_publish_fini(struct exchange_publisher *p);

/* Take note of the record of the share, which may be NULL. */
void exchange_publish_review(struct exchange_publisher *p, const json_t *record);

/* Publish the reports after a turn.  state is the one that the turn has left.  Returns false if
 * that has to be tried again. */
bool exchange_publish_turn(struct exchange_publisher *p,
			   const struct exchange_folder folders[EXCHANGE_SIDES],
			   const json_t *state);

#endif
