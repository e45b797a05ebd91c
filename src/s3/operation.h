/* SPDX-License-Identifier: MIT */
/* operation.h - carry out one call as requests to the server, with retries */
#ifndef OPERATION_H
#define OPERATION_H

#include "s3/s3_verdict.h"
#include <pthread.h>

/* The settings, and what the server has corrected.  All threads share it. */
struct operation_target {
	const struct s3_settings *settings;
	pthread_mutex_t mutex;
	struct s3_route route;
	int64_t clock_offset; /* seconds by which the server's clock is ahead */
	bool is_confirmed; /* the last request succeeded */
	bool needs_md5; /* MD5 is slow, so it is sent only after the server has asked for it */
};

void operation_target_init(struct operation_target *t, const struct s3_settings *settings);

struct operation {
	struct operation_target *target;
	struct exchange *exchange;
	const struct s3_call *call;
	struct bytes body;
	const uint64_t *deadline; /* on clock_usec(); on_data() may move it */
	int cancel_fd; /* the call ends when this becomes readable */
	bool (*on_request)(void *arg); /* called before each request; false ends the call */
	response_sink *on_data; /* receives the range or the page */
	void *arg;
};

/* The result is ERR_CLOSED if the call was cancelled. */
struct verdict operation_run(const struct operation *op);

#endif
