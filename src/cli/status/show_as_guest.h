/* SPDX-License-Identifier: MIT */
/* show_as_guest.h - tell a guest whether his work reaches the people who have invited him */
#ifndef PEERFS_SHOW_AS_GUEST_H
#define PEERFS_SHOW_AS_GUEST_H

#include <jansson.h>

/* Complete the "as_guest" of a folder, if it has one, and add its problems. */
void show_as_guest_diagnose(json_t *problems, const json_t *folder);

/* Print the lines of "why" about the "as_guest" of a path.  Returns true if they name
 * something that keeps it from crossing. */
bool show_as_guest_explain_path(const json_t *answer);

#endif
