/* SPDX-License-Identifier: MIT */
/* disk_facts.h - the facts of "status" about a keeper's space, also across folders */
#ifndef PEERFS_DISK_FACTS_H
#define PEERFS_DISK_FACTS_H

#include "folder/loop/loop.h"
#include <jansson.h>

/* Set "keep_room" and "outgrown" in a folder's facts.  Append the folder and its keepers to
 * "survey", a list that is empty at first.  Call it without the folder lock. */
void disk_facts_add(struct folder *f, json_t *facts, const struct node_member *members,
		    uint32_t count, json_t *survey);

/* Return true if a keeper of any folder in the survey is full. */
bool disk_facts_has_full_keeper(const json_t *survey);

/* Set "erasable" in each folder of the survey that has a full keeper.  It names the folder whose
 * history takes the most space on that keeper.  The facts must have their "space" by now. */
void disk_facts_add_erasable(const json_t *survey);

#endif
