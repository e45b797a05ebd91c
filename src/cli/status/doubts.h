/* SPDX-License-Identifier: MIT */
/* doubts.h - members that an admin should revoke or approve */
#ifndef PEERFS_DOUBTS_H
#define PEERFS_DOUBTS_H

#include <jansson.h>

/* Add one problem for each device in a folder's "doubtful_members", and one for its "refused_by".
 */
void doubts_diagnose(json_t *problems, const json_t *folder, const json_t *members);

/* Return true if a member of a folder was revoked in another one, and may therefore be stolen. */
bool doubts_is_revoked(const json_t *folder, const json_t *member);

#endif
