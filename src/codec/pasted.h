/* SPDX-License-Identifier: MIT */
/* pasted.h - find an invitation in text that was copied from a mail or a chat */
#ifndef PASTED_H
#define PASTED_H

#include "codec/pairing.h"

/* In a printed list, each invitation is followed by this mark and the length of the list. */
#define PASTED_COUNT_MARK '/'

/* The first one is also followed by "/SIZE,PLACE" for each folder, and by a last slash. */
#define PASTED_HINT_MAX (24 + 3 * sizeof(((struct offer *)0)->place)) /* for one folder */

/* The whole line ends with this if the joiner is its issuer's own computer.  Older releases skip
 * it.  The hint of a single folder follows it, because they would take that for a count. */
#define PASTED_OWN_MARK "+own"

/* Write those hints, and return their end.  out has PASTED_HINT_MAX bytes for each offer. */
char *pasted_print_hints(const struct offer *offers, size_t count, char *out);

enum pasted_result {
	PASTED_NONE, /* nothing starts like an invitation */
	PASTED_DAMAGED,
	PASTED_NEWER, /* made by a newer version of peerfs */
	PASTED_PARTIAL, /* a list lacks some of its invitations */
	PASTED_FOUND,
	PASTED_SEVERAL, /* different invitations to one folder, or more than OFFERS_MAX */
};

/* Copy the valid invitations in text to *list, without repetitions.  Use them only if the result is
 * PASTED_FOUND, but erase them in any case.  *ret_end is the offset after the last. */
enum pasted_result pasted_find_invitations(struct bytes text, struct offers *list, size_t *ret_end);

#endif
