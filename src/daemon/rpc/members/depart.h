/* SPDX-License-Identifier: MIT */
/* depart.h - the daemon's side of "peerfs leave": nothing goes that only this device has */
#ifndef DEPART_H
#define DEPART_H

#include "daemon/folders.h"

struct depart_ask {
	const char *folder;
	bool check; /* only find out whether it may; else it is not mounted any more */
	bool force; /* whatever is lost */
	bool keep_files; /* the caller copies all files out, including the ignored ones */
	uint64_t edit_mark; /* host_edit_mark() before that copy, or 0 */
};
struct depart_result {
	bool heard; /* a member knows that this device has left, or there is none */
	uint64_t edit_mark;
};
/*
 * Retire this device, and remove its store.
 * EXIT_LAST_COPY: changes, or contents of the present tree, are on no member that is
 * connected; EXIT_REFUSED: it is the last admin of others; EXIT_TIME: a member does not answer.
 */
enum exits depart(struct daemon *d, const struct depart_ask *a, struct depart_result *ret,
		  struct folders_say *s);

#endif
