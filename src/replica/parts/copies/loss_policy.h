/* SPDX-License-Identifier: MIT */
/* loss_policy.h - the kinds of data that can be lost, and what each command does about them */
#ifndef LOSS_POLICY_H
#define LOSS_POLICY_H

/* If several kinds stop a command, its message names the first. */
enum loss_kind {
	LOSS_IGNORED, /* ignored files, which are never shared */
	LOSS_UNPUBLISHED, /* writes that are in no bundle yet, as to an open file */
	LOSS_UNDELIVERED, /* bundles that no staying member has on a working disk */
	LOSS_CURRENT, /* contents of a file or conflict copy; on a helper, any block */
	LOSS_UNLISTED, /* blocks that a file may use, whose manifest nobody can supply */
	LOSS_LAST_READABLE, /* the newest complete version of a file that nobody can supply */
	LOSS_HELD, /* history whose replacement has not arrived: tree/history/holds.h */
	LOSS_QUARANTINED, /* changes that are neither accepted nor rejected */
	LOSS_HISTORY, /* earlier versions and deleted files */
	LOSS_KINDS
};

enum loss_command {
	LOSS_LEAVE,
	LOSS_LEAVE_LAST, /* the last member with a key leaves, and keeps a plain copy */
	LOSS_LEAVE_READ_ONLY, /* the store only shows another device's bucket */
	LOSS_RETIRE, /* of a reachable device */
	LOSS_REMOVE_HELPER, /* any other removal of a helper that is or was a keeper */
	LOSS_RETIRE_UNCHECKED, /* of an absent device, or with --force */
	LOSS_REVOKE,
	LOSS_ROLE, /* a keeper becomes a reader */
	LOSS_COMMANDS
};

enum loss_action {
	LOSS_PROCEED, /* the command does not endanger the data, or is meant to erase it */
	LOSS_WARN,
	LOSS_ASK, /* warn, and on a terminal ask first */
	LOSS_WAIT, /* wait while a keeper fetches the data, and warn about the rest */
	LOSS_FETCH, /* fetch the data to this device, and refuse if that fails */
	LOSS_REFUSE,
};

/* Why a store may be given up. */
enum loss_permit { PERMIT_NONE, PERMIT_FORCED, PERMIT_CHECKED };

enum loss_action loss_policy(enum loss_command command, enum loss_kind kind);

#endif
