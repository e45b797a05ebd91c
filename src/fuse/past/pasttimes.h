/* SPDX-License-Identifier: MIT */
/*
 * pasttimes.h - the instant that a name such as "2h" means to a process
 *
 * A program such as diff looks up the whole path of each file.  If every lookup read the clock, the
 * tree would shift during the walk.  If the first one were cached, later commands would get a stale
 * instant.  So each process reads the clock once, and keeps the result while it uses the tree.
 *
 * Any thread may call these functions.  now_usec is a time of clock_usec().
 */
#ifndef PASTTIMES_H
#define PASTTIMES_H

#include "base/bytes.h"
#include <sys/types.h>

/* A process gets a new instant after the tree has been unused for this long with nothing open. */
#define PASTTIMES_IDLE_USEC (UINT64_C(2) * 1000 * 1000)
#define PASTTIMES_MAX 128 /* pairs of a process and a name; the least recently used is dropped */

struct pasttimes;

struct pasttimes *pasttimes_new(void); /* NULL: no memory */
void pasttimes_free(struct pasttimes *t); /* accepts NULL */

/* Return the instant that a name means to a process.  fresh_ms is what it means by the clock. */
int64_t pasttimes_resolve(struct pasttimes *t, pid_t process, struct bytes name, int64_t fresh_ms,
			  uint64_t now_usec);

/* Note a request in the tree of an instant.  opens is 1 if it opens a file or directory, -1 if it
 * closes one, and otherwise 0. */
void pasttimes_use(struct pasttimes *t, int64_t instant_ms, int opens, uint64_t now_usec);

#endif
