/* SPDX-License-Identifier: MIT */
/* log_show.h - peerfs log: the daemon's log file and its journal entries, merged by time */
#ifndef LOG_SHOW_H
#define LOG_SHOW_H

#include "config/exits.h"
#include <stdint.h>

struct log_options {
	uint64_t lines; /* UINT64_MAX: all */
	bool follow;
	const char *unit; /* show this system unit instead of this device; may be NULL */
};

/* Print the end of the log.  With follow, go on until standard output is closed.  This does not
 * need the daemon. */
enum exits log_show(const struct log_options *options);

#endif
