/* SPDX-License-Identifier: MIT */
/* nearby.h - the commands about what is here and what is elsewhere; all say what went wrong */
#ifndef NEARBY_H
#define NEARBY_H

#include "config/exits.h"
#include <stdbool.h>

struct nearby { /* as typed; NULL, false: not given */
	char **paths;
	int count;
	bool force, checked, local, pushed, pulled, helper;
	const char *copies, *timeout, *device;
};
/* pin, unpin, fetch, evict, du, holders, why: that for each path. */
enum exits nearby_each(const char *command, const struct nearby *a);
enum exits nearby_keep(const struct nearby *a); /* PATH all|none */
enum exits nearby_copies(const struct nearby *a); /* PATH N */
enum exits nearby_wait(const struct nearby *a); /* [PATH] */
enum exits nearby_scrub(const struct nearby *a); /* [NAME] */

#endif
