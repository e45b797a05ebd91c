/* SPDX-License-Identifier: MIT */
/* sample.h - ask the daemon for a sample, without waiting long for one that is stuck */
#ifndef SAMPLE_H
#define SAMPLE_H

#include "config/exits.h"
#include <jansson.h>

struct sample_failure {
	enum exits code; /* EXIT_NO_DAEMON if it is not running or does not answer */
	char text[600];
	bool timed_out; /* it has accepted the connection, but has not answered */
};

/* Call a control method without parameters on a new connection.  Returns the answer, or NULL and
 * the reason.  It prints nothing, and never starts the daemon. */
json_t *sample_take(const char *method, int timeout_ms, struct sample_failure *ret_failure);

#endif
