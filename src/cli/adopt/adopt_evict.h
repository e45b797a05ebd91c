/* SPDX-License-Identifier: MIT */
/* adopt_evict.h - evict the contents that were stored only to verify the removal of an original */
#ifndef PEERFS_ADOPT_EVICT_H
#define PEERFS_ADOPT_EVICT_H

#include "cli/adopt/adopt_job.h"

/* Return true if a file of the folder lacks contents on this device.  The file is not opened,
 * because that may download it. */
bool adopt_evict_is_absent(int dir, const char *name);

/* Ask the daemon to evict a file that this process has closed.  It stays if it is pinned or kept
 * here, or if another program still has it open at the deadline, a time of clock_usec(). */
void adopt_evict_file(struct adopt_job *job, int dir, const char *name, uint64_t deadline);

/* Wait until the daemon has finished those evictions. */
void adopt_evict_wait(struct adopt_job *job);

#endif
