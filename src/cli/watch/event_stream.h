/* SPDX-License-Identifier: MIT */
/* event_stream.h - peerfs events: print what the daemon pushes, across its restarts */
#ifndef EVENT_STREAM_H
#define EVENT_STREAM_H

#include "config/exits.h"

struct event_options {
	const char *folder; /* NULL: all */
	bool notify;
	bool only_changes;
	const char *program; /* sends the notifications; NULL: notify-send */
};

/* Print events until standard output is closed.  While no daemon is running, wait for one. */
enum exits event_stream_run(const struct event_options *options);

#endif
