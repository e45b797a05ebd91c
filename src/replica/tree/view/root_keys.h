/* SPDX-License-Identifier: MIT */
/* root_keys.h - step through the names of the root's extended attributes that have a prefix */
#ifndef PEERFS_ROOT_KEYS_H
#define PEERFS_ROOT_KEYS_H

#include "replica/tree/view/view.h"

struct root_keys {
	struct view *view;
	const char *prefix;
	char key[XATTR_NAME_MAX_BYTES + 1]; /* the current name; "" at first */
	enum err error; /* why the walk has ended early */
};

/* Go to the next name, or return false.  The attributes may change between two calls. */
bool root_keys_next(struct root_keys *keys);

#endif
