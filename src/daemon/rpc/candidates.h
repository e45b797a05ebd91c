/* SPDX-License-Identifier: MIT */
/*
 * candidates.h - find the one device that a DEVICE argument means
 *
 * The argument is a name that the device has or had, or at least 8 digits of its ID.  Members
 * choose their own names, so an argument that fits several devices is refused.  No name contains a
 * slash, which makes the form "id/DIGITS" always available.
 */
#ifndef CANDIDATES_H
#define CANDIDATES_H

#include "daemon/folders.h"

#define CANDIDATES_MAX 8

struct candidate {
	struct node_member member;
	uint32_t folders; /* in which the command applies to it */
	bool by_rename; /* the argument fits only because the device renamed itself */
};

/* The caller sets argument and zeroes the rest. */
struct candidates {
	const char *argument;
	struct candidate at[CANDIDATES_MAX];
	uint32_t count;
	bool overflow;
	bool known; /* the argument fits some device, possibly one that was removed */
};

/* Consider one member of a folder.  applies tells whether the command can act on it there.  The
 * caller must not hold the folder's lock. */
void candidates_add(struct candidates *c, struct folder *f, const struct node_member *m,
		    bool applies);

/*
 * Choose the device to act on.  *ret is NULL if there is none.  Returns EXIT_USAGE, with a message
 * that lists the IDs, if the argument is ambiguous.
 */
enum exits candidates_choose(const struct candidates *c, const struct candidate **ret,
			     struct folders_say *say);

#endif
