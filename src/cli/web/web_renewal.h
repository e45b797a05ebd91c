/* SPDX-License-Identifier: MIT */
/* web_renewal.h - a cookie that gives a browser its login back */
#ifndef PEERFS_WEB_RENEWAL_H
#define PEERFS_WEB_RENEWAL_H

#include "cli/web/web_call.h"

#define WEB_RENEWAL_PREFIX "/renew/"

/* Return true if a client has a cookie path of its own, which no other address can learn. */
bool web_renewal_is_bound(const char *address, bool has_proxy);

/* Answer the gate's method "renewal_secret". */
json_t *web_renewal_secret(const struct web_call *call);

/* Answer a POST request below WEB_RENEWAL_PREFIX, in the listener of a gateway. */
struct http_reply web_renewal_reply(const struct web_backend *backend,
				    const struct web_access *access,
				    const struct http_request *request);

#endif
