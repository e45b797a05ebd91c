/* SPDX-License-Identifier: MIT */
/* join_wait.h - wait for the outcome of a join, and explain why no inviter has answered */
#ifndef JOIN_WAIT_H
#define JOIN_WAIT_H

#include "codec/circuit_wire.h"
#include "codec/wire.h"
#include <pthread.h>

struct join_wait {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	bool patient; /* wait the full time, even if the inviter is known to be offline */
	bool done;
	enum err err;
	char text[128]; /* of a refusal */
	enum circuit_reason
		reason; /* the most telling answer since a relay last granted a circuit */
	char relay[WIRE_ADDR_MAX]; /* which gave it */
	uint64_t offline_usec; /* since when relays report the inviter as offline, or 0 */
};

void join_wait_init(struct join_wait *w, bool patient);

/* The callbacks of struct loop_folder, whose arg is the struct join_wait. */
void join_wait_on_joined(void *arg, enum err err, const char *text);
void join_wait_on_relay(void *arg, const char *addr, enum circuit_reason reason);

/* Wait for the outcome and return it, or return ERR_TIMEDOUT. */
enum err join_wait_run(struct join_wait *w) MUST_USE;

/* Write the message for ERR_TIMEDOUT.  own is the list of this device's addresses. */
void join_wait_explain(const struct join_wait *w, const struct invitation *i, const char *own,
		       char *text, size_t size);

#endif
