/* SPDX-License-Identifier: MIT */
/* waiting.h - wait until the daemon has reached a goal, with a progress bar on a terminal */
#ifndef WAITING_H
#define WAITING_H

#include "codec/member.h"
#include "config/exits.h"
#include <jansson.h>
#include <stdint.h>

enum waiting_goal {
	WAITING_FETCHED,
	WAITING_EVICTED,
	WAITING_PUSHED,
	WAITING_PULLED,
	WAITING_COPIES,
	WAITING_HELPER,
};

struct waiting_limit {
	uint64_t deadline_usec; /* of clock_usec(), or UINT64_MAX */
	bool awaits_room; /* give a full keeper some time to thin its history */

	/* After EXIT_TIME: */
	bool is_unanswered; /* the daemon has not answered the last request */
	char checking[MEMBER_NAME_MAX + 1]; /* a keeper whose check has not finished, or "" */
};

/*
 * Wait for a goal below an absolute path, or in all folders if path is NULL.  copies is used with
 * WAITING_COPIES.  Returns EXIT_TIME, without a message, at the deadline.  Other errors are
 * reported.
 */
enum exits waiting_within(enum waiting_goal goal, const char *path, unsigned copies,
			  struct waiting_limit *limit);

/* The same with a plain deadline. */
enum exits waiting_for(enum waiting_goal goal, const char *path, unsigned copies,
		       uint64_t deadline_usec);

/* Return how long to wait for the daemon's answer, or -1 without a deadline.  That lasts a little
 * beyond the deadline, so that even a timeout of 0 gets an answer. */
int waiting_patience_ms(uint64_t deadline_usec);

/* Call a method as client_once() does.  Returns EXIT_TIME, without a message, if it takes longer
 * than waiting_patience_ms(). */
enum exits waiting_ask(const char *method, json_t *take_parameters, struct waiting_limit *limit,
		       json_t **ret);

#endif
