/* SPDX-License-Identifier: MIT */
/* web_backend.h - call the daemon or run a peerfs command, from any thread */
#ifndef WEB_BACKEND_H
#define WEB_BACKEND_H

#include "cli/term/output.h"

#define WEB_BACKEND_READ_MAX (1U << 20) /* bytes of a version or of a command's output */

struct web_backend {
	int stop_fd; /* when it becomes readable, all waiting calls fail */
};

/*
 * These functions print nothing.  They return a new object, which has "error" (a message) and
 * "exit" (as in config/exits.h) after a failure.  Its strings need not be UTF-8.
 */

/* Make the object for a failure. */
json_t *web_backend_error(enum exits code, const char *format, ...) OUTPUT_PRINTF(2, 3);

/* Call a control method, and return its result. */
json_t *web_backend_ask(const struct web_backend *backend, const char *method,
			json_t *take_parameters);

/* Call "past_read", and return the contents as "lines". */
json_t *web_backend_read(const struct web_backend *backend, json_t *take_parameters);

/* Run this program with the arguments in a JSON array.  Returns its "exit" code, and the lines of
 * its "output" and its "errors". */
json_t *web_backend_run(const struct web_backend *backend, const json_t *arguments);

/* Start a program from the PATH with no blocked signals, and with output and errors going to the
 * two descriptors.  Returns 0 or an errno. */
int web_backend_spawn(char *const argv[], int out, int err, pid_t *ret);

#endif
