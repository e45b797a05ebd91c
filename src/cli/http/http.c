// SPDX-License-Identifier: MIT
/*
 * http.c - a small HTTP server; the only user of libmicrohttpd
 *
 * The library calls on_http_request() once for the headers, once for each part of the body, and
 * once more at the end.  The first call decides whether the request is admitted, and the last one
 * runs its handler.  The module opens the listening socket itself, so that it can explain a
 * failure.
 *
 * A port with TLS also gets plain HTTP, from people who type its address without "https://".  A
 * thread accepts its connections, and passes each to the TLS server or, by its first byte, to a
 * server that only redirects.
 */
#include "cli/http/http.h"
#include "base/cleanup.h"
#include "base/wr.h"
#include "cli/client/client.h"
#include "os/thread.h"
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define CONNECTIONS_MAX 128U
#define TLS_CLIENT_CONNECTIONS_MAX 32U /* from one address */
#define TLS_VERSIONS "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"
#define TLS_HANDSHAKE 22 /* the first byte that a client sends */
#define ACCEPT_REST_MS 100 /* while there are no free descriptors */
#define REDIRECT_PART_MAX 500 /* of the host, and of the path */
#define SOURCE_BLOCK (256U << 10)
#define IDLE_SECONDS 30U
#define TOO_LONG "the request is too long: the limit is 256 KiB"
static_assert(HTTP_BODY_MAX >> 10 == 256, "the message states the limit");

struct http_server {
	struct MHD_Daemon *daemon, *retired; /* the second has the previous certificate */
	int fd;
	const struct http_service *service;
	unsigned port;
	_Atomic unsigned begun, ended; /* admitted requests */
	/* With TLS: */
	struct http_server *plain; /* which redirects */
	pthread_t acceptor;
	pthread_mutex_t lock; /* keeps daemon from being retired while it gets a connection */
	int stop_fd; /* ends the acceptor */
};

/* A request whose body is arriving. */
struct upload {
	const struct http_route *route;
	struct wr body;
	void *sink_state;
};

/* ---- replies ---- */

struct http_reply http_text(unsigned status, const char *line)
{
	struct http_reply reply = {.status = status, .type = "text/plain; charset=utf-8"};
	const int len = asprintf(&reply.body, "%s\n", line);

	if (len < 0)
		return (struct http_reply){.body = NULL};
	reply.len = (size_t)len;
	return reply;
}

void http_add_header(struct http_reply *reply, const char *name, const char *format, ...)
{
	char value[1024];
	va_list args;

	va_start(args, format);
	reply->headers.bad |= vsnprintf(value, sizeof(value), format, args) >= (int)sizeof(value);
	va_end(args);
	wr_raw(&reply->headers, name, strlen(name) + 1);
	wr_raw(&reply->headers, value, strlen(value) + 1);
}

const char *http_cookie(const struct http_request *request, const char *name)
{
	return MHD_lookup_connection_value(request->connection, MHD_COOKIE_KIND, name);
}

/* Make a response that owns the body or the source.  After a failure, they are released. */
static struct MHD_Response *response_of(const struct http_reply *reply)
{
	const struct http_source *source = &reply->source;
	struct MHD_Response *response =
		source->read ? MHD_create_response_from_callback(source->size, SOURCE_BLOCK,
								 source->read, source->arg,
								 source->close)
			     : MHD_create_response_from_buffer(reply->len, reply->body,
							       MHD_RESPMEM_MUST_FREE);

	if (!response && source->read)
		source->close(source->arg);
	if (!response)
		free(reply->body);
	return response;
}

static enum MHD_Result send_reply(const struct http_service *service,
				  struct MHD_Connection *connection, struct http_reply reply)
{
	auto_wr headers = reply.headers;

	if (!reply.body && !reply.source.read)
		reply = http_text(MHD_HTTP_INTERNAL_SERVER_ERROR, "out of memory");
	struct MHD_Response *response = response_of(&reply);

	if (!response)
		return MHD_NO;
	enum MHD_Result ok =
		headers.bad ? MHD_NO
			    : MHD_add_response_header(response, "Content-Type", reply.type);

	for (size_t at = 0; ok == MHD_YES && at < headers.len;) {
		const char *name = (const char *)headers.at + at, *value = name + strlen(name) + 1;

		ok = MHD_add_response_header(response, name, value);
		at += strlen(name) + strlen(value) + 2;
	}
	for (const char *const *h = service->headers; ok == MHD_YES && h && *h; h += 2)
		if (!MHD_get_response_header(response, h[0]))
			ok = MHD_add_response_header(response, h[0], h[1]);
	if (ok == MHD_YES)
		ok = MHD_queue_response(connection, reply.status, response);
	MHD_destroy_response(response);
	return ok;
}

/* ---- requests ---- */

static const char *find_header(void *connection, const char *name)
{
	return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

static struct http_client find_client(void *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	struct http_client client = {"", ""};

	if (info)
		(void)getnameinfo(info->client_addr,
				  info->client_addr->sa_family == AF_INET
					  ? sizeof(struct sockaddr_in)
					  : sizeof(struct sockaddr_in6),
				  client.host, sizeof(client.host), client.port,
				  sizeof(client.port), NI_NUMERICHOST | NI_NUMERICSERV);
	client.host[strcspn(client.host, "%")] = 0; /* the interface of a link-local address */
	return client;
}

static bool matches(const char *pattern, const char *path)
{
	const size_t fixed = strcspn(pattern, "*");

	return strncmp(pattern, path, fixed) == 0 && (pattern[fixed] || !path[fixed]);
}

/* Return the route of a request.  If no route fits, return NULL and put the error in *ret. */
static const struct http_route *find_route(const struct http_service *service,
					   const struct http_request *request,
					   struct http_reply *ret)
{
	const char *refusal = service->refuse ? service->refuse(service->arg, request) : NULL;
	bool has_path = false;

	if (refusal) {
		*ret = http_text(MHD_HTTP_FORBIDDEN, refusal);
		return NULL;
	}
	for (const struct http_route *route = service->routes; route->method; route++) {
		if (!matches(route->path, request->path))
			continue;
		if (strcmp(route->method, request->method) == 0)
			return route;
		has_path = true;
	}
	*ret = has_path ? http_text(MHD_HTTP_METHOD_NOT_ALLOWED, "method not allowed")
			: http_text(MHD_HTTP_NOT_FOUND, "not found");
	return NULL;
}

static enum MHD_Result begin(struct http_server *server, const struct http_request *request,
			     void **state)
{
	const struct http_service *service = server->service;
	struct http_reply refusal = {.body = NULL};
	const struct http_route *route = find_route(service, request, &refusal);
	const char *length = http_header(request, "Content-Length");

	if (!route)
		return send_reply(service, request->connection, refusal);
	/* refuse_rest() cannot write to a TLS connection, and a sink checks the size in advance. */
	if (http_header(request, "Transfer-Encoding") ? service->certificate || !route->handle
						      : !length && !route->handle)
		return send_reply(
			service, request->connection,
			http_text(MHD_HTTP_LENGTH_REQUIRED, "the request needs a Content-Length"));
	if (route->handle && length && strtoull(length, NULL, 10) > HTTP_BODY_MAX)
		return send_reply(service, request->connection, http_text(413, TOO_LONG));
	struct upload *upload = calloc(1, sizeof(*upload));

	if (!upload)
		return MHD_NO;
	upload->route = route;
	if (!route->handle)
		upload->sink_state = service->sink->begin(service->arg, request, &refusal);
	if (!route->handle && !upload->sink_state) {
		free(upload);
		return send_reply(service, request->connection, refusal);
	}
	server->begun++;
	*state = upload;
	return MHD_YES;
}

/* Refuse a chunked body that has passed the limit, and close the connection.  The library cannot
 * reply before the body has ended, so this writes to the socket. */
static enum MHD_Result refuse_rest(struct MHD_Connection *connection)
{
	static const char reply[] = "HTTP/1.1 413 Content Too Large\r\nConnection: close\r\n"
				    "Content-Type: text/plain\r\n\r\n" TOO_LONG "\n";
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);

	if (info)
		(void)send(info->connect_fd, reply, sizeof(reply) - 1, MSG_NOSIGNAL);
	return MHD_NO;
}

static struct http_reply finish(const struct http_service *service, const struct upload *upload,
				struct http_request request)
{
	if (upload->sink_state)
		return service->sink->finish(upload->sink_state);
	if (upload->body.bad)
		return (struct http_reply){.body = NULL};
	request.body = (struct bytes){upload->body.at, upload->body.len};
	return upload->route->handle(service->arg, &request);
}

static enum MHD_Result on_http_request(void *arg, struct MHD_Connection *connection,
				       const char *path, const char *method, const char *version,
				       const char *part, size_t *part_len, void **state)
{
	struct http_server *server = arg;
	const struct http_request request = {.method = strcmp(method, "HEAD") == 0 ? "GET" : method,
					     .path = path,
					     .connection = connection,
					     .find_header = find_header,
					     .find_client = find_client};

	(void)version;
	if (!*state)
		return begin(server, &request, state);
	if (!*part_len)
		return send_reply(server->service, connection,
				  finish(server->service, *state, request));
	struct upload *upload = *state;
	const struct bytes arrived = {(const uint8_t *)part, *part_len};

	if (upload->sink_state) {
		if (!server->service->sink->write(upload->sink_state, arrived))
			return MHD_NO;
	} else if (*part_len > HTTP_BODY_MAX - upload->body.len) {
		return refuse_rest(connection);
	} else {
		wr_bytes(&upload->body, arrived);
	}
	*part_len = 0;
	return MHD_YES;
}

static void on_completed(void *arg, struct MHD_Connection *connection, void **state,
			 enum MHD_RequestTerminationCode reason)
{
	struct upload *upload = *state;
	struct http_server *server = arg;

	(void)connection, (void)reason;
	if (!upload)
		return;
	if (upload->sink_state)
		server->service->sink->close(upload->sink_state);
	server->ended++;
	wr_fini(&upload->body);
	free(upload);
	*state = NULL;
}

/* Leave percent signs alone, so that a path cannot contain a hidden NUL or slash. */
static size_t keep_escapes(void *arg, struct MHD_Connection *connection, char *text)
{
	(void)arg, (void)connection;
	return strlen(text);
}

/* ---- plain HTTP on a port with TLS ---- */

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static bool is_made_of(const char *text, const char *characters)
{
	return text && text[0] && strlen(text) <= REDIRECT_PART_MAX &&
	       !text[strspn(text, characters)];
}

static struct http_reply redirect(void *arg, const struct http_request *request)
{
	const char *host = http_header(request, "Host");
	const bool has_host = is_made_of(host, ALPHANUMERIC "-_.:[]");
	struct http_reply reply = http_text(has_host ? MHD_HTTP_FOUND : MHD_HTTP_BAD_REQUEST,
					    "type https:// before this address");

	(void)arg;
	if (has_host)
		http_add_header(&reply, "Location", "https://%s%s", host,
				is_made_of(request->path, ALPHANUMERIC "-_.~%/") ? request->path
										 : "/");
	return reply;
}

/* The kernel completes an accept when the first bytes have arrived, so this need not wait. */
static void pass_connection(struct http_server *server)
{
	struct sockaddr_storage address;
	socklen_t len = sizeof(address);
	const int fd = accept4(server->fd, (struct sockaddr *)&address, &len,
			       SOCK_CLOEXEC | SOCK_NONBLOCK);
	uint8_t first;

	if (fd < 0) {
		if (errno != EAGAIN && errno != ECONNABORTED)
			(void)poll(NULL, 0, ACCEPT_REST_MS);
		return;
	}
	const bool is_plain = recv(fd, &first, 1, MSG_PEEK) == 1 && first != TLS_HANDSHAKE;

	(void)pthread_mutex_lock(&server->lock);
	/* The library closes a connection that it refuses. */
	(void)MHD_add_connection(is_plain ? server->plain->daemon : server->daemon, fd,
				 (struct sockaddr *)&address, len);
	(void)pthread_mutex_unlock(&server->lock);
}

static void *accept_connections(void *arg)
{
	struct http_server *server = arg;
	struct pollfd fds[] = {{.fd = server->fd, .events = POLLIN},
			       {.fd = server->stop_fd, .events = POLLIN}};

	thread_name("accept");
	while (!fds[1].revents)
		if (poll(fds, ARRAY_LEN(fds), -1) > 0 && fds[0].revents)
			pass_connection(server);
	return NULL;
}

/* ---- the server ---- */

/* Return a listening socket and its port, or -1 with errno set. */
static int listen_at(const struct addrinfo *address, unsigned *ret_port)
{
	const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} bound = {.v6 = {.sin6_port = 0}};
	socklen_t len = sizeof(bound);

	if (fd < 0)
		return -1;
	/* See pass_connection(). */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){IDLE_SECONDS}, sizeof(int));
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) < 0 ||
	    bind(fd, address->ai_addr, address->ai_addrlen) < 0 || listen(fd, SOMAXCONN) < 0 ||
	    getsockname(fd, &bound.any, &len) < 0) {
		const int saved_errno = errno;

		(void)close(fd);
		errno = saved_errno;
		return -1;
	}
	*ret_port = ntohs(address->ai_family == AF_INET ? bound.v4.sin_port : bound.v6.sin6_port);
	return fd;
}

enum exits http_listen(const char *host, unsigned port, struct http_socket *ret)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
	struct addrinfo *addresses;
	char digits[16];

	(void)snprintf(digits, sizeof(digits), "%u", port);
	const int error = getaddrinfo(host, digits, &hints, &addresses);

	if (error)
		return client_fail(EXIT_USAGE, "cannot listen on \"%s\": %s", host,
				   gai_strerror(error));
	ret->fd = listen_at(addresses, &ret->port);
	const int cause = errno;

	freeaddrinfo(addresses);
	if (ret->fd >= 0)
		return EXIT_DONE;
	return client_fail(EXIT_FAILED, "cannot listen on %s, port %u: %s%s", host, port,
			   strerror(cause),
			   cause == EADDRINUSE || cause == EACCES ? ". Choose another port." : "");
}

sigset_t http_signals(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGHUP);
	return set;
}

/* With take_fd -1, the library gets its connections from pass_connection(). */
static struct MHD_Daemon *start_daemon(struct http_server *server, int take_fd,
				       const char *certificate, const char *key)
{
	const unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC |
			       (take_fd < 0 ? MHD_USE_NO_LISTEN_SOCKET : 0U) |
			       (certificate ? MHD_USE_TLS : 0U) |
			       (server->service->concurrent ? MHD_USE_THREAD_PER_CONNECTION : 0U);
	struct MHD_OptionItem own[] = {
		take_fd < 0 ? (struct MHD_OptionItem){MHD_OPTION_PER_IP_CONNECTION_LIMIT,
						      TLS_CLIENT_CONNECTIONS_MAX, NULL}
			    : (struct MHD_OptionItem){MHD_OPTION_LISTEN_SOCKET, take_fd, NULL},
		{MHD_OPTION_END, 0, NULL}};

	return MHD_start_daemon(flags, 0, NULL, NULL, on_http_request, server, MHD_OPTION_ARRAY,
				own, MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX,
				MHD_OPTION_CONNECTION_TIMEOUT, IDLE_SECONDS,
				MHD_OPTION_NOTIFY_COMPLETED, on_completed, server,
				MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, NULL,
				certificate ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END,
				certificate, MHD_OPTION_HTTPS_MEM_KEY, key,
				MHD_OPTION_HTTPS_PRIORITIES, TLS_VERSIONS, MHD_OPTION_END);
}

static bool start_with_tls(struct http_server *server)
{
	static const struct http_route routes[] = {{"GET", "/*", redirect}, {0}};
	static const struct http_service redirecting = {.routes = routes};

	server->stop_fd = eventfd(0, EFD_CLOEXEC);
	server->plain = calloc(1, sizeof(*server->plain));
	if (server->stop_fd < 0 || !server->plain)
		return false;
	server->plain->service = &redirecting;
	server->plain->daemon = start_daemon(server->plain, -1, NULL, NULL);
	server->daemon =
		start_daemon(server, -1, server->service->certificate, server->service->key);
	return server->plain->daemon && server->daemon &&
	       pthread_create(&server->acceptor, NULL, accept_connections, server) == 0;
}

/* The acceptor must not be running. */
static void free_server(struct http_server *server)
{
	struct MHD_Daemon *daemons[] = {server->plain ? server->plain->daemon : NULL,
					server->retired, server->daemon};

	if (server->service->certificate) { /* Otherwise the library has the socket. */
		(void)close(server->fd);
		(void)close(server->stop_fd);
	}
	for (size_t i = 0; i < ARRAY_LEN(daemons); i++)
		if (daemons[i])
			MHD_stop_daemon(daemons[i]);
	free(server->plain);
	free(server);
}

enum exits http_serve(struct http_socket socket, const struct http_service *service,
		      struct http_server **ret)
{
	const sigset_t signals = http_signals();
	struct http_server *server = malloc(sizeof(*server));

	if (!server) {
		(void)close(socket.fd);
		return client_fail(EXIT_FAILED, "out of memory");
	}
	*server = (struct http_server){.service = service,
				       .port = socket.port,
				       .fd = socket.fd,
				       .lock = PTHREAD_MUTEX_INITIALIZER};
	(void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
	if (service->confine)
		service->confine();
	if (!service->certificate)
		server->daemon = start_daemon(server, socket.fd, NULL, NULL);
	if (service->certificate ? start_with_tls(server) : server->daemon != NULL) {
		*ret = server;
		return EXIT_DONE;
	}
	const int error = errno;

	free_server(server);
	return client_fail(EXIT_FAILED, "cannot start the HTTP server: %s", strerror(error));
}

enum exits http_start(const char *host, unsigned port, const struct http_service *service,
		      struct http_server **ret)
{
	struct http_socket socket = {.fd = -1};
	const enum exits x = http_listen(host, port, &socket);

	return x ? x : http_serve(socket, service, ret);
}

bool http_renew(struct http_server *server, const char *certificate, const char *key)
{
	struct MHD_Daemon *next = start_daemon(server, -1, certificate, key);

	assert(server->plain);
	if (!next)
		return false;
	if (server->retired)
		MHD_stop_daemon(server->retired);
	(void)pthread_mutex_lock(&server->lock);
	server->retired = server->daemon;
	server->daemon = next;
	(void)pthread_mutex_unlock(&server->lock);
	return true;
}

unsigned http_port(const struct http_server *server)
{
	return server->port;
}

void http_wait(struct http_server *server, unsigned idle_seconds)
{
	const sigset_t signals = http_signals();
	const struct timespec period = {.tv_sec = (time_t)idle_seconds};
	unsigned ended = server->ended;

	while (sigtimedwait(&signals, NULL, idle_seconds ? &period : NULL) < 0 &&
	       (errno == EINTR || server->begun != ended))
		ended = server->ended;
	(void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
}

void http_stop(struct http_server *server)
{
	if (server->plain) {
		(void)eventfd_write(server->stop_fd, 1);
		(void)pthread_join(server->acceptor, NULL);
	}
	free_server(server);
}
