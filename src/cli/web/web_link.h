/* SPDX-License-Identifier: MIT */
/*
 * web_link.h - links for outsiders
 *
 * A link is a record of gateway_link.h.  The functions that return an object report failures as in
 * web_backend.h, unless they say otherwise.
 */
#ifndef WEB_LINK_H
#define WEB_LINK_H

#include "cli/gateway/gateway_link.h"
#include "cli/web/web_call.h"

#define WEB_LINK_SEND "/send/" /* the paths of links that receive; the id follows */
#define WEB_LINK_ID_LEN GATEWAY_LINK_ID_LEN
#define WEB_LINK_DAYS_MAX 366
#define WEB_LINK_ENDED "this link is wrong, has expired, or was withdrawn"
#define WEB_LINK_EXPIRED "this link has expired"
#define WEB_LINK_SUSPENDED                                                                         \
	"this link is suspended, because its file or directory was moved or removed"
#define WEB_LINK_NOT_READY "the server is not ready. Try again later."

/* Return the link for reading whose id starts a text, or NULL if it has ended.  It may be
 * suspended. */
json_t *web_link_find(const struct web_call *call, const char *text);

/* Make a link to a path for the call's login, or without one for the command.  If limit is not 0,
 * the link receives so many bytes into that directory, and nothing can be read through it. */
json_t *web_link_make(const struct web_call *call, const char *path_hex, uint64_t seconds,
		      uint64_t limit);

/* These answer the calls of their names.  A call without a login is the command's, and concerns all
 * links.  A listed link is "refused" while this device may not serve it.  One that is "suspended"
 * has the id of the reason there, and its "reason" and "purpose" (gateway_link.h). */
json_t *web_link_create(const struct web_call *call);
json_t *web_link_list(const struct web_call *call);
json_t *web_link_revoke(const struct web_call *call);
json_t *web_link_resume(const struct web_call *call);

/* Answer "link_open".  The result is as of web_download_parse(), with the id of the "entry". */
json_t *web_link_open(const struct web_call *call);

/* Start a thread that looks at all links of a gateway from time to time (G13). */
void web_link_start_reviews(struct web_access_share *share);

/* Append the paths that the zip of a link to a directory may have.  Each is relative, and ends with
 * a NUL.  Returns false if they cannot be decided now. */
bool web_link_list_contents(const struct web_call *call, const json_t *link, struct wr *to);

/* Answer "link_contents": write those paths to the call's socket. */
json_t *web_link_contents(const struct web_call *call);

/* Return the receiving link whose path is the call's credential. */
json_t *web_link_open_receiving(const struct web_call *call);

/* Lock a link against other calls and gateways, until the returned descriptor is closed.  Returns
 * -1 if it is locked already, or has ended. */
int web_link_lock(const struct web_call *call, const json_t *link);

/* Return the "bytes" and "files" that a link has received, or NULL if they cannot be read. */
json_t *web_link_received(const struct web_call *call, const json_t *link);

/* Store such an object.  The caller has the link's lock. */
enum err web_link_set_received(const struct web_call *call, const json_t *link,
			       const json_t *received) MUST_USE;

#endif
