// SPDX-License-Identifier: MIT
/*
 * reach_worker.c - see reach_worker.h
 *
 * The worker reads the daemon's first message, starts the resolver and opens the file of nodes.
 * Then it gives up everything except UDP sockets, before it reads a packet or a secret.  It exits
 * with the connection, so no secret outlives that, and the main process starts the next worker.
 *
 * There is one thread.  Each turn of the loop builds its list of descriptors again.
 */
#include "reach/reach_worker.h"
#include "os/clock.h"
#include "os/companion.h"
#include "os/confine.h"
#include "os/fdio.h"
#include "os/report.h"
#include "reach/finder.h"
#include <signal.h>
#include <sys/resource.h>
#include <sys/socket.h>

#define DATAGRAMS_PER_TURN 64 /* of one socket, so that a flood cannot starve the others */
#define FILE_SIZE_MAX (4 << 20) /* of the log and the file of nodes */

enum { WAIT_DAEMON, WAIT_RESOLVER, WAIT_FIRST_SOCKET };

struct worker {
	int daemon_fd;
	char first_nodes[REACH_NODES_MAX + 1];
	struct finder finder;
	struct wr unsent; /* a message for the daemon */
	struct wr waits; /* an array of struct pollfd */
};

[[noreturn]] static void fail_to(const char *action)
{
	report(REPORT_ERROR, "cannot %s", action);
	_exit(EXIT_FAILURE);
}

[[noreturn]] static void finish(struct worker *w)
{
	finder_close(&w->finder, clock_usec());
	_exit(COMPANION_EXIT_RESTART);
}

/* ---- the daemon ---- */

/* Receive a message, and the descriptor that comes with it or -1.  Returns ERR_AGAIN if none is
 * waiting, and ERR_CLOSED at the end of the connection.  buffer has REACH_MESSAGE_MAX bytes. */
static enum err receive_message(int fd, int flags, void *buffer, struct reach_message *ret,
				int *ret_fd)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	struct iovec data = {.iov_base = buffer, .iov_len = REACH_MESSAGE_MAX};
	struct msghdr packet = {.msg_iov = &data,
				.msg_iovlen = 1,
				.msg_control = control,
				.msg_controllen = sizeof(control)};
	const ssize_t len = TEMP_FAILURE_RETRY(recvmsg(fd, &packet, flags | MSG_CMSG_CLOEXEC));

	if (len <= 0)
		return len < 0 && errno == EAGAIN ? ERR_AGAIN : ERR_CLOSED;
	const struct cmsghdr *header = CMSG_FIRSTHDR(&packet);

	*ret_fd = -1;
	if (header && header->cmsg_type == SCM_RIGHTS && header->cmsg_len >= CMSG_LEN(sizeof(int)))
		memcpy(ret_fd, CMSG_DATA(header), sizeof(int));
	const enum err e = reach_protocol_decode((struct bytes){buffer, (size_t)len}, ret);

	if (e == ERR_VERSION)
		fail_to("serve a daemon of another version. Run: peerfs daemon restart");
	if (e || !reach_protocol_is_from_daemon(ret->type))
		fail_to("decode a message of the daemon");
	return ERR_OK;
}

static void read_start(struct worker *w)
{
	uint8_t buffer[REACH_MESSAGE_MAX];
	struct reach_message m;
	auto_fd passed = -1;

	if (receive_message(w->daemon_fd, 0, buffer, &m, &passed))
		finish(w);
	if (m.type != REACH_START)
		fail_to("serve a daemon that does not begin with START");
	memcpy(w->first_nodes, m.nodes.at, m.nodes.len);
}

static void read_daemon(struct worker *w)
{
	uint8_t buffer[REACH_MESSAGE_MAX];
	struct reach_message m;
	enum err e;
	int passed;

	while (!(e = receive_message(w->daemon_fd, MSG_DONTWAIT, buffer, &m, &passed))) {
		/* Other first nodes may belong to another DHT, so nothing of this one is kept. */
		if (m.type == REACH_START && !bytes_equal(m.nodes, bytes_text(w->first_nodes)))
			finish(w);
		finder_command(&w->finder, &m, passed, clock_usec());
	}
	explicit_bzero(buffer, sizeof(buffer));
	if (e == ERR_CLOSED)
		finish(w);
}

static void write_daemon(struct worker *w)
{
	while (w->unsent.len > 0 || finder_next_message(&w->finder, &w->unsent, clock_usec())) {
		if (w->unsent.bad || w->finder.reported_self.bad)
			fail_to("allocate memory");
		if (send(w->daemon_fd, w->unsent.at, w->unsent.len, MSG_DONTWAIT | MSG_NOSIGNAL) <
		    0)
			return;
		wr_reset(&w->unsent);
	}
}

/* ---- the loop ---- */

static void add_wait(struct worker *w, struct pollfd wait)
{
	wr_raw(&w->waits, &wait, sizeof(wait));
}

static struct tunnel_stream *streams_of(const struct target *t)
{
	return t->tunnel ? tunnel_streams(t->tunnel) : NULL;
}

/* List the daemon, the resolver, the UDP sockets and the streams, in that order. */
static void list_waits(struct worker *w)
{
	const struct uplink *uplink = &w->finder.uplink;

	wr_reset(&w->waits);
	add_wait(w, (struct pollfd){.fd = w->daemon_fd,
				    .events = w->unsent.len > 0 ? POLLIN | POLLOUT : POLLIN});
	add_wait(w, (struct pollfd){.fd = uplink->resolver_fd, .events = POLLIN});
	for (const struct udp_socket *socket = uplink->sockets.first; socket; socket = socket->next)
		add_wait(w, (struct pollfd){.fd = socket->fd, .events = POLLIN});
	for (const struct target *t = w->finder.targets; t; t = t->next)
		for (const struct tunnel_stream *s = streams_of(t); s; s = s->next)
			add_wait(w, tunnel_stream_wait(s));
	if (w->waits.bad)
		fail_to("allocate memory");
}

static void read_socket(struct worker *w, struct udp_socket *socket)
{
	uint8_t buffer[DHT_DATAGRAM_MAX];
	struct tunnel_path path = {.socket = socket};
	struct bytes datagram;

	for (unsigned i = 0; i < DATAGRAMS_PER_TURN; i++) {
		if (!udp_receive(socket, buffer, sizeof(buffer), &datagram, &path.peer))
			return;
		finder_receive(&w->finder, &path, datagram, clock_usec());
	}
}

/* The order matters: a packet can add streams, and a message of the daemon can add sockets. */
static void dispatch(struct worker *w, const struct pollfd *waits)
{
	struct uplink *uplink = &w->finder.uplink;
	const struct pollfd *wait = &waits[WAIT_FIRST_SOCKET];

	for (const struct udp_socket *socket = uplink->sockets.first; socket; socket = socket->next)
		wait++;
	for (const struct target *t = w->finder.targets; t; t = t->next)
		for (struct tunnel_stream *s = streams_of(t); s; s = s->next)
			tunnel_stream_notify(s, (wait++)->revents);
	wait = &waits[WAIT_FIRST_SOCKET];
	for (struct udp_socket *socket = uplink->sockets.first; socket; socket = socket->next)
		if ((wait++)->revents)
			read_socket(w, socket);
	if (waits[WAIT_RESOLVER].revents && !uplink_read_resolver(uplink, clock_usec() / 1000))
		fail_to("resolve names: that process has ended");
	if (waits[WAIT_DAEMON].revents)
		read_daemon(w);
}

static void wait_until(struct worker *w, uint64_t usec)
{
	const uint64_t now = clock_usec();
	const struct timespec timeout = clock_at(usec > now ? usec - now : 0);

	list_waits(w);
	struct pollfd *waits = (void *)w->waits.at;

	if (ppoll(waits, w->waits.len / sizeof(*waits), usec == UINT64_MAX ? NULL : &timeout,
		  NULL) < 0 &&
	    errno != EINTR)
		fail_to("wait for events");
	dispatch(w, waits);
}

static bool confine(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* A port search needs many sockets. */
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){FILE_SIZE_MAX, FILE_SIZE_MAX});
	tzset(); /* The log needs the time zone's file. */
	const unsigned protections = confine_to_udp();

	if (protections == (CONFINE_FILES | CONFINE_CALLS))
		return true;
	report(REPORT_WARN, "confined by Landlock: %s; by seccomp: %s",
	       protections & CONFINE_FILES ? "yes" : "no",
	       protections & CONFINE_CALLS ? "yes" : "no");
	return false;
}

void reach_worker_run(int listener, const char *dir)
{
	static struct worker w;

	(void)dir;
	w.daemon_fd = (int)TEMP_FAILURE_RETRY(accept4(listener, NULL, NULL, SOCK_CLOEXEC));
	if (w.daemon_fd < 0)
		fail_to("accept a connection");
	(void)close(listener);
	read_start(&w);
	if (!finder_init(&w.finder, w.first_nodes))
		fail_to("start the resolver");
	if (!tunnel_init_library())
		fail_to("initialize GnuTLS");
	w.finder.is_confined = confine();
	for (;;) {
		const uint64_t next_usec = finder_run(&w.finder, clock_usec());

		write_daemon(&w);
		wait_until(&w, next_usec);
	}
}
