/* SPDX-License-Identifier: MIT */
/* browse.h - one page of a directory, with where the contents of each entry are */
#ifndef BROWSE_H
#define BROWSE_H

#include "daemon/folders.h"
#include <jansson.h>

#define BROWSE_PAGE 100 /* entries in one answer, at most */

struct browse_request {
	const char *path; /* absolute, below a mount */
	const char *after; /* list only the names after this one, in byte order; or NULL */
	const char *prefix; /* list only the names that start with this; or NULL */
};

/* Answer the control method "list", which peerfs-control(5) describes. */
enum exits browse_list(struct daemon *d, const struct browse_request *request, json_t **ret,
		       struct folders_say *say);

#endif
