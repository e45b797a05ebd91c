/* SPDX-License-Identifier: MIT */
/* store_copy.h - make a verified, durable copy of a store that no daemon has open */
#ifndef STORE_COPY_H
#define STORE_COPY_H

#include "config/exits.h"
#include <stdint.h>

struct store_size {
	uint64_t files;
	uint64_t bytes; /* the sum of the files' sizes */
	uint64_t disk_bytes; /* what they take on the disk, which is less if they have holes */
};

/* Measure a store.  Errors are reported. */
enum exits store_copy_measure(const char *store, struct store_size *ret);

/*
 * Copy a store into the existing directory "to", with a progress bar.  Within one file system the
 * files are hard-linked instead.  On success, every copied file has been read back and compared,
 * and everything is on the disk.  Errors are reported, and leave a partial copy.
 */
enum exits store_copy(const char *from, const char *to, const struct store_size *size);

#endif
