/* SPDX-License-Identifier: MIT */
/*
 * guest_folder.h - create and remove the folder of a guest
 *
 * I1  Each invitation gets a new folder, so a guest never sees an earlier one's files.
 * I2  The folder is filled before anybody is invited.
 * I3  A folder for which no invitation was issued is removed again, even if the command is killed.
 *     A locked marker file shows that the command is still running.
 *
 * A share is an entry from show_guests_list().  Errors are reported.
 */
#ifndef PEERFS_GUEST_FOLDER_H
#define PEERFS_GUEST_FOLDER_H

#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

struct guest_terms {
	const char *person; /* or NULL */
	const char *role; /* "reader" or "writer" */
	int64_t until_ms; /* or 0 */
};

struct guest_invitation {
	const json_t *original; /* the folder, in the status */
	const char *path; /* of the directory; for an unmounted folder, its name */
	uint64_t bytes;
	struct guest_terms terms;
};

/* Fail if the files do not fit the disk a second time. */
enum exits guest_folder_check_space(const struct guest_invitation *invitation);

/* Create and fill the folder, and offer it to the original's helpers and the user's keepers.  *ret
 * is the new share.  Call guest_folder_conclude() for it, after the invitation or its failure. */
enum exits guest_folder_create(const struct guest_invitation *invitation, json_t **ret);

/* Remove the share if nobody was invited (I3).  Returns true if it stays.  If another command has
 * created it, this first waits for that command's end. */
bool guest_folder_conclude(const json_t *share);

/* Remove a share that is exchanged here, with its folder.  This checks nothing.  is_drained says
 * that no member can have more of the guest's work, so that absent keepers may drop the folder. */
enum exits guest_folder_remove(const json_t *share, bool is_drained);

#endif
