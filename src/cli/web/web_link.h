/* SPDX-License-Identifier: MIT */
/* web_link.h - links for outsiders */
#ifndef WEB_LINK_H
#define WEB_LINK_H

#include "cli/web/web_call.h"

#define WEB_LINK_ENDED "this link is wrong, has expired, or was withdrawn"

/* Return the link whose id starts a text, or NULL if it has expired or is not offered. */
json_t *web_link_find(const struct web_call *call, const char *text);

/* These answer the calls of their names.  Failures are as in web_backend.h. */
json_t *web_link_create(const struct web_call *call);
json_t *web_link_list(const struct web_call *call);
json_t *web_link_revoke(const struct web_call *call);
json_t *web_link_open(const struct web_call *call); /* the result is as of web_download_parse() */

#endif
