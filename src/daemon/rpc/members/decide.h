/* SPDX-License-Identifier: MIT */
/* decide.h - what is decided about a device: its bundles that are set aside, its role, its end */
#ifndef DECIDE_H
#define DECIDE_H

#include "daemon/folders.h"
#include <jansson.h>

/*
 * Accept or reject the held changes of a device, or the alert about it.  The device is named as
 * candidates.h describes.  If folder is NULL, decide in every folder that has something to decide.
 * *result: {"name", "folders": [NAME...], "results": [...]}, with one result for each folder.
 */
struct decide_ask {
	const char *device, *folder;
	bool accept;
};
enum exits decide(struct daemon *d, const struct decide_ask *a, json_t **result,
		  struct folders_say *say);

/*
 * An admin's act on a member, named likewise: MEMBER_ROLE with role, MEMBER_REMOVE, MEMBER_RETIRE.
 * Without a folder: in all that it is a member of; a role only if that is one.
 * *result: {"name", "device", "folders": [{"name", "role", "files", "new_key", "unaware":
 * [NAME...]} or {"name", "failed": TEXT}]}; unaware: members that are not connected, and have not
 * heard. EXIT_NO_SUCH; EXIT_USAGE: the name fits several; EXIT_REFUSED: this device is no admin, it
 * is the one to go, or no admin would be left.  If it was done in some folder, failures are in the
 * result.  A removal adds "former_role", and for a device "stranded_files" and "stranded_paths"
 * (stranded.h).  It fails with EXIT_LAST_COPY if there are any and it is a keeping helper: its
 * store is unreadable then.  So does the retirement of a connected device.
 */
struct decide_seat {
	const char *device, *folder;
	enum member_kind what;
	enum role role;
	bool force; /* remove the device even if it may have the only copy of files */
	bool fetched; /* it was connected when the command began, so treat it as connected */
};
enum exits decide_seat(struct daemon *d, const struct decide_seat *a, json_t **result,
		       struct folders_say *say);

/*
 * Count the files that a removal would strand, and change nothing.  The count ends after a second,
 * so that it cannot delay a revocation.  *result: {"folders": [{"name", "stranded_files",
 * "complete"}]}.  The errors are EXIT_NO_SUCH and EXIT_USAGE, as in decide_seat().
 *
 * With fetch, prepare a retirement instead: start to fetch all those files, in the folders where
 * this device is an admin and the other one is connected.
 */
enum exits decide_stranded(struct daemon *d, const char *device, const char *folder, bool fetch,
			   json_t **result, struct folders_say *say);

#endif
