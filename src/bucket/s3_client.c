// SPDX-License-Identifier: MIT
/*
 * s3_client.c - see s3_client.h
 *
 * Each call takes a slot, which has a connection to peerfs-s3 or opens one, and talks to it on the
 * caller's thread.  The lowest free slot is used, so that few connections to the server stay warm.
 *
 * peerfs-s3 parses what a server sends, so it is not trusted: every length is checked against the
 * call, every wait has the call's deadline, and its text is reduced to printable ASCII.  A call
 * that does not end with a result frame closes its connection, which cancels it on the other side.
 */
#include "bucket/s3_client.h"
#include "base/text.h"
#include "bucket/s3_protocol.h"
#include "os/clock.h"
#include "os/companion.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/socket.h>

#define CONNECTIONS_MAX 4 /* for one call; a worker ends if it crashes or its settings change */
#define MARGIN_MS 250 /* peerfs-s3 gives up this much earlier, so that its reason arrives */
#define EMPTY_PAGES_MAX 10000 /* in a row; objects of other programs make pages empty */
#define SEND_BUFFER (1 << 20)
#define RESTART "Run: peerfs daemon restart"

struct slot {
	int fd; /* or -1; changed under the mutex */
	bool is_busy;
};

struct client {
	struct objects objects;
	pthread_mutex_t mutex;
	pthread_cond_t slot_freed;
	struct slot slots[S3_CLIENT_PARALLEL_MAX];
	char problem[OBJECTS_PROBLEM_MAX];
	atomic_bool is_cancelled;
	_Atomic uint64_t requests;
	atomic_uint traits;
	char dir[];
};

/* One call in progress. */
struct job {
	struct client *client;
	struct s3_call call;
	struct bytes body;
	uint8_t *range; /* receives the data of S3_CALL_GET */
	struct wr *page; /* receives the data of S3_CALL_LIST */
	size_t received;
	uint64_t deadline, timeout_usec;
	int fd;
	enum err result;
	char problem[OBJECTS_PROBLEM_MAX];
};

static enum err set_problem(struct client *c, enum err e, const char *text)
{
	(void)pthread_mutex_lock(&c->mutex);
	(void)snprintf(c->problem, sizeof(c->problem), "%s", text);
	for (char *at = c->problem; *at; at++)
		if (*at < ' ' || *at > '~')
			*at = '?';
	(void)pthread_mutex_unlock(&c->mutex);
	return e;
}

/* ---- slots ---- */

static struct slot *find_free_slot(struct client *c)
{
	for (size_t i = 0; i < ARRAY_LEN(c->slots); i++)
		if (!c->slots[i].is_busy)
			return &c->slots[i];
	return NULL;
}

/* Return NULL at the deadline, or if the client is cancelled. */
static struct slot *take_slot(struct client *c, uint64_t deadline)
{
	const struct timespec until = clock_at(deadline);
	struct slot *slot = NULL;
	int timed_out = 0;

	(void)pthread_mutex_lock(&c->mutex);
	while (!c->is_cancelled && !(slot = find_free_slot(c)) && !timed_out)
		timed_out = pthread_cond_timedwait(&c->slot_freed, &c->mutex, &until);
	if (slot)
		slot->is_busy = true;
	(void)pthread_mutex_unlock(&c->mutex);
	return slot;
}

static void release_slot(struct client *c, struct slot *slot)
{
	(void)pthread_mutex_lock(&c->mutex);
	slot->is_busy = false;
	(void)pthread_cond_signal(&c->slot_freed);
	(void)pthread_mutex_unlock(&c->mutex);
}

static void set_connection(struct client *c, struct slot *slot, int fd)
{
	(void)pthread_mutex_lock(&c->mutex);
	fdio_cleanup(&slot->fd);
	slot->fd = fd;
	if (fd >= 0 && c->is_cancelled)
		(void)shutdown(fd, SHUT_RDWR);
	(void)pthread_mutex_unlock(&c->mutex);
}

/* Connect a socket.  Returns an errno value. */
static int connect_to(int fd, const char *dir)
{
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){SEND_BUFFER}, sizeof(int));
	return companion_connect(fd, dir, S3_PROTOCOL_SOCKET);
}

static enum err open_connection(struct job *job, struct slot *slot)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const int error = fd < 0 ? errno : connect_to(fd, job->client->dir);

	set_connection(job->client, slot, fd);
	if (!error)
		return ERR_OK;
	if (error == ENOENT || error == ECONNREFUSED)
		(void)snprintf(job->problem, sizeof(job->problem),
			       "peerfs-s3, which talks to the bucket, is not running. Run: peerfs "
			       "daemon start");
	else
		(void)snprintf(job->problem, sizeof(job->problem),
			       "cannot connect to peerfs-s3: %s. " RESTART, strerror(error));
	return fail(ERR_UNREACHABLE);
}

/* ---- one conversation.  ERR_CLOSED means that the connection has ended. ---- */

static uint32_t milliseconds_left(const struct job *job)
{
	return (uint32_t)clock_timeout_ms(job->deadline);
}

/* Handle a transfer that has moved no bytes and returned n. */
static enum err await(const struct job *job, ssize_t n, short events)
{
	if (n == 0 || (errno != EAGAIN && errno != EINTR))
		return ERR_CLOSED;
	const uint32_t left = milliseconds_left(job);

	if (!left)
		return fail(ERR_TIMEDOUT);
	(void)poll(&(struct pollfd){.fd = job->fd, .events = events}, 1, (int)left);
	return ERR_OK;
}

static enum err send_all(const struct job *job, struct bytes data)
{
	for (size_t done = 0; done < data.len;) {
		const ssize_t n = send(job->fd, data.at + done, data.len - done, MSG_NOSIGNAL);
		const enum err e = n > 0 ? ERR_OK : await(job, n, POLLOUT);

		if (e)
			return e;
		done += n > 0 ? (size_t)n : 0;
	}
	return ERR_OK;
}

static enum err receive_all(const struct job *job, void *to, size_t len)
{
	for (size_t done = 0; done < len;) {
		const ssize_t n = recv(job->fd, (uint8_t *)to + done, len - done, 0);
		const enum err e = n > 0 ? ERR_OK : await(job, n, POLLIN);

		if (e)
			return e;
		done += n > 0 ? (size_t)n : 0;
	}
	return ERR_OK;
}

static void discard_data(struct job *job)
{
	job->received = 0;
	if (job->page)
		wr_reset(job->page);
}

static enum err receive_data(struct job *job, size_t len)
{
	const uint64_t limit = job->range ? job->call.len : job->page ? S3_PAGE_MAX : 0;

	if (!limit || len > limit - job->received)
		return fail(ERR_MALFORMED);
	uint8_t *to = job->range ? job->range + job->received : wr_span(job->page, len);

	job->received += len;
	if (job->range)
		job->deadline = clock_usec() + job->timeout_usec;
	return to ? receive_all(job, to, len) : fail(ERR_NOMEM);
}

static enum err receive_result(struct job *job, const struct s3_frame *frame)
{
	const bool is_about_object = frame->result == ERR_NOENT || frame->result == ERR_DAMAGED;

	if (job->range ? !frame->result && job->received != job->call.len : is_about_object)
		return fail(ERR_MALFORMED);
	job->result = frame->result;
	job->problem[frame->len] = 0;
	return receive_all(job, job->problem, frame->len);
}

static enum err receive_answer(struct job *job)
{
	uint8_t header[S3_FRAME_SIZE];
	struct s3_frame frame;

	discard_data(job);
	while (milliseconds_left(job)) {
		enum err e = receive_all(job, header, sizeof(header));

		if (e || (e = s3_protocol_get_frame(header, &frame)))
			return e;
		if (frame.kind == S3_FRAME_RESULT)
			return receive_result(job, &frame);
		if (frame.kind == S3_FRAME_REQUEST) {
			job->client->requests++;
			discard_data(job);
		} else if ((e = receive_data(job, frame.len))) {
			return e;
		}
	}
	return fail(ERR_TIMEDOUT);
}

static enum err converse(struct job *job)
{
	const uint32_t left = milliseconds_left(job);
	uint8_t header[S3_CALL_SIZE];

	if (!left)
		return fail(ERR_TIMEDOUT);
	job->call.timeout_ms = left - MIN(left / 8, MARGIN_MS);
	s3_protocol_put_call(&job->call, header);
	enum err e = send_all(job, BYTES_OF(header));

	if (!e)
		e = send_all(job, job->body);
	/* A peerfs-s3 of another version answers and closes without reading the body. */
	return e && e != ERR_CLOSED ? e : receive_answer(job);
}

/* ---- calls ---- */

static enum err converse_in_slot(struct job *job, struct slot *slot)
{
	enum err e = ERR_CLOSED;

	for (int i = 0; i < CONNECTIONS_MAX && e == ERR_CLOSED && !job->client->is_cancelled; i++) {
		e = slot->fd < 0 ? open_connection(job, slot) : ERR_OK;
		job->fd = slot->fd;
		if (!e)
			e = converse(job);
		if (e)
			set_connection(job->client, slot, -1);
	}
	return e;
}

/* Turn a failure of the conversation into an error of objects.h. */
static enum err explain(const struct job *job, enum err e)
{
	struct client *c = job->client;

	if (c->is_cancelled)
		return set_problem(c, ERR_CLOSED, "the request to the bucket was cancelled");
	if (e == ERR_UNREACHABLE)
		return set_problem(c, e, job->problem);
	if (e == ERR_NOMEM)
		return set_problem(c, e, err_text(e));
	if (e == ERR_TIMEDOUT)
		return set_problem(
			c, e,
			"peerfs-s3, which talks to the bucket, did not answer in time. If "
			"this continues, run: peerfs daemon restart");
	if (e == ERR_VERSION)
		return set_problem(c, ERR_UNREACHABLE,
				   "the running peerfs-s3 is of another version. " RESTART);
	return set_problem(c, ERR_UNREACHABLE,
			   e == ERR_CLOSED ? "peerfs-s3 keeps closing the connection. " RESTART
					   : "peerfs-s3 sent an invalid answer. " RESTART);
}

static enum err run(struct objects *o, struct job *job, const char *name, uint32_t timeout_ms)
{
	struct client *c = (struct client *)o;

	assert(s3_protocol_is_name(bytes_text(name)) && (name[0] || job->page));
	(void)snprintf(job->call.name, sizeof(job->call.name), "%s", name);
	job->client = c;
	job->timeout_usec = timeout_ms * UINT64_C(1000);
	job->deadline = clock_usec() + job->timeout_usec;
	struct slot *slot = take_slot(c, job->deadline);

	if (!slot && c->is_cancelled)
		return explain(job, ERR_CLOSED);
	if (!slot)
		return set_problem(
			c, ERR_TIMEDOUT,
			"earlier requests are still waiting for the bucket. Check the server "
			"and the network.");
	const enum err e = converse_in_slot(job, slot);

	release_slot(c, slot);
	if (e)
		return explain(job, e);
	if (!job->result) /* a success has a byte of traits in place of the text (s3_protocol.h) */
		c->traits |= (uint8_t)job->problem[0] & (OBJECTS_VERSIONED | OBJECTS_LOCKED);
	if (job->result && job->result != ERR_NOENT && job->result != ERR_DAMAGED)
		return set_problem(c, job->result, job->problem);
	return job->result;
}

static enum err put(struct objects *o, const char *name, struct bytes data, uint32_t timeout_ms)
{
	struct job job = {.call = {.kind = S3_CALL_PUT, .len = data.len}, .body = data};

	assert(data.len <= S3_OBJECT_MAX);
	return run(o, &job, name, timeout_ms);
}

static enum err get(struct objects *o, const char *name, const struct objects_range *range,
		    uint32_t timeout_ms)
{
	struct job job = {.call = {.kind = S3_CALL_GET, .offset = range->offset, .len = range->len},
			  .range = range->to};

	assert(range->len && range->to);
	if (range->offset > (uint64_t)INT64_MAX - range->len)
		return fail(ERR_DAMAGED);
	return run(o, &job, name, timeout_ms);
}

static enum err remove_object(struct objects *o, const char *name, uint32_t timeout_ms)
{
	struct client *c = (struct client *)o;
	const enum err e = run(o, &(struct job){.call.kind = S3_CALL_REMOVE}, name, timeout_ms);

	if (e == ERR_REFUSED)
		c->traits |= OBJECTS_UNDELETABLE;
	else if (!e)
		c->traits &= ~(unsigned)OBJECTS_UNDELETABLE;
	return e;
}

static enum err remove_version(struct objects *o, const struct objects_entry *entry,
			       uint32_t timeout_ms)
{
	struct job job = {.call = {.kind = S3_CALL_REMOVE, .len = entry->version.len},
			  .body = entry->version};

	assert(entry->version.len);
	return run(o, &job, entry->name, timeout_ms);
}

struct listing {
	struct client *client;
	enum s3_call_kind kind;
	const char *start;
	objects_show *show;
	void *arg;
	uint64_t count;
	unsigned empty_pages;
	struct wr page, token;
	struct wr landmark; /* the last entry whose number was a power of two */
};

/* Detect a listing that runs in a circle, by Brent's method. */
static bool is_repeated(struct listing *l, const struct objects_entry *entry)
{
	const struct bytes name = {(const uint8_t *)entry->name, strlen(entry->name) + 1};
	const struct bytes seen = wr_view(&l->landmark);

	if (bytes_prefix(seen, name) && bytes_equal(text_after(seen, name.len), entry->version))
		return true;
	l->count++;
	if (!(l->count & (l->count - 1))) {
		wr_reset(&l->landmark);
		wr_bytes(&l->landmark, name);
		wr_bytes(&l->landmark, entry->version);
	}
	return false;
}

static enum err refuse_listing(const struct listing *l)
{
	return set_problem(l->client, fail(ERR_UNREACHABLE),
			   "the listing of the bucket repeats itself or does not end. Check that "
			   "the server supports ListObjectsV2.");
}

/* Show the objects of l->page, and store the token for the next page. */
static enum err show_page(struct listing *l)
{
	struct rd page = rd_of(wr_view(&l->page));
	const struct bytes token = s3_protocol_get_token(&page);

	l->empty_pages = rd_left(&page) ? 0 : l->empty_pages + 1;
	if (page.bad || l->empty_pages > EMPTY_PAGES_MAX ||
	    (token.len && bytes_equal(token, wr_view(&l->token))))
		return refuse_listing(l);
	wr_reset(&l->token);
	wr_bytes(&l->token, token);
	if (l->token.bad)
		return set_problem(l->client, fail(ERR_NOMEM), err_text(ERR_NOMEM));
	while (rd_left(&page)) {
		char name[OBJECTS_NAME_MAX];
		struct objects_entry entry = {.name = name};

		s3_protocol_get_entry(&page, name, &entry.size);
		if (l->kind == S3_CALL_VERSIONS) {
			entry.version = s3_protocol_get_token(&page);
			page.bad |= !entry.version.len;
		}
		if (page.bad || is_repeated(l, &entry) ||
		    !bytes_prefix(bytes_text(name), bytes_text(l->start)))
			return refuse_listing(l);
		const enum err e = l->show(l->arg, &entry);

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err list_pages(struct objects *o, struct listing l, uint32_t timeout_ms)
{
	enum err e;

	l.client = (struct client *)o;
	do {
		struct job job = {.call = {.kind = l.kind, .len = l.token.len},
				  .body = wr_view(&l.token),
				  .page = &l.page};

		e = run(o, &job, l.start, timeout_ms);
		if (!e)
			e = show_page(&l);
	} while (!e && l.token.len);
	wr_fini(&l.page);
	wr_fini(&l.token);
	wr_fini(&l.landmark);
	return e;
}

static enum err list(struct objects *o, const char *start, objects_show *show, void *arg,
		     uint32_t timeout_ms)
{
	const struct listing l = {.kind = S3_CALL_LIST, .start = start, .show = show, .arg = arg};

	return list_pages(o, l, timeout_ms);
}

/* The answer to a deletion shows versioning even to a key that may not list versions. */
static enum err list_versions(struct objects *o, const char *start, objects_show *show, void *arg,
			      uint32_t timeout_ms)
{
	const struct listing l = {
		.kind = S3_CALL_VERSIONS, .start = start, .show = show, .arg = arg};
	enum err e = remove_object(o, OBJECTS_PROBE_DIR "absent", timeout_ms);

	if (e && e != ERR_REFUSED)
		return e;
	e = list_pages(o, l, timeout_ms);
	return objects_is_unreadable(e) ? ERR_NOTSUP : e;
}

static unsigned get_traits(struct objects *o)
{
	return ((struct client *)o)->traits;
}

static void get_problem(struct objects *o, char ret[OBJECTS_PROBLEM_MAX])
{
	struct client *c = (struct client *)o;

	(void)pthread_mutex_lock(&c->mutex);
	memcpy(ret, c->problem, sizeof(c->problem));
	(void)pthread_mutex_unlock(&c->mutex);
}

static uint64_t get_requests(struct objects *o)
{
	return ((struct client *)o)->requests;
}

static void cancel(struct objects *o)
{
	struct client *c = (struct client *)o;

	(void)pthread_mutex_lock(&c->mutex);
	c->is_cancelled = true;
	for (size_t i = 0; i < ARRAY_LEN(c->slots); i++)
		if (c->slots[i].fd >= 0)
			(void)shutdown(c->slots[i].fd, SHUT_RDWR);
	(void)pthread_cond_broadcast(&c->slot_freed);
	(void)pthread_mutex_unlock(&c->mutex);
}

static void free_client(struct objects *o)
{
	struct client *c = (struct client *)o;

	for (size_t i = 0; i < ARRAY_LEN(c->slots); i++)
		fdio_cleanup(&c->slots[i].fd);
	(void)pthread_cond_destroy(&c->slot_freed);
	(void)pthread_mutex_destroy(&c->mutex);
	free(c);
}

struct objects *s3_client_new(const char *dir)
{
	static const struct objects_ops ops = {.put = put,
					       .get = get,
					       .list = list,
					       .remove = remove_object,
					       .list_versions = list_versions,
					       .remove_version = remove_version,
					       .traits = get_traits,
					       .problem = get_problem,
					       .requests = get_requests,
					       .cancel = cancel,
					       .free = free_client};
	const size_t size = strlen(dir) + 1;
	struct client *c = calloc(1, sizeof(*c) + size);

	if (!c)
		return NULL;
	c->objects.ops = &ops;
	(void)pthread_mutex_init(&c->mutex, NULL);
	clock_cond_init(&c->slot_freed);
	for (size_t i = 0; i < ARRAY_LEN(c->slots); i++)
		c->slots[i].fd = -1;
	memcpy(c->dir, dir, size);
	return &c->objects;
}
