/* SPDX-License-Identifier: MIT */
/*
 * purge_personal.h - the sealed copies of personal files that a purge erases
 *
 * These are the copies at and below the path that this computer can open, except the last one of
 * each file that it still has, or that another computer may have in an existing directory below the
 * path.  Removing their attributes leaves the bytes in the journals, which the purge then
 * overwrites.
 */
#ifndef PEERFS_PURGE_PERSONAL_H
#define PEERFS_PURGE_PERSONAL_H

#include "daemon/rpc/method.h"

struct purge_personal { /* zeroed at first */
	struct wr attributes; /* an array of struct personal_name */
	json_t *files; /* entries for "files" of the plan */
	uint64_t digest;
};

/* Find the copies for a request.  The caller calls purge_personal_fini() in any case. */
enum err purge_personal_plan(struct asked *a, struct purge_personal *ret) MUST_USE;
void purge_personal_fini(struct purge_personal *p);

/* Add the files and their totals to the JSON of a plan. */
void purge_personal_describe(const struct purge_personal *p, json_t *plan);

/* Remove the attributes, and flush that. */
enum err purge_personal_remove(struct host *h, const struct purge_personal *p) MUST_USE;

#endif
