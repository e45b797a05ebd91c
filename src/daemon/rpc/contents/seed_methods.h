/* SPDX-License-Identifier: MIT */
/* seed_methods.h - the control methods with which an adoption avoids downloads */
#ifndef PEERFS_SEED_METHODS_H
#define PEERFS_SEED_METHODS_H

#include "daemon/folders.h"
#include <jansson.h>

/* Store missing chunks of the file at path.  fd is a memfd with its contents from offset on. */
enum exits seed_methods_store(struct daemon *d, const char *path, int fd, uint64_t offset,
			      json_t **ret, struct folders_say *say);

/* Make all blocks durable that a folder has stored or downloaded. */
enum exits seed_methods_sync(struct daemon *d, const char *name, struct folders_say *say);

#endif
