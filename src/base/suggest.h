/* SPDX-License-Identifier: MIT */
/* suggest.h - choose the word that a user most likely meant */
#ifndef SUGGEST_H
#define SUGGEST_H

#include "base/bytes.h"

struct suggestion {
	const char *typed;
	struct bytes best; /* empty until a candidate is close enough */
	size_t distance;
};

/* Count the insertions, deletions, substitutions and swaps of neighbours that turn a into b.
 * Case is ignored.  Return SIZE_MAX if either is too long for a word. */
size_t suggest_distance(struct bytes a, struct bytes b);

/* Make candidate the best suggestion if it is close to the typed word and closer than the others.
 * Start with a struct in which only "typed" is set. */
void suggest_consider(struct suggestion *s, struct bytes candidate);

#endif
