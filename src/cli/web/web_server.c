// SPDX-License-Identifier: MIT
/*
 * web_server.c - serve the page until the user stops it
 *
 * GET returns the files of the page.  POST /api/NAME runs a query or an action: the request and
 * the reply are JSON objects, and the reply has "error" if it failed.  POST /login exchanges a
 * password or a code for the token.
 */
#include "cli/web/web_server.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/web/web_access.h"
#include "cli/web/web_action.h"
#include "cli/web/web_browser.h"
#include "cli/web/web_download.h"
#include "cli/web/web_files.h"
#include "cli/web/web_job.h"
#include "cli/web/web_link.h"
#include "cli/web/web_query.h"
#include "cli/web/web_renewal.h"
#include "cli/web/web_text.h"
#include "cli/web/web_upload.h"
#include "os/confine.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/report.h"
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#define OPERATIONS_MAX 12 /* at once; each takes one of the daemon's control connections */
#define LOGIN_BYTES_MAX 4096
#define RENEW_SECONDS 30 /* between two looks at the certificate's files */
#define BUSY "too many requests at once. Try again later."

struct web {
	struct web_access access;
	struct web_backend backend;
	char code[WEB_ACCESS_TOKEN_LEN + 1]; /* see web_browser.c */
	atomic_bool is_code_used;
	atomic_uint operations;
};

static struct web_backend backend_for(const struct web *web, const struct http_request *request)
{
	struct web_backend backend = web->backend;

	backend.credential = web_access_credential(request);
	return backend;
}

static const char *refuse(void *arg, const struct http_request *request)
{
	const struct web *web = arg;
	const struct web_backend backend = backend_for(web, request);

	return web_access_refusal(&backend, &web->access, request);
}

static struct http_reply on_file(void *arg, const struct http_request *request)
{
	(void)arg;
	return web_files_get(request->path);
}

static struct http_reply on_operation(void *arg, const struct http_request *request)
{
	struct web *web = arg;
	const char *name = request->path + strlen(WEB_ACCESS_API);
	const struct query *query = web_query_find(&web->access, name);
	const struct web_backend backend = backend_for(web, request);
	struct http_reply reply;

	if (!query && (web->access.share || !web_action_exists(name)))
		return http_text(404, "no such operation");
	json_auto_t *parameters =
		json_loadb((const char *)request->body.at, request->body.len, 0, NULL);

	if (!json_is_object(parameters))
		return http_text(400, "the request is not a JSON object");
	if (++web->operations > OPERATIONS_MAX && web->access.share)
		reply = http_text(503, BUSY);
	else if (query)
		reply = web_text_reply(web_query_answer(&backend, &web->access, query, parameters));
	else
		reply = web_text_reply(web_action_run(&web->backend, name, parameters));
	web->operations--;
	return reply;
}

/* Return the page for a link that does not work.  A phone shows plain text too small to read.
 * error is that of the gate or the daemon, and only selects the words. */
static struct http_reply reply_for_ended_link(struct bytes error)
{
	static const char *const pages[][3] = {
		{WEB_LINK_EXPIRED, "Expired link", "for a new one"},
		{WEB_LINK_SUSPENDED, "Suspended link", "about it"},
		{WEB_LINK_ENDED, "No such link", "for a new one"},
	};
	size_t i = 0;
	char *body;

	while (i + 1 < ARRAY_LEN(pages) && !bytes_prefix(error, bytes_text(pages[i][0])))
		i++;
	const int len = asprintf(&body,
				 "<!doctype html><html lang=en><meta name=viewport "
				 "content=\"width=device-width, initial-scale=1\"><title>%s</title>"
				 "<h1>%s</h1><p>Sorry, %s. Ask its sender %s.</p></html>",
				 pages[i][1], pages[i][1], pages[i][0], pages[i][2]);

	return (struct http_reply){.status = 404,
				   .type = "text/html; charset=utf-8",
				   .body = len < 0 ? NULL : body,
				   .len = len < 0 ? 0 : (size_t)len};
}

/* With the page's policy, a browser blocks a link that webmail opens from a sandbox. */
static struct http_reply for_any_opener(struct http_reply reply)
{
	http_add_header(&reply, "Cross-Origin-Opener-Policy", "unsafe-none");
	return reply;
}

static struct http_reply on_download(void *arg, const struct http_request *request)
{
	const struct web *web = arg;
	const struct web_backend backend = backend_for(web, request);
	struct http_reply reply = web_download_reply(&backend, &web->access, request);

	if (reply.status == 404 &&
	    bytes_prefix(bytes_text(request->path), bytes_text(WEB_ACCESS_LINK))) {
		char *error = reply.body;

		reply = reply_for_ended_link((struct bytes){(const uint8_t *)error, reply.len});
		free(error);
	}
	return for_any_opener(reply);
}

/* Call the gate for a link that receives.  Outsiders leave some operations for the logins. */
static json_t *ask_for_outsider(struct web *web, const struct http_request *request,
				const char *method, json_t *parameters)
{
	const struct web_backend backend = backend_for(web, request);

	if (!web->access.share) /* The local page has no links. */
		return web_backend_error(EXIT_NO_SUCH, WEB_LINK_ENDED);
	json_t *answer = ++web->operations > OPERATIONS_MAX * 2 / 3
				 ? web_backend_error(EXIT_TIME, BUSY)
				 : web_backend_ask(&backend, method, json_incref(parameters));

	web->operations--;
	return answer;
}

/* If the link cannot be checked now, the page keeps asking. */
static struct http_reply on_send_page(void *arg, const struct http_request *request)
{
	json_auto_t *parameters = json_object();
	json_auto_t *link = ask_for_outsider(arg, request, "receive_open", parameters);

	if (field_number(link, "exit") == EXIT_NO_SUCH ||
	    strchr(request->path + strlen(WEB_LINK_SEND), '/'))
		return for_any_opener(reply_for_ended_link(bytes_text(field_text(link, "error"))));
	return for_any_opener(web_files_get("/receive.html"));
}

static struct http_reply on_send_operation(void *arg, const struct http_request *request)
{
	const char *name = strrchr(request->path, '/') + 1;
	const bool is_open = strcmp(name, "open") == 0;

	if (!is_open && strcmp(name, "check") != 0)
		return http_text(404, "no such operation");
	json_auto_t *parameters =
		json_loadb((const char *)request->body.at, request->body.len, 0, NULL);

	if (!json_is_object(parameters))
		return http_text(400, "the request is not a JSON object");
	return web_text_reply(ask_for_outsider(
		arg, request, is_open ? "receive_open" : "receive_check", parameters));
}

static void *on_upload(void *arg, const struct http_request *request, struct http_reply *ret)
{
	const struct web_backend backend = backend_for(arg, request);

	return web_upload_begin(&backend, request, ret);
}

static struct http_reply log_in(const struct web *web, const json_t *parameters,
				const struct http_request *request)
{
	const struct http_client peer = http_client(request);
	const char *client =
		web->access.share->proxy_origin ? http_header(request, "X-Forwarded-For") : NULL;

	while (client && strpbrk(client, ", ")) /* only the last address is from the proxy */
		client += strcspn(client, ", ") + 1;
	if (!client || !http_syntax_network(client, &(struct http_syntax_network){.bits = 0}))
		client = peer.host;
	json_auto_t *answer = web_backend_ask(
		&web->backend, "login",
		json_pack("{s:s, s:s, s:O*, s:s}", "password", field_text(parameters, "password"),
			  "client", client, "code", json_object_get(parameters, "code"), "browser",
			  field_text(parameters, "browser")));

	if (json_object_get(answer, "token"))
		return web_text_reply(json_incref(answer));
	if (json_object_get(answer, "error"))
		return http_text(403, field_text(answer, "error"));
	return field_flag(answer, "limited")
		       ? http_text(429, "too many wrong passwords. Try again in a minute.")
		       : http_text(403, "wrong password");
}

static struct http_reply on_login(void *arg, const struct http_request *request)
{
	struct web *web = arg;

	if (request->body.len > LOGIN_BYTES_MAX)
		return http_text(413, "the password is too long");
	json_auto_t *parameters =
		json_loadb((const char *)request->body.at, request->body.len, 0, NULL);

	if (web->access.share)
		return log_in(web, parameters, request);
	if (web_access_is_token(field_text(parameters, "code"), web->code) &&
	    web_browser_is_own(http_client(request), web->access.port) &&
	    !atomic_exchange(&web->is_code_used, true))
		return web_text_reply(json_pack("{s:s}", "token", web->access.token));
	return http_text(403, "wrong or used code. Open the link that peerfs web shows.");
}

static struct http_reply on_renewal(void *arg, const struct http_request *request)
{
	const struct web *web = arg;

	return web_renewal_reply(&web->backend, &web->access, request);
}

/* Tell the user how to open the page.  Output that is not a terminal may be a log, so it gets the
 * link only on request.  Returns the path of the redirecting file, to be freed, or NULL. */
static char *announce(const struct web *web, bool only_print)
{
	const struct web_access *access = &web->access;
	char link[128], code_link[128];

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

	(void)snprintf(code_link, sizeof(code_link), "http://%s:%u/#code=%s", WEB_ACCESS_HOST,
		       (unsigned)access->port, web->code);
	if (redirect && web_browser_open(strstr(redirect, "/.") ? code_link : redirect))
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

static void run_local(struct web *web, struct http_server *server,
		      const struct web_server_options *options)
{
	auto_free char *redirect = announce(web, options->only_print);

	output_flush();
	http_wait(server, options->idle_seconds);
	if (redirect)
		(void)unlink(redirect);
}

/* ---- the confined listener ---- */

static void confine(void)
{
	tzset(); /* these two read files */
	json_object_seed(0);
	const unsigned got = confine_to_descriptors();

	if (got != (CONFINE_FILES | CONFINE_CALLS))
		output_warn(
			"%s is not available, so a flaw in the listener could expose your files",
			got & CONFINE_FILES ? "seccomp" : "Landlock");
}

static void renew(struct http_server *server, const json_t *files)
{
	auto_wr certificate = {0};
	auto_wr key = {0};

	if (ctl_get_bytes(json_object_get(files, "certificate"), &certificate) &&
	    ctl_get_bytes(json_object_get(files, "key"), &key) &&
	    http_renew(server, (const char *)certificate.at, (const char *)key.at))
		report(REPORT_INFO, "using the renewed certificate");
	else
		report(REPORT_WARN, "keeping the previous certificate: %s",
		       json_object_get(files, "error") ? field_text(files, "error")
						       : "the new one or its key is invalid");
}

static void run_listener(struct web *web, struct http_server *server,
			 const struct web_server_options *options)
{
	json_auto_t *seen = web_backend_ask(&web->backend, "certificate", NULL);
	const struct timespec period = {.tv_sec = RENEW_SECONDS};
	const sigset_t signals = http_signals();

	output_set("port", json_integer(web->access.port));
	output_say("serving %s on %s, port %u, %s%s%s",
		   options->certificate ? "HTTPS" : "the proxy", options->host, web->access.port,
		   options->share->uploads ? "with uploads" : "read-only",
		   options->share->edits ? " and edits" : "",
		   options->share->links ? ", with links" : "");
	output_flush();
	for (int got; (got = sigtimedwait(&signals, NULL, &period)) != SIGINT && got != SIGTERM;) {
		json_t *files = web_backend_ask(&web->backend, "certificate", NULL);

		if (options->certificate && !json_equal(files, seen))
			renew(server, files);
		json_decref(seen);
		seen = files;
	}
}

enum exits web_server_run(const struct web_server_options *options)
{
	static const struct http_sink sink = {on_upload, web_upload_write, web_upload_finish,
					      web_upload_close};
	static const struct http_route routes[] = {
		{"POST", WEB_ACCESS_API "*", on_operation},
		{"PUT", WEB_UPLOAD_PREFIX "*", NULL},
		{"POST", "/login", on_login},
		{"POST", WEB_RENEWAL_PREFIX "*", on_renewal},
		{"GET", WEB_ACCESS_FILE "*", on_download},
		{"GET", WEB_ACCESS_LINK "*", on_download},
		{"GET", WEB_LINK_SEND "*", on_send_page},
		{"POST", WEB_LINK_SEND "*", on_send_operation},
		{"PUT", WEB_LINK_SEND "*", NULL},
		{"GET", "/*", on_file},
		{0},
	};
	auto_fd stop_fd = eventfd(0, EFD_CLOEXEC);
	struct web web = {.access.share = options->share,
			  .backend = {stop_fd, options->gate_fd, umask(0), ""}};
	const struct http_service service = {.arg = &web,
					     .routes = routes,
					     .refuse = refuse,
					     .headers = web_access_headers,
					     .concurrent = true,
					     .sink = &sink,
					     .certificate = options->certificate,
					     .key = options->key,
					     .confine = options->share ? confine : NULL};
	struct http_server *server;

	(void)umask(web.backend.umask);
	if (stop_fd < 0)
		return client_fail(EXIT_FAILED, "cannot create an event: %s", strerror(errno));
	web_access_random(web.access.token);
	web_access_random(web.code);
	const enum exits x = http_serve(options->socket, &service, &server);

	if (x)
		return x;
	web.access.port = http_port(server);
	(options->share ? run_listener : run_local)(&web, server, options);
	(void)eventfd_write(stop_fd, 1);
	http_stop(server);
	web_job_stop();
	return EXIT_DONE;
}
