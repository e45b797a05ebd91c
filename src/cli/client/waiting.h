/* SPDX-License-Identifier: MIT */
/* waiting.h - wait until the daemon has reached a goal, with a progress bar on a terminal */
#ifndef WAITING_H
#define WAITING_H

#include "config/exits.h"
#include <stdint.h>

enum waiting_goal {
	WAITING_FETCHED,
	WAITING_EVICTED,
	WAITING_PUSHED,
	WAITING_PULLED,
	WAITING_COPIES,
	WAITING_HELPER,
};

/*
 * Wait for a goal below an absolute path, or in all folders if path is NULL.  copies is used with
 * WAITING_COPIES.  Returns EXIT_TIME, without a message, once clock_usec() passes deadline_usec.
 * Other errors are reported.
 */
enum exits waiting_for(enum waiting_goal goal, const char *path, unsigned copies,
		       uint64_t deadline_usec);

#endif
