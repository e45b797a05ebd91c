/* SPDX-License-Identifier: MIT */
/* owner_recovery.h - choose the members that a recovery with the owner key keeps, and sign the list
 */
#ifndef PEERFS_OWNER_RECOVERY_H
#define PEERFS_OWNER_RECOVERY_H

#include "config/exits.h"
#include "folder/host.h"

struct owner_choice { /* names or IDs of devices, separated by commas; or NULL */
	const char *with, *without;
};

struct owner_recovery {
	struct host *host; /* the owner key's own replica, which has the whole roster */
	struct device_id key;
	struct device_id local; /* this computer's device, or zeros if it lacks the folder */
	struct owner_choice choice;
	bool ignores_unknown; /* the choice is for several folders */
	const _Atomic bool *is_interrupted;
	_Atomic bool *is_asking; /* set during the questions, which do not notice an interrupt */
	const char *scope; /* ' in "FOLDER"' if several folders are restored, or "" */
};

/* Ask which devices to keep if somebody can answer, and write the records.  Errors are reported. */
enum exits owner_recovery_run(const struct owner_recovery *r);

#endif
