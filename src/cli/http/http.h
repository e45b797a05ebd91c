/* SPDX-License-Identifier: MIT */
/* http.h - a small HTTP server: listen on an address, route requests, and reply */
#ifndef HTTP_H
#define HTTP_H

#include "base/wr.h"
#include "config/exits.h"
#include <signal.h>

#define HTTP_BODY_MAX (256U << 10) /* of a request; a longer one gets status 413 */

struct http_client {
	char host[64], port[8];
};

struct http_request {
	const char *method; /* "GET" also for a HEAD request */
	const char *path; /* as it was sent: not percent-decoded, and without the query */
	struct bytes body;
	/* Private.  With these, a module can read a request without linking the server. */
	void *connection;
	const char *(*find_header)(void *connection, const char *name);
	struct http_client (*find_client)(void *connection);
};

/* A body that is produced while it is sent. */
struct http_source {
	void *arg;
	uint64_t size;
	/* Wait for some bytes, and return their number, or -2 to break the connection. */
	ssize_t (*read)(void *arg, uint64_t offset, char *to, size_t size);
	void (*close)(void *arg);
};

struct http_reply {
	unsigned status;
	const char *type; /* of the content; a static string */
	char *body; /* from malloc(); the server frees it.  NULL gives status 500. */
	size_t len;
	struct http_source source; /* if it has read(), it replaces body */
	struct wr headers; /* see http_add_header() */
};

/* The receiver of PUT requests, whose bodies are not kept in memory and may have any size. */
struct http_sink {
	/* Return the state of a new request, or NULL and the refusal in *ret. */
	void *(*begin)(void *arg, const struct http_request *request, struct http_reply *ret);
	bool (*write)(void *state, struct bytes part); /* false closes the connection */
	struct http_reply (*finish)(void *state); /* only after the whole body */
	void (*close)(void *state);
};

struct http_route {
	const char *method; /* NULL ends a table */
	const char *path; /* a final "*" matches the rest of a path */
	/* NULL passes the request to the service's sink. */
	struct http_reply (*handle)(void *arg, const struct http_request *request);
};

struct http_service {
	void *arg;
	const struct http_route *routes; /* the first match is used; none gives 404 or 405 */
	/* Return NULL to admit a request, or the reason for status 403.  This is called before the
	 * body is read, and may be NULL. */
	const char *(*refuse)(void *arg, const struct http_request *request);
	const char *const *headers; /* names and values for every reply, up to a NULL; or NULL */
	bool concurrent; /* one thread for each connection, instead of one for all */
	const struct http_sink *sink; /* may be NULL */
	const char *certificate,
		*key; /* PEM text for TLS, or NULL.  Plain HTTP is then redirected. */
	void (*confine)(void); /* called once the socket is open, before any thread; or NULL */
};

struct http_server;

/*
 * Listen on a host name or numeric address, and serve requests on other threads.  Port 0 selects a
 * free port.  service must stay valid until http_stop().  Errors are reported.
 *
 * This blocks SIGINT, SIGTERM and SIGHUP in the calling thread, for http_wait().
 */
enum exits http_start(const char *host, unsigned port, const struct http_service *service,
		      struct http_server **ret);

/* Do the two steps of http_start() separately.  http_serve() takes over the socket. */
struct http_socket {
	int fd;
	unsigned port;
};
enum exits http_listen(const char *host, unsigned port, struct http_socket *ret);
enum exits http_serve(struct http_socket socket, const struct http_service *service,
		      struct http_server **ret);

/* Use another certificate for new connections.  Open ones last until the next call.  Returns false,
 * and changes nothing, if it is invalid. */
bool http_renew(struct http_server *server, const char *certificate, const char *key);

/* Return SIGINT, SIGTERM and SIGHUP. */
sigset_t http_signals(void);

/* Return the port on which the server listens. */
unsigned http_port(const struct http_server *server);

/* Wait for SIGINT, SIGTERM or SIGHUP, or until no request was admitted or running in one period of
 * idle_seconds, unless that is 0.  A further signal then ends the program at once. */
void http_wait(struct http_server *server, unsigned idle_seconds);

/* Close all connections, wait for the running handlers, and free the server. */
void http_stop(struct http_server *server);

/* Return the value of a request's header, or NULL if it has none. */
static inline const char *http_header(const struct http_request *request, const char *name)
{
	return request->find_header(request->connection, name);
}

/* Return the value of a cookie, or NULL if the request has none of that name. */
const char *http_cookie(const struct http_request *request, const char *name);

/* Return the numeric address of the client. */
static inline struct http_client http_client(const struct http_request *request)
{
	return request->find_client(request->connection);
}

/* Add a header to a reply.  It replaces one of the service that has the same name. */
void http_add_header(struct http_reply *reply, const char *name, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Make a reply with a copy of one line of plain text. */
struct http_reply http_text(unsigned status, const char *line);

#endif
