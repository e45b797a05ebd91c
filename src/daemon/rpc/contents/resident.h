/* SPDX-License-Identifier: MIT */
/*
 * resident.h - the daemon's side of what is here and what is elsewhere: pin, keep, evict, du, why,
 * wait, scrub
 *
 * No request takes much longer than a walk through the files that it is about: who wants to wait
 * asks again.  path: absolute, below a mount.  The fields of the answers are in peerfs-json(5).
 */
#ifndef RESIDENT_H
#define RESIDENT_H

#include "daemon/folders.h"
#include <jansson.h>

#define RESIDENT_WAIT_MS 500 /* of one request */
#define RESIDENT_STATUS_MS 200 /* that status spends on finding what is not safe */

/* Make a helper a keeper of the folder whose root is at path, or end that.  The device is named as
 * candidates.h describes. */
enum exits resident_keep_helper(struct daemon *d, const char *path, const char *device, bool yes,
				struct folders_say *say);
/* EV_FETCH, EV_PIN, EV_KEEP, EV_COPIES or EV_EVICT, whose inode is filled in here. */
enum exits resident_hold(struct daemon *d, const char *path, struct event *ev,
			 struct folders_say *say);
/* The files at and below a path, added up.  with_space adds "space" for a folder's root. */
enum exits resident_survey(struct daemon *d, const char *path, bool with_space, json_t **ret,
			   struct folders_say *say);
/* Who wrote a path, who has it, and what stands in its way. */
enum exits resident_why(struct daemon *d, const char *path, json_t **ret, struct folders_say *say);
struct resident_wait {
	const char *path; /* NULL: all folders */
	const char *what; /* "pushed", "pulled", "copies", "helper", "fetched", "evicted" */
	uint32_t copies;
};
/* "done": whether it is so by now.  EXIT_FALSE: it is pointless to wait. */
enum exits resident_wait(struct daemon *d, const struct resident_wait *w, json_t **ret,
			 struct folders_say *say);
/* Verify some more of a folder, behind the piece of that name (hex; NULL: from the first on). */
enum exits resident_scrub(struct daemon *d, const char *folder, const char *after, json_t **ret,
			  struct folders_say *say);
/* Answer "status" for a path: tell_path() with a directory's residency, copies and health. */
enum exits resident_status(struct daemon *d, const char *path, json_t **ret,
			   struct folders_say *say);
/* To the answer of "status": how safe each folder is.  With quick, no file is examined and the
 * space is not measured again. */
void resident_add_safety(struct daemon *d, json_t *status, bool quick);

#endif
