/* SPDX-License-Identifier: MIT */
/* personal_check.h - seal the personal files that lack a copy, and list those at risk */
#ifndef PEERFS_PERSONAL_CHECK_H
#define PEERFS_PERSONAL_CHECK_H

#include "daemon/rpc/method.h"

extern const struct method personal_check_methods[];

/* Add "personal_at_risk" to a folder of the status, unless it is empty.  Without a mount, that
 * needs the store of ignored files to be opened, which is done only if opens_store is true. */
void personal_check_add_status(struct daemon *d, struct folder *f, bool opens_store,
			       json_t *folder);

/* Return the names of the other computers and the papers that can read this computer's copies, as
 * a new array.  Returns NULL if they are not known. */
json_t *personal_check_readers(struct folder *f);

#endif
