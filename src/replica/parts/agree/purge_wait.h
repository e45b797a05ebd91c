/* SPDX-License-Identifier: MIT */
/* purge_wait.h - delay another device's large purge on a keeper */
#ifndef PURGE_WAIT_H
#define PURGE_WAIT_H

#include "replica/checkpoint/checkpoints.h"
#include "replica/parts/core/part.h"

struct purge_wait {
	struct device_id author;
	uint64_t files;
	int64_t until_ms;
};
/* Return true if this device delays a purge, and describe it. */
bool purge_wait_status(struct node *n, struct purge_wait *ret);
/* End the wait.  Returns ERR_NOENT if there is none, or ERR_NOMEM. */
enum err purge_wait_allow(struct node *n) MUST_USE;
/* Forget the purges of devices that are no longer admins.  Returns ERR_NOMEM. */
enum err purge_wait_cancel_revoked(struct node *n) MUST_USE;

/* Examine a complete checkpoint of another device.  Returns ERR_AGAIN if it must be neither
 * approved nor loaded yet, ERR_NOMEM or ERR_IO. */
enum err purge_wait_check(struct node *n, const struct checkpoint *x) MUST_USE;

#endif
