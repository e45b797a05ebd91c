// SPDX-License-Identifier: MIT
/*
 * ctl.c - the control socket, both ends
 *
 * The server has one thread that accepts and one for each client, blocking and simple: clients are
 * few and ask rarely, and an answer (a join, a mount) may wait for the network.
 *
 * I1  clients[] holds the descriptors of running threads, so that ctl_stop() can shut them down
 * I2  a client of another user is cut off before a byte of it is read
 */
#include "os/ctl.h"
#include "base/bytes.h"
#include "codec/base64.h"
#include "os/fdio.h"
#include "os/report.h"
#include "os/thread.h"
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#define LAST_SEND_MS 2000 /* that a stopping server waits for a client to read */
#define REQUEST_VALUES_MAX 100000 /* a parsed value takes up to 250 bytes */

static enum err address_of(const char *path, struct sockaddr_un *ret)
{
	size_t len = strlen(path);

	memset(ret, 0, sizeof(*ret));
	ret->sun_family = AF_UNIX;
	if (len >= sizeof(ret->sun_path))
		return fail(ERR_NAMETOOLONG);
	memcpy(ret->sun_path, path, len);
	return ERR_OK;
}

static void ctl_init(struct ctl *c, int fd)
{
	*c = (struct ctl){.fd = fd, .passed = -1};
}

enum err ctl_connect(const char *path, struct ctl *ret)
{
	return ctl_connect_within(path, 0, ret);
}

enum err ctl_connect_within(const char *path, int timeout_ms, struct ctl *ret)
{
	const struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000L};
	struct sockaddr_un a;
	enum err e = address_of(path, &a);

	if (e)
		return e;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return fail(ERR_IO);
	if (timeout_ms)
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	if (connect(fd, (struct sockaddr *)&a, sizeof(a)) < 0) {
		int why = errno;

		(void)close(fd);
		errno = why;
		return why == ENOENT || why == ECONNREFUSED ? ERR_CLOSED : fail(ERR_IO);
	}
	ctl_init(ret, fd);
	return ERR_OK;
}

void ctl_close(struct ctl *c)
{
	if (c->fd >= 0)
		(void)close(c->fd);
	if (c->passed >= 0)
		(void)close(c->passed);
	free(c->buf);
	ctl_init(c, -1);
}

/* Wait until a client has read some of its messages.  Returns false if the server is stopping, or
 * the client has shut down its sending side, and nothing is read for LAST_SEND_MS. */
static bool await_reader(const struct ctl *c)
{
	struct pollfd p = {.fd = c->fd, .events = POLLOUT | POLLRDHUP};

	if (poll(&p, 1, -1) < 0)
		return errno == EINTR;
	p.events = POLLOUT;
	return poll(&p, 1, LAST_SEND_MS) != 0;
}

static enum err send_bytes(struct ctl *c, const char *text, size_t len, int pass)
{
	size_t at = 0;

	while (at < len) {
		ssize_t n = fdio_send(c->fd, text + at, len - at, pass);

		if (n < 0 &&
		    (errno == EINTR || (errno == EAGAIN && c->is_server && await_reader(c))))
			continue;
		if (n <= 0)
			return fail(ERR_CLOSED);
		pass = -1;
		at += (size_t)n;
	}
	return ERR_OK;
}

enum err ctl_send(struct ctl *c, const json_t *message, int pass)
{
	char *text = json_dumps(message, JSON_COMPACT);

	if (!text)
		return fail(ERR_NOMEM);
	const enum err e = send_bytes(c, text, strlen(text) + 1, pass); /* the NUL ends it */

	free(text);
	return e;
}

void ctl_append(struct wr *batch, json_t *take_message)
{
	char *text = json_dumps(take_message, JSON_COMPACT);

	if (text)
		wr_raw(batch, text, strlen(text) + 1);
	else
		batch->bad = true;
	free(text);
	json_decref(take_message);
}

enum err ctl_send_all(struct ctl *c, struct bytes batch)
{
	return send_bytes(c, (const char *)batch.at, batch.len, -1);
}

static void take_passed(struct ctl *c, struct msghdr *m)
{
	for (struct cmsghdr *h = CMSG_FIRSTHDR(m); h; h = CMSG_NXTHDR(m, h)) {
		if (h->cmsg_level != SOL_SOCKET || h->cmsg_type != SCM_RIGHTS)
			continue;
		size_t count = (h->cmsg_len - CMSG_LEN(0)) / sizeof(int);

		for (size_t i = 0; i < count; i++) {
			int fd;

			memcpy(&fd, CMSG_DATA(h) + i * sizeof(int), sizeof(int));
			if (c->passed < 0)
				c->passed = fd;
			else
				(void)close(fd);
		}
	}
}

/* Some more bytes into the buffer. */
static enum err receive_some(struct ctl *c, int timeout_ms)
{
	struct pollfd p = {.fd = c->fd, .events = POLLIN};
	char control[CMSG_SPACE(4 * sizeof(int))];

	if (c->len == c->room) {
		size_t room = c->room ? c->room * 2 : 4096;
		char *grown = room <= CTL_BYTES_MAX ? realloc(c->buf, room) : NULL;

		if (!grown)
			return fail(ERR_TOOBIG);
		c->buf = grown;
		c->room = room;
	}
	int ready = poll(&p, 1, timeout_ms);

	if (ready == 0)
		return fail(ERR_TIMEDOUT);
	if (ready < 0)
		return errno == EINTR ? ERR_OK : fail(ERR_IO);
	struct iovec part = {.iov_base = c->buf + c->len, .iov_len = c->room - c->len};
	struct msghdr m = {.msg_iov = &part,
			   .msg_iovlen = 1,
			   .msg_control = control,
			   .msg_controllen = sizeof(control)};
	ssize_t n = recvmsg(c->fd, &m, MSG_CMSG_CLOEXEC);

	if (n < 0)
		return errno == EINTR || errno == EAGAIN ? ERR_OK : ERR_CLOSED;
	if (n == 0)
		return ERR_CLOSED;
	take_passed(c, &m);
	c->len += (size_t)n;
	return ERR_OK;
}

/* Return an upper bound for the number of values in JSON text, without parsing it. */
static size_t count_values(const char *text)
{
	bool in_string = false;
	size_t count = 1;

	for (; *text; text++) {
		if (*text == '"')
			in_string = !in_string;
		else if (*text == '\\' && text[1])
			text++;
		else if (!in_string && strchr("{[,", *text))
			count++;
	}
	return count;
}

enum err ctl_receive(struct ctl *c, int timeout_ms, json_t **ret)
{
	char *end;

	while (!(end = c->len ? memchr(c->buf, 0, c->len) : NULL)) {
		enum err e = receive_some(c, timeout_ms);

		if (e)
			return e;
	}
	if (c->is_server && count_values(c->buf) > REQUEST_VALUES_MAX)
		return fail(ERR_TOOBIG);
	json_t *got = json_loads(c->buf, JSON_REJECT_DUPLICATES, NULL);
	size_t used = (size_t)(end - c->buf) + 1;

	memmove(c->buf, c->buf + used, c->len - used);
	c->len -= used;
	if (!json_is_object(got)) {
		json_decref(got);
		return fail(ERR_MALFORMED);
	}
	*ret = got;
	return ERR_OK;
}

static enum err send_request(struct ctl *c, const char *method, json_t *take_parameters, int pass,
			     bool wants_progress)
{
	json_t *m = json_pack("{s:s, s:o}", "method", method, "parameters",
			      take_parameters ? take_parameters : json_object());

	if (!m)
		return fail(ERR_NOMEM);
	if (wants_progress)
		(void)json_object_set_new(m, "more", json_true());
	enum err e = ctl_send(c, m, pass);

	json_decref(m);
	return e;
}

enum err ctl_request(struct ctl *c, const char *method, json_t *take_parameters, int pass)
{
	return send_request(c, method, take_parameters, pass, false);
}

enum err ctl_request_progress(struct ctl *c, const char *method, json_t *take_parameters, int pass)
{
	return send_request(c, method, take_parameters, pass, true);
}

json_t *ctl_bytes(struct bytes data)
{
	const size_t size = data.len / 3 * 4 + 5;
	char *text = malloc(size);

	if (text)
		base64_encode(data, text, size);
	json_t *string = json_string(text);

	free(text);
	return string;
}

bool ctl_get_bytes(const json_t *string, struct wr *ret)
{
	const char *text = json_string_value(string);

	return text && wr_span(ret, strlen(text) + 1) &&
	       base64_decode(bytes_text(text), ret->at, ret->len, &ret->len);
}

enum err ctl_ask(struct ctl *c, const char *method, json_t *take_parameters, int pass, json_t **ret)
{
	const enum err e = ctl_request(c, method, take_parameters, pass);

	return e ? e : ctl_receive(c, -1, ret);
}

/* ---- the daemon's side ---- */

struct ctl_server {
	struct ctl_ops ops;
	char path[sizeof(((struct sockaddr_un *)0)->sun_path)];
	int fd, stop[2];
	pthread_t thread;
	pthread_mutex_t mutex;
	pthread_cond_t gone;
	int clients[CTL_CLIENTS_MAX]; /* -1: free */
	unsigned running;
	bool is_kept; /* ctl_keep() */
};
struct client {
	struct ctl_server *s;
	struct ctl c;
	unsigned slot;
};

static bool client_ours(int fd)
{
	struct ucred who;
	socklen_t len = sizeof(who);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) < 0)
		return false;
	return who.uid == geteuid() || who.uid == 0;
}

void ctl_send_progress(struct ctl *client, json_t *take_parameters)
{
	json_auto_t *message =
		json_pack("{s:b, s:o}", "continues", true, "parameters", take_parameters);
	struct pollfd p = {.fd = client->fd, .events = POLLOUT};

	if (client->wants_progress && poll(&p, 1, 0) == 1 && p.revents == POLLOUT)
		(void)!ctl_send(client, message, -1);
}

bool ctl_has_hung_up(const struct ctl *client)
{
	return poll(&(struct pollfd){.fd = client->fd}, 1, 0) == 1;
}

static enum err client_answer(struct client *k, json_t *request)
{
	const char *method = json_string_value(json_object_get(request, "method"));
	json_t *parameters = json_object_get(request, "parameters");
	int passed = k->c.passed;

	if (!method)
		return fail(ERR_MALFORMED);
	if (k->s->ops.stream && k->s->ops.stream(k->s->ops.arg, method, parameters, &k->c))
		return ERR_CLOSED;
	k->c.passed = -1;
	k->c.wants_progress = json_is_true(json_object_get(request, "more"));
	json_t *answer = k->s->ops.answer(k->s->ops.arg, method, parameters, passed, &k->c);

	if (!answer)
		return fail(ERR_NOMEM);
	enum err e = ctl_send(&k->c, answer, -1);

	json_decref(answer);
	return e;
}

static void refuse_oversized(struct ctl *c)
{
	json_t *text = json_sprintf("the request is too large: the limits are %u MiB and %d values",
				    CTL_BYTES_MAX >> 20, REQUEST_VALUES_MAX);
	json_t *answer = json_pack("{s:s, s:{s:i, s:o}}", "error", "peerfs.Failed", "parameters",
				   "exit", EXIT_FAILURE, "text", text);

	(void)!ctl_send(c, answer, -1);
	json_decref(answer);
}

static void *client_thread(void *arg)
{
	struct client *k = arg;
	struct ctl_server *s = k->s;
	enum err e = ERR_OK;

	thread_name("control");
	while (!e) {
		json_t *request;

		e = ctl_receive(&k->c, -1, &request);
		if (!e) {
			e = client_answer(k, request);
			json_decref(request);
		}
	}
	if (e == ERR_TOOBIG)
		refuse_oversized(&k->c);
	if (e != ERR_CLOSED)
		report(REPORT_WARN, "closed a connection to the control socket: %s", err_text(e));
	(void)pthread_mutex_lock(&s->mutex);
	s->clients[k->slot] = -1;
	ctl_close(&k->c); /* under the mutex: ctl_stop() must not shut down a number used again */
	free(k);
	s->running--;
	(void)pthread_cond_broadcast(&s->gone);
	(void)pthread_mutex_unlock(&s->mutex);
	return NULL;
}

/* Give a new client a slot and a thread; false: it was turned away. */
static bool client_start(struct ctl_server *s, int fd)
{
	struct client *k = calloc(1, sizeof(*k));
	unsigned slot = 0;
	pthread_t thread;

	if (!k || !client_ours(fd)) { /* I2 */
		free(k);
		return false;
	}
	k->s = s;
	ctl_init(&k->c, fd);
	k->c.is_server = true;
	(void)pthread_mutex_lock(&s->mutex);
	while (slot < CTL_CLIENTS_MAX && s->clients[slot] >= 0)
		slot++;
	k->slot = slot;
	bool ok = slot < CTL_CLIENTS_MAX && !pthread_create(&thread, NULL, client_thread, k);

	if (ok) {
		s->clients[slot] = fd; /* I1 */
		s->running++;
		(void)pthread_detach(thread);
	} else {
		free(k);
	}
	(void)pthread_mutex_unlock(&s->mutex);
	return ok;
}

static void *accept_thread(void *arg)
{
	struct ctl_server *s = arg;
	struct pollfd p[2] = {{.fd = s->fd, .events = POLLIN},
			      {.fd = s->stop[0], .events = POLLIN}};

	thread_name("control-accept");
	for (;;) {
		int n = poll(p, 2, -1);

		if (p[1].revents || (n < 0 && errno != EINTR))
			return NULL;
		int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd >= 0 && !client_start(s, fd))
			(void)close(fd);
	}
}

static enum err server_bind(struct ctl_server *s)
{
	struct sockaddr_un a;
	struct ctl probe;
	enum err e = address_of(s->path, &a);

	if (e)
		return e;
	if (!ctl_connect(s->path, &probe)) {
		ctl_close(&probe);
		return fail(ERR_BUSY);
	}
	(void)unlink(s->path); /* of a daemon that was killed */
	s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (s->fd < 0 || bind(s->fd, (struct sockaddr *)&a, sizeof(a)) < 0 ||
	    chmod(s->path, 0600) < 0 || listen(s->fd, CTL_CLIENTS_MAX) < 0)
		return report_sys("listen on", s->path);
	return ERR_OK;
}

/* Take a socket that an earlier daemon has left open, if it is the one of this path. */
static bool server_adopt(struct ctl_server *s, int fd)
{
	struct sockaddr_un a = {0};
	socklen_t len = sizeof(a);

	if (fd < 0 || getsockname(fd, (struct sockaddr *)&a, &len) < 0 || a.sun_family != AF_UNIX ||
	    strncmp(a.sun_path, s->path, sizeof(a.sun_path)) != 0)
		return false;
	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	s->fd = fd;
	return true;
}

static void server_free(struct ctl_server *s)
{
	if (s->fd >= 0)
		(void)close(s->fd);
	for (int i = 0; i < 2; i++)
		if (s->stop[i] >= 0)
			(void)close(s->stop[i]);
	(void)pthread_cond_destroy(&s->gone);
	(void)pthread_mutex_destroy(&s->mutex);
	free(s);
}

enum err ctl_serve(const char *path, const struct ctl_ops *ops, struct ctl_server **ret)
{
	return ctl_serve_kept(path, -1, ops, ret);
}

enum err ctl_serve_kept(const char *path, int kept, const struct ctl_ops *ops,
			struct ctl_server **ret)
{
	struct ctl_server *s = calloc(1, sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	s->ops = *ops;
	s->fd = s->stop[0] = s->stop[1] = -1;
	for (unsigned i = 0; i < CTL_CLIENTS_MAX; i++)
		s->clients[i] = -1;
	(void)pthread_mutex_init(&s->mutex, NULL);
	(void)pthread_cond_init(&s->gone, NULL);
	(void)snprintf(s->path, sizeof(s->path), "%s", path);
	enum err e = server_adopt(s, kept) ? ERR_OK : server_bind(s);

	if (!e && pipe2(s->stop, O_CLOEXEC) < 0)
		e = report_sys("create a pipe for", s->path);
	if (!e && pthread_create(&s->thread, NULL, accept_thread, s))
		e = fail(ERR_NOMEM);
	if (e) {
		server_free(s);
		return e;
	}
	*ret = s;
	return ERR_OK;
}

int ctl_keep(struct ctl_server *s)
{
	const int fd = fcntl(s->fd, F_DUPFD, STDERR_FILENO + 1);

	s->is_kept = fd >= 0;
	return fd;
}

void ctl_stop(struct ctl_server *s)
{
	if (!s)
		return;
	if (!s->is_kept)
		(void)unlink(s->path);
	(void)close(s->stop[1]);
	s->stop[1] = -1;
	(void)pthread_join(s->thread, NULL);
	(void)pthread_mutex_lock(&s->mutex);
	for (unsigned i = 0; i < CTL_CLIENTS_MAX; i++)
		if (s->clients[i] >= 0)
			(void)shutdown(s->clients[i], SHUT_RD); /* answers still go out */
	while (s->running > 0)
		(void)pthread_cond_wait(&s->gone, &s->mutex);
	(void)pthread_mutex_unlock(&s->mutex);
	server_free(s);
}
