/* SPDX-License-Identifier: MIT */
/*
 * busypoll.h - poll briefly for the next request instead of sleeping, while that succeeds
 *
 * A program that works through many files sends its next request a few microseconds after a reply.
 * To put a CPU to sleep and wake it again takes longer than that, and costs as much CPU time.
 *
 * Polling is a waste if the program pauses, or if it is waiting for the poller's own CPU.  Each
 * failure therefore suspends polling for four times as many requests as the one before, and each
 * success halves that number.  Polling continues only while about two of three attempts succeed.
 *
 * There is no locking.  A zeroed struct is valid.
 */
#ifndef BUSYPOLL_H
#define BUSYPOLL_H

#include <stdint.h>

#define BUSYPOLL_USEC 50 /* the longest attempt */
#define BUSYPOLL_PAUSE_MAX 256 /* calls without an attempt */

struct busypoll {
	uint32_t pause; /* the length of the last pause, halved for each success since */
	uint32_t left; /* of the current pause */
};

/* Call is_ready() until it returns true or BUSYPOLL_USEC have passed.  In a pause, do nothing. */
void busypoll_wait(struct busypoll *b, bool (*is_ready)(void *arg), void *arg);

#endif
