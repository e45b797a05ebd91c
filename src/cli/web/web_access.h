/* SPDX-License-Identifier: MIT */
/* web_access.h - the token, the checks of Host and Origin, and the security headers */
#ifndef WEB_ACCESS_H
#define WEB_ACCESS_H

#include "base/ids.h"
#include "cli/http/http.h"
#include "cli/http/http_syntax.h"
#include "cli/web/web_backend.h"

#define WEB_ACCESS_HOST "127.0.0.1"
#define WEB_ACCESS_API "/api/" /* the paths that need the token */
#define WEB_ACCESS_TOKEN_LEN 64
#define WEB_ACCESS_FILE "/file/" /* the paths that are signed */
#define WEB_ACCESS_LINK "/link/" /* the paths for outsiders */
#define WEB_ACCESS_SIGNATURE_LEN 80
#define WEB_ACCESS_FILE_MS (INT64_C(12) * 3600 * 1000) /* the lifetime of a signed path */
#define WEB_ACCESS_EXPIRED "this link is wrong or has expired. Open the file in the page again."

/* What --listen offers. */
struct web_access_share {
	const char **folders;
	int count;
	bool uploads, edits, links;
	int64_t login_ms; /* how long a login lasts */
	const char *proxy_origin; /* as browsers send it; NULL with a certificate */
	struct http_syntax_network trusted; /* the clients that are served; zeroed: all */
	const char *password_file, *certificate_file, *key_file; /* each may be NULL */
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

/* Sign a subject now.  The part after its last slash does not count: the name at the end of a link
 * is only for the browser, and a proxy may encode it differently. */
struct web_access_signature web_access_sign(const struct hash *key, const char *subject);

/* Check the signature at the start of text.  If subject is NULL, it is the rest of the text. */
bool web_access_is_signed(const struct hash *key, const char *text, const char *subject,
			  int64_t lifetime_ms);

/* Return the relative "url" of a link that ends in rest, or a failure as in web_backend.h. */
json_t *web_access_sign_link(const struct web_backend *backend, const struct web_access *access,
			     const char *rest);

/* Return the token in the Authorization header of a request, or "". */
const char *web_access_bearer(const struct http_request *request);

/* Return the token of a request for WEB_ACCESS_API, and otherwise its path. */
const char *web_access_credential(const struct http_request *request);

/* Return true if a path, which may be NULL, is in a folder that the server offers.  With a share,
 * it must have the form FOLDER[/NAME]... */
bool web_access_covers(const struct web_access *access, const char *path);

/* Return NULL if a request may be served, or the reason why not. */
const char *web_access_refusal(const struct web_backend *backend, const struct web_access *access,
			       const struct http_request *request);

#endif
