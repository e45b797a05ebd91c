// SPDX-License-Identifier: MIT
/* test_http.c - routing, refusals, headers and the body limit of the HTTP server, on loopback */
#include "cli/http/http.h"
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>
/* cmocka needs the headers above */
#include <cmocka.h>

static struct http_reply describe(void *arg, const struct http_request *request)
{
	char line[128];

	(void)snprintf(line, sizeof(line), "%s %s %zu", (const char *)arg, request->path,
		       request->body.len);
	return http_text(200, line);
}

static const char *refuse(void *arg, const struct http_request *request)
{
	(void)arg;
	return http_header(request, "x-refuse");
}

static char name[] = "service";
static const struct http_service service = {
	.arg = name,
	.routes = (const struct http_route[]){{"GET", "/one", describe},
					      {"POST", "/any/*", describe},
					      {0}},
	.refuse = refuse,
	.headers = (const char *const[]){"X-Always", "yes", NULL},
};

/* Send the head of a request and some zeros, and return the whole reply. */
static const char *exchange(void **state, const char *head, size_t body_len)
{
	static char reply[1024], zeros[HTTP_BODY_MAX + 1];
	const struct sockaddr_in address = {.sin_family = AF_INET,
					    .sin_port = htons((uint16_t)http_port(*state)),
					    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	assert_true(dprintf(fd, "%s", head) > 0);
	if (body_len)
		assert_int_equal(send(fd, zeros, body_len, MSG_NOSIGNAL), body_len);
	const ssize_t len = recv(fd, reply, sizeof(reply) - 1, MSG_WAITALL);

	assert_true(len > 0);
	reply[len] = 0;
	(void)close(fd);
	return reply;
}

/* Send a request.  A body that is too long is announced but never sent. */
static const char *ask(void **state, const char *line, const char *headers, size_t body_len)
{
	char head[256];

	(void)snprintf(head, sizeof(head), "%s HTTP/1.0\r\nContent-Length: %zu\r\n%s\r\n", line,
		       body_len, headers);
	const char *reply = exchange(state, head, body_len > HTTP_BODY_MAX ? 0 : body_len);

	assert_non_null(strstr(reply, "\r\nX-Always: yes\r\n"));
	return reply;
}

static void expect(const char *reply, const char *status, const char *body)
{
	const char *end_of_headers = strstr(reply, "\r\n\r\n");

	assert_memory_equal(reply + strlen("HTTP/1.1 "), status, 3);
	assert_string_equal(end_of_headers ? end_of_headers + 4 : "no headers", body);
}

static void test_routes(void **state)
{
	expect(ask(state, "GET /one?query", "", 0), "200", "service /one 0\n");
	expect(ask(state, "HEAD /one", "", 0), "200", "");
	expect(ask(state, "GET /one/more", "", 0), "404", "not found\n");
	expect(ask(state, "GET /one%00", "", 0), "404", "not found\n");
	expect(ask(state, "GET /on", "", 0), "404", "not found\n");
	expect(ask(state, "POST /one", "", 0), "405", "method not allowed\n");
	expect(ask(state, "POST /any/a%2fb", "", 3), "200", "service /any/a%2fb 3\n");
}

static void test_refusal_comes_before_routing(void **state)
{
	expect(ask(state, "GET /one", "X-Refuse: no\r\n", 0), "403", "no\n");
	expect(ask(state, "GET /other", "X-Refuse: no\r\n", 0), "403", "no\n");
}

static void test_body_limit(void **state)
{
	const char *refusal = "the request is too long: the limit is 256 KiB\n";
	const char *unfinished =
		"POST /any/ HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n100000\r\n";

	expect(ask(state, "POST /any/", "", HTTP_BODY_MAX), "200", "service /any/ 262144\n");
	expect(ask(state, "POST /any/", "", HTTP_BODY_MAX + 1), "413", refusal);
	expect(exchange(state, unfinished, HTTP_BODY_MAX + 1), "413", refusal);
}

static void test_port_in_use(void **state)
{
	struct http_server *second;

	assert_int_equal(http_start("127.0.0.1", http_port(*state), &service, &second),
			 EXIT_FAILED);
}

static int start(void **state)
{
	struct http_server *server = NULL;
	const enum exits x = http_start("127.0.0.1", 0, &service, &server);

	*state = server;
	return (int)x;
}

static int tear_down(void **state)
{
	http_stop(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_routes),
		cmocka_unit_test(test_refusal_comes_before_routing),
		cmocka_unit_test(test_body_limit),
		cmocka_unit_test(test_port_in_use),
	};

	return cmocka_run_group_tests(tests, start, tear_down);
}
