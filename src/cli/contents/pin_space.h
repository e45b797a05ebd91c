/* SPDX-License-Identifier: MIT */
/* pin_space.h - refuse a pin whose contents can never fit on this device's disk */
#ifndef PEERFS_PIN_SPACE_H
#define PEERFS_PIN_SPACE_H

#include "config/exits.h"
#include <stdint.h>

struct pin_space { /* in bytes */
	uint64_t absent; /* of the new pin */
	uint64_t absent_elsewhere; /* of the folder's other pins */
	uint64_t free;
	uint64_t stored; /* all contents of the folder on this disk */
	uint64_t staying; /* those that cannot be evicted, or belong to the new pin */
};

/* Return the bytes that the new pin can still download, if the rest of the cache is evicted. */
uint64_t pin_space_room(const struct pin_space *s);

/* Print both sizes and return EXIT_NO_SPACE if an absolute path cannot be pinned for lack of space.
 * This needs no other device. */
enum exits pin_space_check(const char *path);

#endif
