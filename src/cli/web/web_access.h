/* SPDX-License-Identifier: MIT */
/* web_access.h - the token, the checks of Host and Origin, and the security headers */
#ifndef WEB_ACCESS_H
#define WEB_ACCESS_H

#include "base/ids.h"
#include "cli/http/http.h"

#define WEB_ACCESS_HOST "127.0.0.1"
#define WEB_ACCESS_API "/api/" /* the paths that need the token */
#define WEB_ACCESS_TOKEN_LEN 64
#define WEB_ACCESS_FILE "/file/" /* the paths that are signed */
#define WEB_ACCESS_SIGNATURE_LEN 80

/* What --listen offers. */
struct web_access_share {
	char **folders;
	int count;
	bool uploads;
	int64_t login_ms; /* how long a login lasts */
	const char *proxy_origin; /* as browsers send it; NULL with a certificate */
};

struct web_access {
	const struct web_access_share *share; /* NULL for the local page, which has the rest */
	char token[WEB_ACCESS_TOKEN_LEN + 1];
	_Atomic unsigned port; /* 0 until the server listens */
};

struct web_access_signature {
	char text[WEB_ACCESS_SIGNATURE_LEN + 1];
};

/* The headers of every reply, for struct http_service. */
extern const char *const web_access_headers[];

/* Choose a new random token. */
void web_access_random(char ret[WEB_ACCESS_TOKEN_LEN + 1]);

/* Compare a text with such a token, in constant time. */
bool web_access_is_token(const char *text, const char *token);

/* Make the token of a login, with the key of its password. */
struct web_access_signature web_access_login(const struct hash *key);

/* Sign the part of a file's link that follows WEB_ACCESS_FILE and the signature. */
struct web_access_signature web_access_sign_link(const struct web_access *access, const char *rest);

/* Return true if a path, which may be NULL, is in a folder that the server offers.  With a share,
 * it must have the form FOLDER[/NAME]... */
bool web_access_covers(const struct web_access *access, const char *path);

/* Return NULL if a request may be served, or the reason why not. */
const char *web_access_refusal(const struct web_access *access, const struct http_request *request);

#endif
