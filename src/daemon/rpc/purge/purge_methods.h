/* SPDX-License-Identifier: MIT */
/* purge_methods.h - the control method of peerfs purge */
#ifndef PURGE_METHODS_H
#define PURGE_METHODS_H

#include "daemon/folders.h"
#include <jansson.h>

struct purge_methods_request {
	const char *path;
	bool start; /* otherwise only say what would be erased */
	const char *expected; /* with start: the "plan" of an earlier answer, or NULL */
};
enum exits purge_methods_run(struct daemon *d, const struct purge_methods_request *request,
			     json_t **ret, struct folders_say *say);

/* Wait for half a second, or until the last purge is complete, and describe its state.
 * is_for_remains is the key "remains" of the plan. */
enum exits purge_methods_wait(struct daemon *d, const char *folder, bool is_for_remains,
			      json_t **ret, struct folders_say *say);

#endif
