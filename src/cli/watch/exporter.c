// SPDX-License-Identifier: MIT
/* exporter.c - see exporter.h */
#include "cli/watch/exporter.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/http/http.h"
#include "cli/term/output.h"
#include "cli/watch/prometheus.h"
#include "cli/watch/sample.h"
#include <arpa/inet.h>

#define TIMEOUT_MS 5000 /* half of Prometheus's default, so that a stuck daemon is reported */
#define HOST_MAX 256

/* Return the metrics, to be freed, or NULL and the reason. */
static char *collect(struct sample_failure *failure)
{
	json_t *facts = sample_take("metrics", TIMEOUT_MS, failure);
	char *text = NULL;
	size_t len;

	if (!facts && failure->code != EXIT_NO_DAEMON)
		return NULL;
	FILE *to = open_memstream(&text, &len);

	*failure = (struct sample_failure){.code = EXIT_FAILED, .text = "out of memory"};
	if (to) {
		prometheus_write(to, facts);
		(void)fclose(to);
	}
	json_decref(facts);
	return text;
}

enum exits exporter_print(void)
{
	struct sample_failure failure;
	char *text = collect(&failure);

	if (!text)
		return client_fail(failure.code, "%s", failure.text);
	if (output_is_json())
		output_set_text("metrics", text);
	else
		(void)fputs(text, stdout);
	free(text);
	return EXIT_DONE;
}

/* ---- serving ---- */

static struct http_reply on_metrics(void *arg, const struct http_request *request)
{
	struct sample_failure failure;
	char *text = collect(&failure);

	(void)arg, (void)request;
	if (!text)
		return http_text(503, failure.text);
	return (struct http_reply){200, "text/plain; version=0.0.4; charset=utf-8", text,
				   strlen(text)};
}

static struct http_reply on_root(void *arg, const struct http_request *request)
{
	(void)arg, (void)request;
	return http_text(200, "The metrics of peerfs are at /metrics.");
}

/* Copy the host of "HOST", "HOST:PORT" or "[V6]:PORT".  Returns what follows it. */
static const char *split_host(const char *address, char ret[HOST_MAX])
{
	const bool has_brackets = address[0] == '[';
	const char *host = address + has_brackets;
	const size_t len = strcspn(host, has_brackets ? "]" : ":");

	(void)snprintf(ret, HOST_MAX, "%.*s", (int)MIN(len, (size_t)HOST_MAX), host);
	return host + len + (has_brackets && host[len]);
}

static bool is_loopback(const char *host)
{
	struct in_addr v4;

	return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
	       (inet_pton(AF_INET, host, &v4) == 1 && ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET);
}

/* A web page could read a server on the loopback address through a name that it points there. */
static const char *refuse_other_hosts(void *arg, const struct http_request *request)
{
	const char *header = http_header(request, "Host");
	char host[HOST_MAX];

	(void)arg;
	(void)split_host(header ? header : "localhost", host);
	return is_loopback(host) ? NULL : "Use a loopback address or localhost in the URL.";
}

static bool parse_address(const char *address, char ret_host[HOST_MAX], uint64_t *ret_port)
{
	const char *port = address;

	if (strchr(address, ':')) {
		port = split_host(address, ret_host);
		if (!ret_host[0] || *port++ != ':')
			return false;
	}
	return values_count(port, ret_port, NULL) && *ret_port <= UINT16_MAX;
}

enum exits exporter_serve(const char *address)
{
	static const struct http_route routes[] = {
		{"GET", "/metrics", on_metrics}, {"GET", "/", on_root}, {0}};
	struct http_service service = {.routes = routes};
	char host[HOST_MAX] = "127.0.0.1", url[HOST_MAX + 32];
	uint64_t port = EXPORTER_PORT;
	struct http_server *server;

	if (address && !parse_address(address, host, &port))
		return client_fail(EXIT_USAGE,
				   "invalid --listen \"%s\": give a port, or an address and a port "
				   "as in 192.0.2.7:%d or [::]:%d",
				   address, EXPORTER_PORT, EXPORTER_PORT);
	service.refuse = is_loopback(host) ? refuse_other_hosts : NULL;
	const enum exits x = http_start(host, (unsigned)port, &service, &server);

	if (x)
		return x;
	(void)snprintf(url, sizeof(url), "http://%s%s%s:%u/metrics", strchr(host, ':') ? "[" : "",
		       host, strchr(host, ':') ? "]" : "", http_port(server));
	if (!service.refuse)
		output_warn(
			"anyone who can reach this address sees the names of folders and devices");
	output_say("serving %s", url);
	output_set_text("url", url);
	output_flush();
	http_wait_for_signal();
	http_stop(server);
	return EXIT_DONE;
}
