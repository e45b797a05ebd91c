/* SPDX-License-Identifier: MIT */
/* personal_passing.h - pass the keys of other computers' sealed copies on to the user's papers */
#ifndef PEERFS_PERSONAL_PASSING_H
#define PEERFS_PERSONAL_PASSING_H

#include "daemon/rpc/person_view.h"

/* In each folder, call hostpersonal_review(), and let the user's papers open the other computers'
 * copies that this one can open (R17).  view may be NULL.  After a failure, the next call tries
 * again. */
void personal_passing_review(struct daemon *d, const struct person_view *view);

#endif
