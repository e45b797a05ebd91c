/* SPDX-License-Identifier: MIT */
/* own_status.h - the open questions about whose computers are, for "status" */
#ifndef PEERFS_OWN_STATUS_H
#define PEERFS_OWN_STATUS_H

#include "person/mine.h"
#include <jansson.h>

/* Add "keeps_env_personal" to the status of a folder.  Also add "formerly_own", "unconfirmed" and
 * "sharing_unasked" where they apply. */
void own_status_add(const struct mine *m, const struct membership *folder, json_t *to);

#endif
