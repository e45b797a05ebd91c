// SPDX-License-Identifier: MIT
/*
 * web_access.c - the token, the checks of Host and Origin, and the security headers
 *
 * Other users can connect to the port, and any web site can make the user's browser do so.
 *
 *  1. All data and all actions need the token.  The page's own files are the same for everybody.
 *  2. The token is sent in the Authorization header.  A browser would send a cookie to every port
 *     of the host, and so to the servers of other users.
 *  3. Host must name this server, so a site cannot reach it under its own name (DNS rebinding).
 *  4. Origin, if there is one, must be this server.
 */
#include "cli/web/web_access.h"
#include "base/ids.h"
#include "os/rand.h"
#include <sodium.h>

#define HTTP_PORT 80

static const char policy[] =
	"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
	"connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
	"worker-src 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/* clang-format off */
const char *const web_access_headers[] = {
	"Content-Security-Policy", policy,
	"X-Content-Type-Options", "nosniff",
	"Referrer-Policy", "same-origin",
	"Cross-Origin-Opener-Policy", "same-origin",
	"Cross-Origin-Resource-Policy", "same-origin",
	"Cache-Control", "no-store",
	NULL,
};
/* clang-format on */

void web_access_init(struct web_access *access)
{
	uint8_t secret[WEB_ACCESS_TOKEN_LEN / 2];

	rand_seed(secret);
	ids_hex(BYTES_OF(secret), access->token);
	access->port = 0;
}

/* Return what follows prefix in text, or "" if text is NULL or does not start with it. */
static const char *after(const char *text, const char *prefix)
{
	return text && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : "";
}

static bool is_own_host(const char *host, unsigned port)
{
	static const char *const names[] = {WEB_ACCESS_HOST, "localhost"};
	char expected[32];

	for (size_t i = 0; host && i < ARRAY_LEN(names); i++) {
		(void)snprintf(expected, sizeof(expected), "%s:%u", names[i], port);
		if (strcmp(host, expected) == 0 ||
		    (port == HTTP_PORT && strcmp(host, names[i]) == 0))
			return true;
	}
	return false;
}

const char *web_access_refusal(const struct web_access *access, const struct http_request *request)
{
	const char *host = http_header(request, "Host");
	const char *origin = http_header(request, "Origin");
	const char *token = after(http_header(request, "Authorization"), "Bearer ");

	if (!is_own_host(host, access->port))
		return "wrong host. Open the link that peerfs web shows. If you forward the port, "
		       "use the same number at both ends.";
	if (origin && strcmp(after(origin, "http://"), host) != 0)
		return "requests from other sites are refused";
	if (!bytes_prefix(bytes_text(request->path), bytes_text(WEB_ACCESS_API)))
		return NULL;
	if (strlen(token) != WEB_ACCESS_TOKEN_LEN ||
	    sodium_memcmp(token, access->token, WEB_ACCESS_TOKEN_LEN) != 0)
		return "wrong or missing token. Open the link that peerfs web shows.";
	return NULL;
}
