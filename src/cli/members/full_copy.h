/* SPDX-License-Identifier: MIT */
/* full_copy.h - whether set-up proposes a full copy of a folder on this device */
#ifndef PEERFS_FULL_COPY_H
#define PEERFS_FULL_COPY_H

#include <jansson.h>
#include <stdint.h>

struct full_copy {
	uint64_t bytes; /* that the copy still needs */
	uint64_t planned_bytes; /* that the other full copies on its disk still need */
	uint64_t free_bytes, disk_bytes;
	uint64_t keepers; /* confirmed copies on other devices; 0 if that is unknown */
};

bool full_copy_is_proposed(const struct full_copy *copy);

/* The next four functions read an answer to "survey", which may be NULL.  A sparse file counts by
 * its data. */
uint64_t full_copy_size(const json_t *survey);
uint64_t full_copy_absent(const json_t *survey);
/* Count the other keepers that are not silent. */
uint64_t full_copy_keepers(const json_t *survey);
/* Return the lowest number of those that have confirmed a file.  A default answer relies only on
 * this number, because a keeper may be full, stopped or still downloading. */
uint64_t full_copy_confirmed(const json_t *survey);

#endif
