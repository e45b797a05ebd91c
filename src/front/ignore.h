/* SPDX-License-Identifier: MIT */
/* ignore.h - lists of patterns as gitignore(5) has them, and the paths that they match */
#ifndef IGNORE_H
#define IGNORE_H

#include "base/bytes.h"
#include <stdbool.h>

struct ignore;
/* Any bytes will do, and are copied; a line that means nothing matches nothing.  NULL: no memory.
 */
struct ignore *ignore_parse(struct bytes text);
void ignore_free(struct ignore *l); /* accepts NULL */
bool ignore_is_empty(const struct ignore *l); /* accepts NULL */

struct ignore_match { /* the line that decides */
	uint32_t list, line; /* from 0; from 1, and 0 if none does */
	struct bytes pattern; /* as written; borrowed from its list */
};
/*
 * Whether a path is ignored: by the last line that matches it, of the last list that has one, or
 * because a directory above it is.  path: its names, each with a NUL behind it.  A list may be
 * NULL.  The work is polynomial in the lengths of pattern and path.
 */
bool ignore_match(struct ignore *const *lists, uint32_t count, struct bytes path, bool is_dir,
		  struct ignore_match *ret);

#endif
