/* SPDX-License-Identifier: MIT */
/* inputs.h - the configuration and the daemon's answers, which all checks share */
#ifndef INPUTS_H
#define INPUTS_H

#include "config/conf.h"
#include <jansson.h>

struct inputs {
	struct paths paths;
	int timeout_ms; /* for each step that may block */
	struct conf conf; /* zeroed if the file is invalid */
	char conf_error[CONF_WHY]; /* or "" */
	json_t *status; /* the daemon's answer to "status", or NULL */
	bool daemon_hangs; /* it is running, but has not answered */
	/*
	 * All folders of this device.  Each has "name", "store" and "last_mount".  One that the
	 * daemon has opened has the keys of "status", and "other_members".
	 */
	json_t *folders;
};

/* Fill in the rest after the caller has set paths and timeout_ms.  Prints and changes nothing. */
void inputs_gather(struct inputs *in);

void inputs_free(struct inputs *in);

/* Return true if the daemon has opened the folder. */
bool inputs_is_open(const json_t *folder);

/* Return true if the folder is meant to be mounted: it has a mount point, and the user has not
 * unmounted it. */
bool inputs_wants_mount(const struct inputs *in, const json_t *folder);

#endif
