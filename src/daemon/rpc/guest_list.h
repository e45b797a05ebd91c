/* SPDX-License-Identifier: MIT */
/* guest_list.h - the shares with guests, with the keys of peerfs-json(5) */
#ifndef PEERFS_GUEST_LIST_H
#define PEERFS_GUEST_LIST_H

#include "daemon/folders.h"
#include <jansson.h>

/* Return an array of the shares of all open folders.  Call these functions without a lock. */
json_t *guest_list_all(struct daemon *d);

/* Return an array of the shares of a folder whose directory is the path rest, or is above it.  Each
 * has the remainder of the path as "inside".  with_below adds the shares below the path. */
json_t *guest_list_at(struct daemon *d, struct folder *f, const char *rest, bool with_below);

/* Return true if a share of a folder, or with NULL of any folder, has a guest of this name. */
bool guest_list_has_guest(struct daemon *d, const struct folder *only, const char *name);

/* Return true for a guest's folder whose original is on this computer. */
bool guest_list_has_original(struct daemon *d, struct folder *f);

/* Return true for a guest's folder that the user has never mounted.  A command about all folders
 * leaves it out, because the original has the same files. */
bool guest_list_is_hidden(struct daemon *d, struct folder *f);

/* Give each entry in the array "folders" of a status its "guests", or its "guest_of". */
void guest_list_add_status(struct daemon *d, const json_t *folders);

#endif
