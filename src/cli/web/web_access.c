// SPDX-License-Identifier: MIT
/*
 * web_access.c - the token, the checks of Host and Origin, and the security headers
 *
 * Other users can connect to the port, and any web site can make the user's browser do so.
 *
 *  1. All data and all actions need the token.  The page's own files are the same for everybody.
 *  2. The token is sent in the Authorization header.  A browser would send a cookie to every port
 *     of the host, and so to the servers of other users.  web_renewal.c has the only cookie.
 *  3. Host must name this server, so a site cannot reach it under its own name (DNS rebinding).
 *  4. Origin, if there is one, must be this server.
 *  5. A picture or a download cannot send a header.  Its link is signed instead, for one file and
 *     a limited time.
 *
 * With --listen, web_gate.c checks tokens and links, and TLS replaces rule 3.  A signature is the
 * time of signing and a keyed hash.
 */
#include "cli/web/web_access.h"
#include "base/hash.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/paths.h"
#include "os/rand.h"
#include <sodium.h>

#define HTTP_PORT 80

static const char policy[] =
	"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
	"media-src 'self'; frame-src 'self'; "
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
	"X-Accel-Buffering", "no", /* with a full buffer, nginx pauses beyond the idle timeout */
	NULL,
};
/* clang-format on */

void web_access_random(char ret[WEB_ACCESS_TOKEN_LEN + 1])
{
	uint8_t secret[WEB_ACCESS_TOKEN_LEN / 2];

	rand_seed(secret);
	ids_hex(BYTES_OF(secret), ret);
}

bool web_access_is_token(const char *text, const char *token)
{
	return strlen(text) == WEB_ACCESS_TOKEN_LEN &&
	       sodium_memcmp(text, token, WEB_ACCESS_TOKEN_LEN) == 0;
}

/* ---- signatures ---- */

static struct web_access_signature sign(const struct hash *key, int64_t time_ms,
					const char *subject)
{
	const char *slash = strrchr(subject, '/');
	const size_t len = slash ? (size_t)(slash + 1 - subject) : strlen(subject);
	struct web_access_signature signature;
	struct hash timed_key, mac;
	uint8_t time[8];

	bytes_put_be64(time, (uint64_t)time_ms);
	hash_keyed(key->b, BYTES_OF(time), &timed_key);
	hash_keyed(timed_key.b, (struct bytes){(const uint8_t *)subject, len}, &mac);
	ids_hex(BYTES_OF(time), signature.text);
	ids_hex(BYTES_OF(mac.b), signature.text + 2 * sizeof(time));
	return signature;
}

struct web_access_signature web_access_sign(const struct hash *key, const char *subject)
{
	return sign(key, clock_wall_ms(), subject);
}

bool web_access_is_signed(const struct hash *key, const char *text, const char *subject,
			  int64_t lifetime_ms)
{
	char digits[17] = "";

	if (strlen(text) < WEB_ACCESS_SIGNATURE_LEN)
		return false;
	memcpy(digits, text, sizeof(digits) - 1);
	const int64_t time_ms = strtoll(digits, NULL, 16);
	const struct web_access_signature right =
		sign(key, time_ms, subject ? subject : text + WEB_ACCESS_SIGNATURE_LEN);

	return sodium_memcmp(text, right.text, WEB_ACCESS_SIGNATURE_LEN) == 0 &&
	       llabs(clock_wall_ms() - time_ms) < lifetime_ms;
}

json_t *web_access_sign_link(const struct web_backend *backend, const struct web_access *access,
			     const char *rest)
{
	struct hash key;

	if (access->share)
		return web_backend_ask(backend, "sign", json_pack("{s:s}", "rest", rest));
	hash_blake(bytes_text(access->token), &key);
	return json_pack("{s:s++}", "url", "." WEB_ACCESS_FILE, web_access_sign(&key, rest).text,
			 rest);
}

/* ---- requests ---- */

bool web_access_covers(const struct web_access *access, const char *path)
{
	if (!path)
		return false;
	for (const char *at = path; (at = strstr(at, "/.")); at++)
		if (paths_is_within(at, "/.") || paths_is_within(at, "/.."))
			return false;
	for (int i = 0; access->share && i < access->share->count; i++)
		if (paths_is_within(path, access->share->folders[i]))
			return true;
	return !access->share;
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

static bool is_own_origin(const struct web_access *access, const char *origin, const char *host)
{
	if (access->share && access->share->proxy_origin)
		return strcasecmp(origin, access->share->proxy_origin) == 0;
	return host && host[0] &&
	       strcmp(after(origin, access->share ? "https://" : "http://"), host) == 0;
}

const char *web_access_bearer(const struct http_request *request)
{
	const char *token = after(http_header(request, "Authorization"), "Bearer ");

	return token[0] == '/' ? "" : token;
}

const char *web_access_credential(const struct http_request *request)
{
	if (!bytes_prefix(bytes_text(request->path), bytes_text(WEB_ACCESS_API)))
		return request->path;
	return web_access_bearer(request);
}

static const char *check_credential(const struct web_backend *backend,
				    const struct web_access *access, bool is_file)
{
	struct hash key;

	if (access->share) {
		json_auto_t *answer = web_backend_ask(backend, "admit", json_object());

		if (field_flag(answer, "admitted"))
			return NULL;
		return is_file ? WEB_ACCESS_EXPIRED
			       : "not logged in"; /* the page knows this text */
	}
	if (!is_file)
		return web_access_is_token(backend->credential, access->token)
			       ? NULL
			       : "wrong or missing token. Open the link that peerfs web shows.";
	hash_blake(bytes_text(access->token), &key);
	return web_access_is_signed(&key, after(backend->credential, WEB_ACCESS_FILE), NULL,
				    WEB_ACCESS_FILE_MS)
		       ? NULL
		       : WEB_ACCESS_EXPIRED;
}

const char *web_access_refusal(const struct web_backend *backend, const struct web_access *access,
			       const struct http_request *request)
{
	const char *host = http_header(request, "Host");
	const char *origin = http_header(request, "Origin");
	const char *site = http_header(request, "Sec-Fetch-Site");
	const bool is_api = bytes_prefix(bytes_text(request->path), bytes_text(WEB_ACCESS_API));
	const bool is_file = bytes_prefix(bytes_text(request->path), bytes_text(WEB_ACCESS_FILE));
	const bool is_foreign =
		site && strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0;

	if (access->share && access->share->trusted.bits &&
	    !http_syntax_is_in(http_client(request).host, &access->share->trusted))
		return "only the proxy that --trust names may connect";
	if (!access->share && !is_own_host(host, access->port))
		return "wrong host. Open the link that peerfs web shows. If you forward the port, "
		       "use the same number at both ends.";
	if ((origin && !is_own_origin(access, origin, host)) || (is_foreign && (is_api || is_file)))
		return "requests from other sites are refused";
	return is_api || is_file ? check_credential(backend, access, is_file) : NULL;
}
