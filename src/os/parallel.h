/* SPDX-License-Identifier: MIT */
/* parallel.h - make slow system calls side by side */
#ifndef PEERFS_PARALLEL_H
#define PEERFS_PARALLEL_H

#include <stddef.h>

#define PARALLEL_THREADS_MAX 32U

/*
 * Call work in that many threads at once, and return when all calls have.  The caller is one of the
 * threads; the others get the name.  There are fewer calls if threads cannot be started, or the
 * number is above the limit, so each call must go on until no work is left.
 */
void parallel_run(const char *name, size_t threads, void (*work)(void *arg), void *arg);

#endif
