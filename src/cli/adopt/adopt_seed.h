/* SPDX-License-Identifier: MIT */
/* adopt_seed.h - give the daemon an original's contents, so that it need not download them */
#ifndef ADOPT_SEED_H
#define ADOPT_SEED_H

#include "cli/adopt/adopt_job.h"

/*
 * Let the daemon take the missing contents of copy, a regular file in the folder, from original.
 * Return ADOPT_DIFFERENT if the two are known to differ, EINTR if the job has stopped, and
 * otherwise 0.  That does not mean that they are equal, or that anything was stored.
 */
int adopt_seed(struct adopt_job *job, int original, int copy);

/* Return true if a file of this size equals a version in an answer to "former_entries".  The daemon
 * compares hashes, and downloads no contents. */
bool adopt_seed_equals(struct adopt_job *job, int original, off_t size, const json_t *version);

#endif
