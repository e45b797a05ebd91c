/* SPDX-License-Identifier: MIT */
/* loop_members.h - who has removed this device; loop.h has the module's other functions */
#ifndef PEERFS_LOOP_MEMBERS_H
#define PEERFS_LOOP_MEMBERS_H

#include "folder/loop/loop.h"
#include "replica/members/roster_removal.h"

/* Tell who has removed this device from a folder, according to its roster or to a member's notice.
 */
struct removal_origin loop_members_removal_origin(struct loop *l, const struct folder *f);

#endif
