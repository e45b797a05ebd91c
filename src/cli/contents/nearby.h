/* SPDX-License-Identifier: MIT */
/* nearby.h - the commands about what is here and what is elsewhere; all say what went wrong */
#ifndef NEARBY_H
#define NEARBY_H

#include "config/exits.h"
#include <stdbool.h>

struct nearby { /* as typed; NULL, false: not given */
	char **paths;
	int count;
	bool force, checked, unused, local;
	const char *device;
};
/* pin, unpin, fetch, evict, du, holders, why: that for each path. */
enum exits nearby_each(const char *command, const struct nearby *a);
enum exits nearby_keep(const struct nearby *a); /* PATH all|none */
enum exits nearby_copies(const struct nearby *a); /* PATH N */
enum exits nearby_scrub(const struct nearby *a); /* [NAME] */

/* Parse a number of copies, or report why it is invalid. */
enum exits nearby_parse_copies(const char *text, unsigned *ret);

#endif
