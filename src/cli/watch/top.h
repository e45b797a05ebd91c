/* SPDX-License-Identifier: MIT */
/* top.h - peerfs top: transfers, rates and waiting reads */
#ifndef TOP_H
#define TOP_H

#include "config/exits.h"

struct top_options {
	const char *folder; /* NULL: all */
	int interval_ms;
	bool once;
};

/* Show samples until the user quits.  With once, with --json, or without a terminal, print one
 * sample, whose rates are measured over one interval. */
enum exits top_run(const struct top_options *options);

#endif
