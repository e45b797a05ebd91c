// SPDX-License-Identifier: MIT
/* exporter_server.c - see exporter_server.h */
#include "cli/watch/exporter_server.h"
#include "cli/client/client.h"
#include "cli/http/http.h"
#include "cli/http/http_syntax.h"
#include "cli/term/output.h"
#include "cli/watch/exporter.h"

static struct http_reply on_metrics(void *arg, const struct http_request *request)
{
	struct sample_failure failure;
	char *text = exporter_collect(&failure);

	(void)arg, (void)request;
	if (!text)
		return http_text(503, failure.text);
	return (struct http_reply){.status = 200,
				   .type = "text/plain; version=0.0.4; charset=utf-8",
				   .body = text,
				   .len = strlen(text)};
}

static struct http_reply on_root(void *arg, const struct http_request *request)
{
	(void)arg, (void)request;
	return http_text(200, "The metrics of peerfs are at /metrics.");
}

/* A web page could read a server on the loopback address through a name that it points there. */
static const char *refuse_other_hosts(void *arg, const struct http_request *request)
{
	const char *header = http_header(request, "Host");
	char host[HTTP_SYNTAX_HOST_MAX];

	(void)arg;
	(void)http_syntax_host(header ? header : "localhost", host);
	return http_syntax_is_loopback(host) ? NULL
					     : "Use a loopback address or localhost in the URL.";
}

enum exits exporter_server_run(const char *address)
{
	static const struct http_route routes[] = {
		{"GET", "/metrics", on_metrics}, {"GET", "/", on_root}, {0}};
	struct http_service service = {.routes = routes};
	char host[HTTP_SYNTAX_HOST_MAX] = "127.0.0.1", url[HTTP_SYNTAX_HOST_MAX + 32];
	uint64_t port = EXPORTER_PORT;
	struct http_server *server;

	if (address && !http_syntax_address(address, host, &port))
		return client_fail(EXIT_USAGE,
				   "invalid --listen \"%s\": give a port, or an address and a port "
				   "as in 192.0.2.7:%d or [::]:%d",
				   address, EXPORTER_PORT, EXPORTER_PORT);
	service.refuse = http_syntax_is_loopback(host) ? refuse_other_hosts : NULL;
	const enum exits x = http_start(host, (unsigned)port, &service, &server);

	if (x)
		return x;
	(void)snprintf(url, sizeof(url), "http://%s%s%s:%u/metrics", strchr(host, ':') ? "[" : "",
		       host, strchr(host, ':') ? "]" : "", http_port(server));
	if (!service.refuse)
		output_warn("anyone who can reach this address sees the names of folders and "
			    "computers");
	output_say("serving %s", url);
	output_set_text("url", url);
	output_flush();
	http_wait(server, 0);
	http_stop(server);
	return EXIT_DONE;
}
