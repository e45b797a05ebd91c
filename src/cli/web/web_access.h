/* SPDX-License-Identifier: MIT */
/* web_access.h - the token, the checks of Host and Origin, and the security headers */
#ifndef WEB_ACCESS_H
#define WEB_ACCESS_H

#include "cli/http/http.h"

#define WEB_ACCESS_HOST "127.0.0.1"
#define WEB_ACCESS_API "/api/" /* the paths that need the token */
#define WEB_ACCESS_TOKEN_LEN 64

struct web_access {
	char token[WEB_ACCESS_TOKEN_LEN + 1];
	_Atomic unsigned port; /* 0 until the server listens */
};

/* The headers of every reply, for struct http_service. */
extern const char *const web_access_headers[];

/* Choose a new random token. */
void web_access_init(struct web_access *access);

/* Return NULL if a request may be served, or the reason why not. */
const char *web_access_refusal(const struct web_access *access, const struct http_request *request);

#endif
