// SPDX-License-Identifier: MIT
/*
 * web_renewal.c - a cookie that gives a browser its login back
 *
 * The page keeps its token in local storage.  Safari clears that after a week without a visit, and
 * an icon on the Home Screen starts without it.  Both keep the cookies that a server has set, so
 * one has a copy of the token.  But a browser sends a cookie to every port of its host.
 *
 *	POST /renew/secret		returns the client's "secret"
 *	POST /renew/SECRET/login	sets the cookie from the token, or returns its "token"
 *	POST /renew/SECRET/forget	removes the cookie
 *
 * I1  No other request reads the cookie, so another site can do nothing with it.
 * I2  The cookie has the secret in its path and in its name.  A server on another port that lacks
 *     the secret can neither receive the cookie nor plant one.
 * I3  The secret differs for each gateway, and for each address of a home network or a VPN.  Those
 *     are where a user accepts a self-signed certificate, which any local user can make.  Other
 *     addresses change too often, so they share a secret, and only the certificate protects them.
 * I4  The gate judges the token as for any request, so the cookie ends with its login.
 */
#include "cli/web/web_renewal.h"
#include "base/hash.h"
#include "cli/web/web_text.h"
#include "os/field.h"

#define COOKIE_PREFIX "__Secure-peerfs-" /* A port without TLS cannot set such a cookie. */
#define HEX_DIGITS "0123456789abcdef"

constexpr int SECRET_LEN = 32;
constexpr int COOKIE_SECONDS = 400 * 24 * 3600; /* the longest that browsers allow */

bool web_renewal_is_bound(const char *address, bool has_proxy)
{
	/* IPv6 is left out, because a phone takes a new address every day. */
	static const char *const stable[] = {"10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8",
					     "172.16.0.0/12", "192.168.0.0/16"};
	struct http_syntax_network network;

	if (has_proxy) /* The address is the proxy's. */
		return false;
	for (size_t i = 0; i < ARRAY_LEN(stable); i++)
		if (http_syntax_network(stable[i], &network) &&
		    http_syntax_is_in(address, &network))
			return true;
	return false;
}

json_t *web_renewal_secret(const struct web_call *call)
{
	char secret[SECRET_LEN + 1];
	struct hash key, mac;

	/* The listener chooses the subject, so this must not be the key that signs tokens. */
	hash_keyed(call->own_key.b, bytes_text("the path of a cookie"), &key);
	hash_keyed(key.b, bytes_text(field_text(call->parameters, "subject")), &mac);
	ids_hex((struct bytes){mac.b, SECRET_LEN / 2}, secret);
	return json_pack("{s:s}", "secret", secret);
}

static struct http_reply tell_secret(const struct web_backend *backend,
				     const struct web_access *access,
				     const struct http_request *request)
{
	const struct http_client client = http_client(request);
	const bool is_bound =
		web_renewal_is_bound(client.host, access->share->proxy_origin != nullptr);
	json_t *subject =
		json_sprintf("%u %s", (unsigned)access->port, is_bound ? client.host : "");

	return web_text_reply(web_backend_ask(backend, "renewal_secret",
					      json_pack("{s:o}", "subject", subject))); /* I3 */
}

/* Return true if a text, which may be NULL, is the token of a login that has not ended (I4). */
static bool is_valid_token(struct web_backend backend, const char *text)
{
	/* The gate also admits the path of a signed link. */
	if (!text || strspn(text, HEX_DIGITS) != WEB_ACCESS_SIGNATURE_LEN ||
	    text[WEB_ACCESS_SIGNATURE_LEN])
		return false;
	backend.credential = text;
	json_auto_t *answer = web_backend_ask(&backend, "admit", json_object());

	return field_flag(answer, "admitted");
}

/* Without a path, a browser uses the directory of the request.  That includes a proxy's prefix. */
static struct http_reply with_cookie(struct http_reply reply, const char *name, const char *token)
{
	http_add_header(&reply, "Set-Cookie",
			"%s=%s; Max-Age=%d; Secure; HttpOnly; SameSite=Strict", name, token,
			token[0] ? COOKIE_SECONDS : 0);
	return reply;
}

static struct http_reply renew(const struct web_backend *backend,
			       const struct http_request *request, const char *name)
{
	const char *sent = web_access_bearer(request), *kept = http_cookie(request, name);

	if (is_valid_token(*backend, sent))
		return with_cookie(web_text_reply(json_object()), name, sent);
	if (is_valid_token(*backend, kept))
		return with_cookie(web_text_reply(json_pack("{s:s}", "token", kept)), name, kept);
	return web_text_reply(json_object());
}

struct http_reply web_renewal_reply(const struct web_backend *backend,
				    const struct web_access *access,
				    const struct http_request *request)
{
	const char *rest = request->path + strlen(WEB_RENEWAL_PREFIX);
	char name[sizeof(COOKIE_PREFIX) + SECRET_LEN];

	if (!access->share) /* The local page has no TLS, and so no cookie. */
		return http_text(404, "not found");
	if (strcmp(rest, "secret") == 0)
		return tell_secret(backend, access, request);
	if (strspn(rest, HEX_DIGITS) != SECRET_LEN)
		return http_text(404, "not found");
	(void)snprintf(name, sizeof(name), COOKIE_PREFIX "%.*s", SECRET_LEN, rest); /* I2 */
	if (strcmp(rest + SECRET_LEN, "/login") == 0)
		return renew(backend, request, name);
	if (strcmp(rest + SECRET_LEN, "/forget") == 0)
		return with_cookie(web_text_reply(json_object()), name, "");
	return http_text(404, "not found");
}
