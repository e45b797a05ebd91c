/* SPDX-License-Identifier: MIT */
/*
 * owner_recovery.h - choose the members that a recovery with the owner key keeps, and sign the list
 *
 * Call owner_recovery_list() for each folder, owner_recovery_decide() once for all of them, and
 * then owner_recovery_sign() for each.  Only the last step changes anything.  Errors are reported.
 */
#ifndef PEERFS_OWNER_RECOVERY_H
#define PEERFS_OWNER_RECOVERY_H

#include "config/exits.h"
#include "folder/host.h"
#include "person/recovery.h"
#include <jansson.h>

struct owner_choice { /* names or IDs of devices, separated by commas; or NULL */
	const char *with, *without;
};

struct owner_recovery { /* of one folder; zeroed if the key is not its owner key */
	char folder[MEMBER_NAME_MAX + 1]; /* its name, if several folders are restored; or "" */
	struct device_id local;
	char survivor[MEMBER_NAME_MAX + 1];
	struct recovery_folder members;
};

/*
 * List the present members, and the former ones that can return.  host is the owner key's own
 * replica, which has the whole roster.  local is this computer's device, or zeros if it lacks the
 * folder.
 */
enum exits owner_recovery_list(struct owner_recovery *r, struct host *host,
			       const struct device_id *key, const struct device_id *local);

/* Apply the options.  Without any, ask once about each device if somebody can answer. */
enum exits owner_recovery_decide(struct owner_recovery *all, size_t count,
				 const struct owner_choice *choice);

/* Return the option that repeats the drops, such as " --without ID,ID", or "" if there are
 * none.  The result is a new JSON string, or NULL without memory. */
json_t *owner_recovery_repeat_drops(const struct owner_recovery *all, size_t count);

/* If the folder gets a list, say who is on it, and that it removes everybody else. */
void owner_recovery_show(const struct owner_recovery *r);

/* If the folder gets a list, revoke the members that are not kept, and sign it.  host may be a
 * later replica. */
enum exits owner_recovery_sign(const struct owner_recovery *r, struct host *host);

/* Return true if there is no list, or every other device on it has received it. */
bool owner_recovery_is_delivered(const struct owner_recovery *r, struct host *host);

/* Warn about the devices for which owner_recovery_is_delivered() waits. */
void owner_recovery_report_undelivered(const struct owner_recovery *r, struct host *host);

void owner_recovery_fini(struct owner_recovery *r);

#endif
