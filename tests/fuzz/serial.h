/* SPDX-License-Identifier: MIT */
/*
 * serial.h - run a host on one thread, with a simulated clock and seeded random numbers
 *
 * The linker options in FUZZ_SERIAL_WRAPS put this module in place of the thread pools, the clocks,
 * the random seeds and the preallocation of disk space.  The threads that commit the index and
 * rewrite packs never start, so the index stays in memory and each start replays the journal.
 */
#ifndef SERIAL_H
#define SERIAL_H

#include "folder/host.h"

/* Set the monotonic clock and restart the random numbers.  The wall clock has a fixed offset. */
void serial_reset(uint64_t usec);

/* Open a host as host_open() does.  A failure ends the program. */
struct host *serial_open(const struct host_config *c);

/* Run the jobs that were submitted to the pools, in order, until none is left. */
void serial_run_jobs(void);

/* Advance the clock, and run the ticks that are due then, up to a limit. */
void serial_wait(struct host *h, uint64_t usec);

#endif
