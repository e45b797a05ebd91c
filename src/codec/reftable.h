/* SPDX-License-Identifier: MIT */
/* reftable.h - find HEAD in one of git's reftables */
#ifndef PEERFS_REFTABLE_H
#define PEERFS_REFTABLE_H

#include "base/bytes.h"

enum reftable_head {
	REFTABLE_INVALID,
	REFTABLE_NO_HEAD, /* an older table may have it */
	REFTABLE_DETACHED,
	REFTABLE_SYMBOLIC,
};

/* For REFTABLE_SYMBOLIC, *ret_target is a part of the table, such as "refs/heads/main". */
enum reftable_head reftable_find_head(struct bytes table, struct bytes *ret_target);

#endif
