/* SPDX-License-Identifier: MIT */
/*
 * hostload.h - tell when a refused change should wait for a checkpoint to be loaded
 *
 * The replica refuses changes with ERR_ROFS while it loads a checkpoint.  Programs do not expect
 * that error on a file system that was writable, so their requests wait and are repeated.  They
 * wait only for work on this device, never for a peer, and only in the first minute of a load.
 */
#ifndef HOSTLOAD_H
#define HOSTLOAD_H

#include <stdint.h>

#define HOSTLOAD_WAIT_MS UINT64_C(60000)

struct host;

/* Update the state, and return true if changes should wait.  Call this under the folder lock, at
 * least after each step. */
bool hostload_update(struct host *h);

/* Return the current period.  This takes no lock. */
uint64_t hostload_period(struct host *h);

/* Return true if a change that was begun in this period may have been refused because of a load. */
bool hostload_has_interfered(struct host *h, uint64_t period);

/* End all waits for the load that is running.  Call this under the folder lock. */
void hostload_end_waits(struct host *h);

#endif
