// SPDX-License-Identifier: MIT
/*
 * web_listen.c - check the options of a lasting address, and serve it
 *
 * The daemon need not be running yet, so the units may start in any order.
 */
#include "cli/web/web_listen.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/prompt.h"
#include "cli/http/http_syntax.h"
#include "cli/term/output.h"
#include "cli/web/web_password.h"
#include "cli/web/web_server.h"
#include "mount/attach.h"

#define LOGIN_MS (30 * VALUES_DAY)
#define SCHEME "https://"

static enum exits parse_share(const struct call *call, struct web_access_share *ret)
{
	const char *expires = command_value(call, "expires"), *why = "it must be at least 1 second";
	uint64_t ms = LOGIN_MS;
	struct located folder;

	if (!call->count)
		return command_misuse(call->command, "--listen needs the folders to serve");
	for (int i = 0; i < call->count; i++)
		if (!locate_by_name(call->args[i], &folder))
			return client_fail(EXIT_NO_SUCH,
					   "there is no folder named \"%s\". To list the folders, "
					   "run: peerfs status",
					   call->args[i]);
	if (expires && (!values_duration(expires, VALUES_NO_UNIT, &ms, &why) || ms < VALUES_SECOND))
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", expires, why);
	*ret = (struct web_access_share){.folders = call->args,
					 .count = call->count,
					 .uploads = command_flag(call, "uploads"),
					 .login_ms = (int64_t)ms};
	return EXIT_DONE;
}

static enum exits serve_behind_proxy(const char *url, struct web_server_options options,
				     struct web_access_share share)
{
	const char *host =
		strncasecmp(url, SCHEME, strlen(SCHEME)) == 0 ? url + strlen(SCHEME) : "";
	size_t len = strcspn(host, "/?#");
	char origin[HTTP_SYNTAX_HOST_MAX + sizeof(SCHEME)];

	if (!len || len >= HTTP_SYNTAX_HOST_MAX)
		return client_fail(EXIT_USAGE,
				   "invalid --proxy \"%s\": give the address that browsers use, as "
				   "in https://files.example.org",
				   url);
	if (!http_syntax_is_loopback(options.host))
		return client_fail(
			EXIT_USAGE,
			"cannot listen on %s without TLS. With --proxy, listen on 127.0.0.1.",
			options.host);
	if (len > 4 && strncmp(host + len - 4, ":443", 4) == 0)
		len -= 4;
	(void)snprintf(origin, sizeof(origin), SCHEME "%.*s", (int)len, host);
	share.proxy_origin = origin;
	options.share = &share;
	return web_server_run(&options);
}

static enum exits serve_with_tls(const char *certificate_file, const char *key_file,
				 struct web_server_options options)
{
	struct wr certificate = {0}, key = {0};
	enum exits x = prompt_file(certificate_file, NULL, &certificate);

	if (!x)
		x = prompt_file(key_file ? key_file : certificate_file, NULL, &key);
	options.certificate = (const char *)certificate.at;
	options.key = (const char *)key.at;
	assert(x || options.certificate);
	if (!x)
		x = web_server_run(&options);
	prompt_erase(&certificate);
	prompt_erase(&key);
	return x;
}

static void warn_if_unmounted(const char *name)
{
	struct located folder;

	if (locate_by_name(name, &folder) && !mount_connection(folder.dir))
		output_warn(
			"uploads to \"%s\" fail while it is not mounted. Run: peerfs mount %s%s",
			name, output_quote(name), folder.dir[0] ? "" : " DIR");
}

enum exits web_listen_run(const struct call *call)
{
	const char *address = command_value(call, "listen"), *proxy = command_value(call, "proxy");
	const char *certificate = command_value(call, "cert"), *key = command_value(call, "key");
	char host[HTTP_SYNTAX_HOST_MAX] = WEB_ACCESS_HOST;
	struct web_access_share share = {.count = 0};
	struct hash login_key;
	uint64_t port = 0;

	if (!http_syntax_address(address, host, &port))
		return client_fail(EXIT_USAGE,
				   "invalid --listen \"%s\": give a port, or an address and a port "
				   "as in 0.0.0.0:27184 or [::]:27184",
				   address);
	if (proxy ? certificate || key : !certificate)
		return command_misuse(
			call->command,
			"--listen needs TLS: give either --cert and --key, or --proxy");
	const enum exits x = parse_share(call, &share);
	const struct web_server_options options = {
		.host = host, .port = (unsigned)port, .share = &share};

	if (x)
		return x;
	if (!web_password_key(&login_key))
		return client_fail(EXIT_REFUSED,
				   "cannot listen: no password is set. Run: peerfs web password");
	for (int i = 0; share.uploads && i < call->count; i++)
		warn_if_unmounted(call->args[i]);
	return proxy ? serve_behind_proxy(proxy, options, share)
		     : serve_with_tls(certificate, key, options);
}
