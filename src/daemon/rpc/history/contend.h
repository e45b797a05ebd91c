/* SPDX-License-Identifier: MIT */
/* contend.h - conflicts: listed with whose they are and what both sides had, and ended */
#ifndef CONTEND_H
#define CONTEND_H

#include "daemon/folders.h"
#include <jansson.h>

json_t *contend_list(struct daemon *d); /* NULL: no memory */
const char *contend_kind_text(enum conflict_kind kind); /* such as "edited twice" */
/*
 * End the conflicts at absolute paths, with all also those below; of each what keep says stays:
 * "mine", "theirs", "both", "base", or the name of one.  The folder's conflicts are gone through
 * once.  EXIT_DONE if any has ended: *ret tells what has not.
 */
struct contend_ask {
	const char *const *paths;
	uint32_t count; /* at least 1 */
	const char *keep;
	bool all;
	bool whole_directories; /* each path is a directory of which one side stays */
	bool again; /* choose among the sides that it had at the previous choice */
	bool runs_git; /* the caller finishes the "repositories" of the answer */
	bool has_run_git; /* it has merged reftables, so a path may have no conflict left */
};
enum exits contend_resolve(struct daemon *d, const struct contend_ask *a, json_t **ret,
			   struct folders_say *say);

#endif
