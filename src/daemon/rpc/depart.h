/* SPDX-License-Identifier: MIT */
/* depart.h - the daemon's side of "peerfs leave": nothing goes that only this device has */
#ifndef DEPART_H
#define DEPART_H

#include "daemon/folders.h"

struct depart_ask {
	const char *folder;
	bool check; /* only find out whether it may; else it is not mounted any more */
	bool force; /* whatever is lost */
};
/*
 * Retire this device, and remove its store.  *heard: a member knows that it has left, or there is
 * none.  EXIT_LAST_COPY: changes, or contents of the present tree, are on no member that is
 * connected; EXIT_REFUSED: it is the last admin of others; EXIT_TIME: a member does not answer.
 */
enum exits depart(struct daemon *d, const struct depart_ask *a, bool *heard, struct folders_say *s);

#endif
