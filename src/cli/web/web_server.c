// SPDX-License-Identifier: MIT
/*
 * web_server.c - serve the page until the user stops it
 *
 * GET returns the files of the page.  POST /api/NAME runs a query or an action: the request and
 * the reply are JSON objects, and the reply has "error" if it failed.  The server does nothing
 * between requests.
 */
#include "cli/web/web_server.h"
#include "cli/client/client.h"
#include "cli/web/web_access.h"
#include "cli/web/web_action.h"
#include "cli/web/web_browser.h"
#include "cli/web/web_files.h"
#include "cli/web/web_query.h"
#include "cli/web/web_text.h"
#include "os/fdio.h"
#include <sys/eventfd.h>

struct web {
	struct web_access access;
	struct web_backend backend;
};

static const char *refuse(void *arg, const struct http_request *request)
{
	const struct web *web = arg;

	return web_access_refusal(&web->access, request);
}

static struct http_reply on_file(void *arg, const struct http_request *request)
{
	(void)arg;
	return web_files_get(request->path);
}

static struct http_reply on_operation(void *arg, const struct http_request *request)
{
	const struct web *web = arg;
	const char *name = request->path + strlen(WEB_ACCESS_API);
	const bool is_query = web_query_exists(name);

	if (!is_query && !web_action_exists(name))
		return http_text(404, "no such operation");
	json_auto_t *parameters =
		json_loadb((const char *)request->body.at, request->body.len, 0, NULL);

	if (!json_is_object(parameters))
		return http_text(400, "the request is not a JSON object");
	json_auto_t *answer = is_query ? web_query_answer(&web->backend, name, parameters)
				       : web_action_run(&web->backend, name, parameters);

	web_text_escape(answer);
	char *body = json_dumps(answer, JSON_COMPACT);

	return (struct http_reply){200, "application/json", body, body ? strlen(body) : 0};
}

/* Tell the user how to open the page.  Output that is not a terminal may be a log, so it gets the
 * link only on request.  Returns the path of the redirecting file, to be freed, or NULL. */
static char *announce(const struct web_access *access, bool only_print)
{
	char link[128];

	(void)snprintf(link, sizeof(link), "http://%s:%u/#token=%s", WEB_ACCESS_HOST,
		       (unsigned)access->port, access->token);
	output_set_text("url", link);
	output_set("port", json_integer(access->port));
	if (only_print || output_is_json()) {
		if (!output_is_json())
			output_say("%s", link);
		return NULL;
	}
	char *redirect = web_browser_write_redirect(link, access->port);

	if (redirect && web_browser_open(redirect))
		output_say("Opening the page in your browser.");
	if (isatty(STDOUT_FILENO))
		output_say(
			"The page is at this link. Keep it to yourself: it controls your folders.");
	if (isatty(STDOUT_FILENO))
		output_say("  %s", link);
	else if (redirect)
		output_say("This file leads to the page: %s", redirect);
	else
		output_say("To get the link, run: peerfs web --print");
	output_say("Press Ctrl-C to stop.");
	return redirect;
}

enum exits web_server_run(unsigned port, bool only_print)
{
	static const struct http_route routes[] = {
		{"POST", WEB_ACCESS_API "*", on_operation},
		{"GET", "/*", on_file},
		{0},
	};
	auto_fd stop_fd = eventfd(0, EFD_CLOEXEC);
	struct web web = {.backend.stop_fd = stop_fd};
	const struct http_service service = {.arg = &web,
					     .routes = routes,
					     .refuse = refuse,
					     .headers = web_access_headers,
					     .concurrent = true};
	struct http_server *server;

	if (stop_fd < 0)
		return client_fail(EXIT_FAILED, "cannot create an event: %s", strerror(errno));
	web_access_init(&web.access);
	const enum exits x = http_start(WEB_ACCESS_HOST, port, &service, &server);

	if (x)
		return x;
	web.access.port = http_port(server);
	char *redirect = announce(&web.access, only_print);

	output_flush();
	http_wait_for_signal();
	if (redirect)
		(void)unlink(redirect);
	free(redirect);
	(void)eventfd_write(stop_fd, 1);
	http_stop(server);
	return EXIT_DONE;
}
