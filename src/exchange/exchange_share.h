/* SPDX-License-Identifier: MIT */
/* exchange_share.h - keep one guest folder equal to its directory, or pause and say why */
#ifndef PEERFS_EXCHANGE_SHARE_H
#define PEERFS_EXCHANGE_SHARE_H

#include "exchange/exchange_daemon.h"

enum exchange_pause {
	EXCHANGE_RUNS,
	EXCHANGE_PAUSE_STOPPED, /* his last day is over, or he was revoked */
	EXCHANGE_PAUSE_REVOKED_MEMBER, /* A device that was revoked still has the guest's folder. */
	EXCHANGE_PAUSE_MISSING,
	EXCHANGE_PAUSE_UNREADABLE,
	EXCHANGE_PAUSE_CANNOT_SAVE,
	EXCHANGE_PAUSE_CATCHING_UP, /* see exchange_restore.h */
	EXCHANGE_PAUSE_BRANCH,
	EXCHANGE_PAUSE_MASS_CHANGE,
	EXCHANGE_PAUSES,
};

struct exchange_share;

/* Open a share of the directory of all shares.  Returns NULL if no share has that id. */
struct exchange_share *exchange_share_open(struct exchange_daemon *daemon, int dir, const char *id);
void exchange_share_close(struct exchange_share *share);

/* Apply the answer to "guests", and the text of the user's global excludes file. */
void exchange_share_review(struct exchange_share *share, const json_t *guests,
			   struct bytes global_rules);

/* Read the changes, and work for a moment.  Returns when to call it again, or UINT64_MAX. */
uint64_t exchange_share_work(struct exchange_share *share);

/* Give the stuck paths another attempt. */
void exchange_share_retry(struct exchange_share *share);

/* Return true if the exchange pauses, or each change up to a time has crossed or is stuck. */
bool exchange_share_has_caught_up(const struct exchange_share *share, uint64_t usec);

/* Erase the paths of removed entries from the share's files.  Call it before answering a command,
 * which may be a purge. */
void exchange_share_drop_removed(struct exchange_share *s);

#endif
