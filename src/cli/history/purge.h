/* SPDX-License-Identifier: MIT */
/* purge.h - peerfs purge */
#ifndef PURGE_H
#define PURGE_H

#include "config/exits.h"

struct purge_options {
	const char *path;
	const char *timeout; /* or NULL */
	bool yes, dry_run;
};
enum exits purge_run(const struct purge_options *options);
/* End this keeper's wait before another device's purge. */
enum exits purge_allow(const char *folder);

#endif
