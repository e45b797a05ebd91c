/* SPDX-License-Identifier: MIT */
/* namesakes.h - notice that a newly paired computer has the name of an absent member */
#ifndef PEERFS_NAMESAKES_H
#define PEERFS_NAMESAKES_H

#include <jansson.h>

/* Return the members of all folders as a new array.  Call it before the pairing. */
json_t *namesakes_list_members(void);

/* Return true if one of those members has this name, and was not connected. */
bool namesakes_exist(const json_t *before, const char *name);

/* If a new device has joined under that name, say how to remove each such member.  A reinstalled
 * computer has a new key, and its old one would stay an admin. */
void namesakes_mention(const json_t *before, const char *name);

#endif
