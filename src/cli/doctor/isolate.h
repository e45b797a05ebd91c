/* SPDX-License-Identifier: MIT */
/* isolate.h - run a function in a child process, with a deadline */
#ifndef ISOLATE_H
#define ISOLATE_H

#include "base/err.h"
#include <jansson.h>

/*
 * Call work(arg) in a child process, and set *ret to the JSON object that it returns.  The child
 * cannot print anything, and its changes to memory are lost.
 *
 * Returns ERR_TIMEDOUT if there is no result after timeout_ms.  Any other error means that the
 * child could not be started or has crashed.
 */
enum err isolate_run(json_t *(*work)(const void *arg), const void *arg, int timeout_ms,
		     json_t **ret) MUST_USE;

#endif
