/* SPDX-License-Identifier: MIT */
/* web_receive.h - links through which an outsider adds files */
#ifndef PEERFS_WEB_RECEIVE_H
#define PEERFS_WEB_RECEIVE_H

#include "cli/web/web_call.h"

constexpr uint64_t WEB_RECEIVE_FILES_MAX = 10000; /* of one link, because empty files cost space */

struct web_receive_facts {
	const char *name; /* as web_receive_name() has returned it; NULL if it is invalid */
	uint64_t size;
	uint64_t limit, bytes, files; /* of the link, and what it has received */
};

enum web_receive_verdict {
	WEB_RECEIVE_ACCEPTED,
	WEB_RECEIVE_INVALID_NAME,
	WEB_RECEIVE_MARKER_NAME, /* it would make the directory a cache or a repository */
	WEB_RECEIVE_TOO_MANY,
	WEB_RECEIVE_TOO_LARGE,
};

/* Decide whether a link takes a file.  The directory's contents have no say. */
enum web_receive_verdict web_receive_judge(const struct web_receive_facts *facts);

/* Return the name under which a file is stored, to be freed, or NULL without memory.  Backslashes,
 * deceptive characters and bytes that are not UTF-8 become underscores.  So does a leading dot, so
 * that the file is visible, and is no rule file or repository. */
char *web_receive_name(const char *sent);

/* Add the "room" that a link has left to an object.  If the disk has less, add that as "disk_room".
 */
void web_receive_add_room(const struct web_call *call, const json_t *link, json_t *to);

/* These answer the calls "receive_open", "receive_check" and "receive_upload", whose credential is
 * a path below WEB_LINK_SEND.  Failures are as in web_backend.h. */
json_t *web_receive_open(const struct web_call *call);
json_t *web_receive_check(const struct web_call *call);
json_t *web_receive_upload(const struct web_call *call);

#endif
