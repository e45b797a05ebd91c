/* SPDX-License-Identifier: MIT */
/*
 * guard.h - alerts and held changes in the answers of the control socket
 *
 * The replica makes all decisions (replica/parts/accept/node_guard.h).  This module steps it and
 * turns its results into JSON.  peerfs-json(5) describes the keys.  Call these without the folder
 * lock.
 */
#ifndef GUARD_H
#define GUARD_H

#include "daemon/folders.h"
#include <jansson.h>

/* Add "alerts" to the status of a folder, and correct the authors in its "set_aside_by". */
void guard_add_status(struct folder *f, json_t *status);

bool guard_has_alert(struct folder *f, const struct device_id *author);

/*
 * Dismiss the alert about a device, or undo its latest change.  The outcome is added to result.
 * Returns EXIT_DONE without doing anything if there is no alert.
 */
enum exits guard_decide(struct folder *f, const struct node_member *author, bool accept,
			json_t *result, struct folders_say *say);

/*
 * End each alert whose only change has been undone completely by restoring files.  This does what
 * "reject" does when it finds nothing left to restore.  After a failure, the alert stays.
 */
void guard_end_restored(struct folder *f);

/* Find or reject the event of a device that began at began_ms. */
bool guard_has_event(struct folder *f, const struct device_id *author, int64_t began_ms);
enum exits guard_reject_event(struct folder *f, const struct device_id *author, int64_t began_ms,
			      json_t *result, struct folders_say *say);

/*
 * Tell whether the mass-change guard of a member stands between this device's changes and that
 * member's tree.  Returns EXIT_DONE if none does, EXIT_TIME if that is not known yet, or EXIT_FALSE
 * with a message.
 */
enum exits guard_check_pushed(struct folder *f, const struct node_member *members, uint32_t count,
			      struct folders_say *say);

#endif
