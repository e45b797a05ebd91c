/* SPDX-License-Identifier: MIT */
/*
 * preload.h - read the index into the page cache in disk order, ahead of its scans
 *
 * This is only a hint.  It reports no errors, and no result depends on it.
 */
#ifndef PRELOAD_H
#define PRELOAD_H

#include "base/bytes.h"

struct preload;
/* Create a preloader for the index file at path.  The string must outlive the preloader.
 * "memory" is the machine's memory in bytes.  Returns NULL if the allocation fails. */
struct preload *preload_new(const char *path, uint64_t memory);
void preload_free(struct preload *p); /* accepts NULL */

/* Read a newly opened index at once, if it is small. */
void preload_if_small(struct preload *p, uint64_t index_bytes);
/* Note that the search for a key has waited for the disk.  Returns true if that has started a pass.
 * Call it from one thread at a time. */
bool preload_missed(struct preload *p, struct bytes key, uint64_t index_bytes);

/* One other thread calls preload_step() while a pass is running.  A step reads a few MiB. */
bool preload_is_running(const struct preload *p);
void preload_step(struct preload *p);

#endif
