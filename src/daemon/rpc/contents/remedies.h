/* SPDX-License-Identifier: MIT */
/*
 * remedies.h - what can still be done about files whose authors have left
 *
 * This fetches and changes nothing.  It sets "restorable" in an object: whether
 * "restore --unreadable" may still help a file of VERDICT_NO_HOLDER.  It leaves the key out if
 * it cannot tell.  Call it without the lock.
 */
#ifndef PEERFS_REMEDIES_H
#define PEERFS_REMEDIES_H

#include "folder/host.h"
#include <jansson.h>

struct remedies_request {
	const struct inode_id *files; /* all such files; NULL: search for them */
	size_t count;
	const struct shown *top; /* of the search; NULL is the root */
	/* The folder's path, or NULL.  With it, a repository that lacks objects gets
	 * "git_directory", and "git_command" if a complete state of it is here.  That reads its
	 * history. */
	const char *folder_path;
};

void remedies_add(struct host *h, const struct remedies_request *request, json_t *to);

#endif
