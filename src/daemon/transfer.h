/* SPDX-License-Identifier: MIT */
/*
 * transfer.h - pass a handover (handover.h) to another process
 *
 * A daemon that replaces itself by exec() keeps its confinement and its control group.  To open a
 * store that it may not reach, or to move into a systemd unit, it needs a new process as successor.
 * That process receives the descriptors that exec() would have kept, under the same numbers.
 */
#ifndef TRANSFER_H
#define TRANSFER_H

#include "base/err.h"

/* Create the two ends of a transfer.  Returns false and sets errno on failure. */
bool transfer_open(int ends[2]);

/* Queue the descriptors.  They stay open in the socket after this process has exited. */
enum err transfer_send(int end, int handover) MUST_USE;

/*
 * Wait for the descriptors, and set *handover.  The caller may have only one other descriptor above
 * standard error, *own, which is given a new number unless it is -1.  Returns ERR_CLOSED if the
 * sender exited without sending.
 */
enum err transfer_receive(int take_end, int *own, int *handover) MUST_USE;

#endif
