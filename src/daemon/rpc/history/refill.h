/* SPDX-License-Identifier: MIT */
/* refill.h - bring back the files of a moved directory that another device emptied */
#ifndef REFILL_H
#define REFILL_H

#include "folder/hosthistory.h"
#include "replica/tree/query/emptied.h"

/*
 * Restore the lost entries below a directory, and count them in *ret_count.  No entry is replaced.
 * If one cannot be restored, the others still are, and the first error is returned.  A second call
 * then restores the rest.  Call this without the lock.
 */
enum err refill_directory(struct host *h, const struct shown *dir, const struct emptied *sides,
			  uint64_t *ret_count) MUST_USE;

#endif
