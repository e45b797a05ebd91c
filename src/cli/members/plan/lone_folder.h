/* SPDX-License-Identifier: MIT */
/*
 * lone_folder.h - merge a folder that has no other member into one that is being joined
 *
 * A user who has run "create ~/Documents" on two computers wants one folder.  Two histories cannot
 * be merged.  So "join" offers to leave the folder that has the place, keeping its files, and then
 * adopts those like any others.
 */
#ifndef PEERFS_LONE_FOLDER_H
#define PEERFS_LONE_FOLDER_H

#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

struct lone_facts {
	/* About the join: */
	bool is_typed; /* a person runs it */
	bool can_write; /* to the joined folder */
	bool is_inviter_own, is_place_typed;
	/* About the folder that has the place: */
	uint64_t members; /* including this device */
	bool is_removed; /* this device was retired or revoked */
	bool is_joined; /* it is one of the folders that the command joins */
	bool has_bucket;
};

/* Decide whether the merge is offered. */
bool lone_folder_may_merge(const struct lone_facts *facts);

/* Complete the facts from a folder's status, which may be NULL.  If the merge is offered, ask.
 * inviter may be NULL too.  Returns true after a yes.  Nothing is changed. */
bool lone_folder_ask(const json_t *folder, struct lone_facts facts, const char *inviter);

/* Replace a folder by a plain directory with its files.  Errors are reported. */
enum exits lone_folder_convert(const char *name);

#endif
