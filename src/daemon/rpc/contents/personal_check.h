/* SPDX-License-Identifier: MIT */
/* personal_check.h - seal the personal files that lack a copy, and list those at risk */
#ifndef PEERFS_PERSONAL_CHECK_H
#define PEERFS_PERSONAL_CHECK_H

#include "daemon/rpc/method.h"

extern const struct method personal_check_methods[];

enum personal_check_effort { /* when to open the store of ignored files, if there is no mount */
			     PERSONAL_CHECK_NEVER,
			     PERSONAL_CHECK_IF_CHANGED, /* Otherwise the last answer is repeated, so
							   the disk can sleep. */
			     PERSONAL_CHECK_ALWAYS,
};

/* Add "personal_at_risk" to a folder of the status, unless it is empty. */
void personal_check_add_status(struct daemon *d, struct folder *f,
			       enum personal_check_effort effort, json_t *folder);

/* Return the names of the other computers and the papers that can read this computer's copies, as
 * a new array.  Returns NULL if they are not known. */
json_t *personal_check_readers(struct folder *f);

#endif
