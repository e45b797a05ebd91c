// SPDX-License-Identifier: MIT
/*
 * link.c - the network as the rest of the daemon sees it: folders, listeners, sessions, time
 *
 * Life of a message: link_send() queues it under the lock; on the loop's thread it is sealed and
 * written at once (conn_flush()), from other threads the loop is woken.  While received messages
 * are being handed to the owner, what it answers waits for the end of that batch, so that many
 * small answers are one write.  A peer's bytes come the other way through conn.c.  Which
 * connection of the session a bulk message takes is decided when one has room for it (bulk.c).
 *
 * Calls that change what is dialled are commands, queued from any thread and carried out by the
 * loop, so that dial.c needs no lock and no callback comes from inside a call (conn.c, I1).
 *
 * There is one timer.  link_tick() asks every connection and keep when it next wants to be asked,
 * so an idle daemon wakes once in a keepalive and not ten times a second.
 */
#include "net/link_impl.h"
#include "os/clock.h"
#include "os/rand.h"
#include <netinet/in.h>
#include <peerfs_version.h>
#include <stdlib.h>

#define SUSPEND_MIN_MS 1000 /* a smaller difference between the clocks may be noise */

bool link_here(const struct link *l)
{
	return pthread_equal(pthread_self(), l->thread) != 0;
}

enum err link_err(int uv)
{
	switch (uv) {
	case UV_ETIMEDOUT:
		return ERR_TIMEDOUT;
	case UV_EADDRINUSE:
		return ERR_BUSY;
	case UV_EACCES:
	case UV_EPERM:
		return ERR_PERM;
	case UV_ENOMEM:
	case UV_ENOBUFS:
	case UV_EMFILE:
	case UV_ENFILE:
		return ERR_NOMEM;
	case UV_EOF:
	case UV_EPIPE:
	case UV_ECONNRESET:
	case UV_ECANCELED:
		return ERR_CLOSED;
	case UV_EINVAL:
		return ERR_INVAL;
	default: /* refused, no route, no network, no such address here */
		return ERR_UNREACHABLE;
	}
}

bool link_folder_id(struct link *l, uint32_t no, struct folder_id *ret)
{
	bool found = false;

	pthread_mutex_lock(&l->lock);
	for (size_t k = 0; !found && k < LINK_FOLDERS_MAX; k++)
		if (l->folders[k].used && l->folders[k].no == no) {
			*ret = l->folders[k].id;
			found = true;
		}
	pthread_mutex_unlock(&l->lock);
	return found;
}

/* ---- the loop ---- */

bool link_mark(struct link *l, struct conn *c)
{
	bool first = l->dirty == NULL;

	if (!c->dirty) {
		c->dirty = true;
		c->dirty_next = l->dirty;
		l->dirty = c;
	}
	return first;
}

void link_run(struct link *l)
{
	for (;;) {
		pthread_mutex_lock(&l->lock);
		struct conn *c = l->dirty;
		if (c) {
			l->dirty = c->dirty_next;
			c->dirty = false;
		}
		pthread_mutex_unlock(&l->lock);
		if (!c)
			return;
		conn_dirty(c);
	}
}

static void run_commands(struct link *l)
{
	pthread_mutex_lock(&l->lock);
	struct command *m = l->commands;
	l->commands = NULL;
	l->commands_end = &l->commands;
	pthread_mutex_unlock(&l->lock);
	while (m) {
		struct command *next = m->next;
		dial_run(l, m);
		m = next;
	}
}

static void on_wake(uv_async_t *a)
{
	struct link *l = a->data;

	assert(link_here(l)); /* link_new() was called on the loop's thread */
	if (l->freeing)
		return;
	run_commands(l);
	link_run(l);
}

static void network_changed(struct link *l)
{
	for (struct conn *c = l->conns; c; c = c->next)
		if (c->state == CONN_UP && !c->session)
			conn_probe(c);
	dial_restart(l);
	if (l->reach_hooks)
		l->reach_hooks->moved(l);
}

/* Return true if the machine was suspended since the last call. */
static bool note_resume(struct link *l)
{
	const uint64_t slept = clock_slept_usec();
	const int64_t ms = (int64_t)(slept - l->slept_usec) / 1000;

	l->slept_usec = slept;
	/* Peers have given these sessions up.  Reads wait on them while the network comes back. */
	for (struct conn *c = l->conns; c && ms >= l->times.dead_ms; c = c->next)
		if (c->state == CONN_UP)
			c->expires_ms = uv_now(l->loop) + LINK_RESUME_MS;
	return ms >= SUSPEND_MIN_MS;
}

static void on_timer(uv_timer_t *t)
{
	struct link *l = t->data;
	uint64_t now = uv_now(l->loop), due = UINT64_MAX;
	struct conn *next;

	l->timer_ms = 0; /* whoever arms it meanwhile is asked below, or arms it again */
	if (note_resume(l))
		network_changed(l);
	for (struct keep *k = l->keeps; k; k = k->next)
		due = MIN(due, dial_tick(k, l, now));
	for (struct conn *c = l->conns; c; c = next) {
		next = c->next;
		due = MIN(due, conn_tick(c, now));
	}
	for (struct keep *k = l->keeps; k; k = k->next) /* a tick may have made one wait */
		if (!k->tries && !conn_busy(l, k->folder, &k->who))
			due = MIN(due, k->next_ms);
	l->timer_ms = UINT64_MAX;
	if (due != UINT64_MAX)
		link_arm(l, due);
	link_run(l);
}

void link_arm(struct link *l, uint64_t at_ms)
{
	uint64_t now = uv_now(l->loop);

	if (l->freeing || at_ms >= l->timer_ms)
		return;
	l->timer_ms = at_ms;
	(void)uv_timer_start(&l->timer, on_timer, at_ms > now ? at_ms - now : 0, 0);
}

/* ---- life ---- */

/* Return the number that FEATURES_RELEASE_TAG carries. */
static uint32_t own_release(void)
{
	char *rest;
	const unsigned long major = strtoul(PEERFS_VERSION, &rest, 10);
	const unsigned long minor = strtoul(rest + 1, &rest, 10);
	const unsigned long patch = strtoul(rest + 1, &rest, 10);

	return (uint32_t)(major * 1000000 + minor * 1000 + patch);
}

enum err link_new(uv_loop_t *loop, const struct sign_pair *device, const struct link_ops *ops,
		  struct link **ret)
{
	struct link *l = calloc(1, sizeof(*l));
	uint8_t seed[32];

	if (!l)
		return fail(ERR_NOMEM);
	l->loop = loop;
	l->thread = pthread_self();
	l->ops = *ops;
	l->commands_end = &l->commands;
	l->timer_ms = UINT64_MAX;
	l->slept_usec = clock_slept_usec();
	l->addrs_digest = nets_digest();
	l->times = (struct link_times){LINK_HALF_OPEN_MS, LINK_KEEPALIVE_MS, LINK_DEAD_MS,
				       LINK_RETRY_MIN_MS, LINK_RETRY_MAX_MS};
	l->bulk_max = LINK_BULK_MAX;
	l->bulk_idle_ms = LINK_BULK_IDLE_MS;
	rand_seed(seed);
	rng_init(&l->rng, seed);
	explicit_bzero(seed, sizeof(seed));
	rand_keep_secret(&l->self, sizeof(l->self));
	rand_keep_secret(&l->rng, sizeof(l->rng));
	l->features = FEATURES_ANNOUNCED;
	l->release = own_release();
	l->instance = ((uint32_t)rng_u64(&l->rng) & ~LINK_INSTANCE_MASK) | LINK_INSTANCE_TAG;
	l->handshakes.burst = LINK_HANDSHAKES_BURST;
	l->handshakes.each_ms = LINK_HANDSHAKE_EVERY_MS;
	rng_bytes(&l->rng, l->handshakes.secret, KEY_LEN);
	l->papers = l->member_handshakes = l->handshakes;
	l->all_handshakes.burst = LINK_ALL_HANDSHAKES_BURST;
	l->all_handshakes.each_ms = LINK_ALL_HANDSHAKES_EVERY_MS;
	enum err e = hello_self_init(&l->self, device);
	if (!e && uv_async_init(loop, &l->wake, on_wake))
		e = fail(ERR_NOMEM);
	if (e) {
		free(l);
		return e;
	}
	l->wake.data = l;
	(void)uv_timer_init(loop, &l->timer); /* cannot fail */
	l->timer.data = l;
	l->handles = 2;
	(void)pthread_mutex_init(&l->lock, NULL); /* cannot fail with these attributes on Linux */
	*ret = l;
	return ERR_OK;
}

void link_handle_closed(struct link *l)
{
	assert(l->handles);
	if (--l->handles == 0) {
		void (*freed)(void *arg) = l->freed;
		void *arg = l->freed_arg;

		free(l->spare);
		free(l->also);
		(void)pthread_mutex_destroy(&l->lock);
		explicit_bzero(&l->self, sizeof(l->self));
		free(l);
		if (freed)
			freed(arg);
		return;
	}
	for (size_t k = 0; !l->freeing && k < LINK_LISTENERS_MAX; k++)
		if (l->listeners[k].used && l->listeners[k].waiting)
			conn_accept(&l->listeners[k]);
}

static void on_handle_closed(uv_handle_t *h)
{
	link_handle_closed(h->data);
}

static void on_listener_closed(uv_handle_t *h)
{
	struct listener *s = h->data;

	s->used = false;
	link_handle_closed(s->link);
}

void link_free(struct link *l, void (*done)(void *arg), void *arg)
{
	l->freeing = true;
	l->freed = done;
	l->freed_arg = arg;
	while (l->conns)
		conn_end(l->conns, ERR_CLOSED);
	if (l->hooks)
		l->hooks->free(l);
	if (l->reach_hooks)
		l->reach_hooks->free(l);
	dial_free(l);
	discover_free(l->discover);
	l->discover = NULL;
	pthread_mutex_lock(&l->lock);
	struct command *m = l->commands;
	l->commands = NULL;
	pthread_mutex_unlock(&l->lock);
	while (m) {
		struct command *next = m->next;
		free(m->addrs);
		free(m);
		m = next;
	}
	for (size_t k = 0; k < LINK_LISTENERS_MAX; k++)
		if (l->listeners[k].used && !uv_is_closing((uv_handle_t *)&l->listeners[k].tcp))
			uv_close((uv_handle_t *)&l->listeners[k].tcp, on_listener_closed);
	uv_close((uv_handle_t *)&l->timer, on_handle_closed);
	uv_close((uv_handle_t *)&l->wake, on_handle_closed);
}

/* ---- listening ---- */

static void on_connection(uv_stream_t *s, int status)
{
	struct listener *from = s->data;

	if (status >= 0) /* else: out of descriptors; libuv tries again */
		conn_accept(from);
}

static enum err bind_and_listen(struct listener *s, const struct sockaddr *to, uint16_t *port)
{
	struct sockaddr_storage bound;
	int len = sizeof(bound);

	int r = uv_tcp_bind(&s->tcp, to, 0);
	if (!r)
		r = uv_listen((uv_stream_t *)&s->tcp, SOMAXCONN, on_connection);
	if (!r)
		r = uv_tcp_getsockname(&s->tcp, (struct sockaddr *)&bound, &len);
	if (r)
		return fail(link_err(r));
	const struct sockaddr_in *four = (const struct sockaddr_in *)(const void *)&bound;
	const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)(const void *)&bound;
	*port = ntohs(bound.ss_family == AF_INET6 ? six->sin6_port : four->sin_port);
	return ERR_OK;
}

static enum err listen_on(struct link *l, const struct sockaddr *to, uint16_t *port)
{
	struct listener *s = NULL;

	for (size_t k = 0; !s && k < LINK_LISTENERS_MAX; k++)
		if (!l->listeners[k].used)
			s = &l->listeners[k];
	if (!s)
		return fail(ERR_FULL);
	s->link = l;
	s->waiting = false;
	int r = uv_tcp_init(l->loop, &s->tcp);
	if (r)
		return fail(link_err(r));
	s->tcp.data = s;
	s->used = true;
	l->handles++;
	enum err e = bind_and_listen(s, to, port);
	if (e)
		uv_close((uv_handle_t *)&s->tcp, on_listener_closed);
	else if (!l->port)
		l->port = *port;
	return e;
}

enum err link_listen(struct link *l, const char *addr, uint16_t *port)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
	char host[LINK_ADDR_TEXT], number[8];
	uv_getaddrinfo_t req;
	struct sockaddr_in any;

	enum err e = dial_split(addr, strlen(addr), host, number);
	if (e)
		return e;
	/* Without a host: every address, of both families where the kernel has V6. */
	int r = uv_getaddrinfo(l->loop, &req, NULL, host[0] ? host : "::", number, &hints);
	if (r)
		return fail(ERR_INVAL);
	e = listen_on(l, req.addrinfo->ai_addr, port);
	uv_freeaddrinfo(req.addrinfo);
	if (e == ERR_UNREACHABLE && !host[0] &&
	    uv_ip4_addr("0.0.0.0", (int)strtoul(number, NULL, 10), &any) == 0)
		e = listen_on(l, (struct sockaddr *)&any, port);
	return e;
}

bool link_has_contact(const struct link *l, uint32_t folder)
{
	for (const struct conn *c = l->conns; c; c = c->next)
		if (c->folder == folder && c->state != CONN_DIALLING && c->state != CONN_DEAD &&
		    (c->dialled || c->state == CONN_UP))
			return true;
	return false;
}

/* Most notifications change nothing, such as that of a renewed lease.  They cause no traffic. */
void link_look_around(struct link *l, bool routes_changed)
{
	const uint64_t digest = nets_digest();
	const bool links_changed = discover_look(l->discover);

	if (note_resume(l) || routes_changed || digest != l->addrs_digest)
		network_changed(l);
	else if (links_changed)
		dial_all_soon(l);
	l->addrs_digest = digest;
}

enum err link_try_also(struct link *l, const char *addrs)
{
	char *copy = strdup(addrs);

	if (!copy)
		return fail(ERR_NOMEM);
	free(l->also);
	l->also = copy;
	dial_all_soon(l);
	return ERR_OK;
}

/* ---- calls from any thread ---- */

enum err link_folder(struct link *l, uint32_t no, const struct folder_id *id)
{
	struct link_folder_entry *to = NULL;

	pthread_mutex_lock(&l->lock);
	for (size_t k = 0; k < LINK_FOLDERS_MAX; k++) {
		struct link_folder_entry *f = &l->folders[k];
		if (f->used ? f->no == no : !to)
			to = f;
		if (f->used && f->no == no)
			break;
	}
	if (to)
		*to = (struct link_folder_entry){true, no, *id};
	pthread_mutex_unlock(&l->lock);
	return to ? ERR_OK : fail(ERR_FULL);
}

static void command(struct link *l, struct command *take)
{
	pthread_mutex_lock(&l->lock);
	*l->commands_end = take;
	l->commands_end = &take->next;
	pthread_mutex_unlock(&l->lock);
	(void)uv_async_send(&l->wake);
}

void link_folder_gone(struct link *l, uint32_t no)
{
	struct command *m = calloc(1, sizeof(*m));

	pthread_mutex_lock(&l->lock); /* from now on nobody new comes in */
	for (size_t k = 0; k < LINK_FOLDERS_MAX; k++)
		if (l->folders[k].used && l->folders[k].no == no)
			l->folders[k].used = false;
	pthread_mutex_unlock(&l->lock);
	if (!m)
		return; /* its sessions stay up; the owner's ids of it are refused above us */
	m->kind = COMMAND_GONE;
	m->folder = no;
	command(l, m);
}

enum err link_keep(struct link *l, uint32_t folder, const struct device_id *who, const char *addrs,
		   bool joining)
{
	struct command *m = calloc(1, sizeof(*m));
	char *copy = strdup(addrs);

	pthread_mutex_lock(&l->lock);
	bool full = l->keeps_count >= LINK_KEEPS_MAX;
	if (m && copy && !full)
		l->keeps_count++;
	pthread_mutex_unlock(&l->lock);
	if (!m || !copy || full) {
		free(m);
		free(copy);
		return fail(full ? ERR_FULL : ERR_NOMEM);
	}
	m->kind = COMMAND_KEEP;
	m->folder = folder;
	m->who = *who;
	m->addrs = copy;
	m->joining = joining;
	command(l, m);
	return ERR_OK;
}

void link_forget(struct link *l, uint32_t folder, const struct device_id *who)
{
	struct command *m = calloc(1, sizeof(*m));

	if (!m)
		return; /* it goes on dialling: harmless, and the machine has other worries */
	m->kind = COMMAND_FORGET;
	m->folder = folder;
	m->who = *who;
	command(l, m);
}

/* Under lock; NULL: no such session, or none any more. */
static struct conn *session_of(struct link *l, uint64_t session)
{
	struct conn *c = l->slots[session % LINK_SESSIONS_MAX];

	return c && c->id == session ? c : NULL;
}

/* Under lock: whether so many more bytes may wait for c.  *wake: as link_mark() says. */
static enum err has_room(struct link *l, struct conn *c, size_t len, bool *wake)
{
	if (!c || !c->open)
		return ERR_CLOSED;
	if (atomic_load_explicit(&c->queued, memory_order_relaxed) + (size_t)c->promised + len <=
	    LINK_QUEUE_BYTES_MAX)
		return ERR_OK;
	c->open = false;
	atomic_store(&c->doom, (int)ERR_FULL);
	*wake = link_mark(l, c);
	return ERR_FULL;
}

enum err link_promise(struct link *l, uint64_t session, int64_t bytes)
{
	bool wake = false;

	pthread_mutex_lock(&l->lock);
	struct conn *c = session_of(l, session);
	enum err e = has_room(l, c, (size_t)MAX(bytes, 0), &wake);
	if (!e)
		c->promised += bytes;
	pthread_mutex_unlock(&l->lock);
	if (wake)
		(void)uv_async_send(&l->wake);
	return e;
}

void link_pause(struct link *l, uint64_t session, uint64_t ms)
{
	struct conn *c = session_of(l, session); /* only this thread changes the slots */

	assert(link_here(l));
	if (!c || c->state != CONN_UP)
		return;
	uv_update_time(l->loop); /* the message may have taken long */
	c->paused_ms = uv_now(l->loop) + ms;
	link_arm(l, c->paused_ms);
}

enum err link_send(struct link *l, uint64_t session, enum link_class class, uint8_t *take_message,
		   size_t len)
{
	struct flow_item *i = malloc(sizeof(*i));
	bool wake = false, here = link_here(l);

	assert(take_message && len > 0 && len <= WIRE_BYTES_MAX);
	assert(take_message[0] != WIRE_PING && take_message[0] != WIRE_PONG); /* ours */
	if (!i) {
		free(take_message);
		return fail(ERR_NOMEM);
	}
	*i = (struct flow_item){.bytes = take_message, .len = len};
	pthread_mutex_lock(&l->lock);
	struct conn *c = session_of(l, session);
	enum err e = c && c->open && c->introduction ? ERR_CLOSED : has_room(l, c, len, &wake);
	if (!e) {
		if (take_message[0] != WIRE_REFUSE && !circuit_wire_is_type(take_message[0]))
			c->stranger = false;
		atomic_fetch_add_explicit(&c->queued, len, memory_order_relaxed);
		flow_push(&c->inbox[class], i);
		if (!here || l->corked)
			wake = link_mark(l, c);
	}
	pthread_mutex_unlock(&l->lock);
	if (e) {
		free(take_message);
		free(i);
	} else if (here && !l->corked) {
		conn_flush(c); /* only this thread frees it */
		return ERR_OK;
	}
	if (wake && !(here && l->corked)) /* on_read() runs the dirty ones at its end */
		(void)uv_async_send(&l->wake);
	return e ? fail(e) : ERR_OK;
}

void link_close(struct link *l, uint64_t session, enum err why)
{
	pthread_mutex_lock(&l->lock);
	struct conn *c = session_of(l, session);
	if (c && c->open) {
		c->open = false;
		c->closing = true;
		c->why = why;
		(void)link_mark(l, c);
	}
	pthread_mutex_unlock(&l->lock);
	(void)uv_async_send(&l->wake);
}

void link_ping(struct link *l, uint64_t session)
{
	assert(link_here(l));
	pthread_mutex_lock(&l->lock);
	struct conn *c = session_of(l, session);
	pthread_mutex_unlock(&l->lock);
	if (c && c->state == CONN_UP) /* Only this thread frees it. */
		conn_probe(c);
}

bool link_stats(struct link *l, uint64_t session, struct link_stats *ret)
{
	pthread_mutex_lock(&l->lock);
	struct conn *c = l->ending && l->ending->id == session ? l->ending : session_of(l, session);
	if (c)
		*ret = (struct link_stats){atomic_load_explicit(&c->sent, memory_order_relaxed),
					   atomic_load_explicit(&c->received, memory_order_relaxed),
					   atomic_load_explicit(&c->rtt_usec, memory_order_relaxed),
					   atomic_load_explicit(&c->release, memory_order_relaxed)};
	pthread_mutex_unlock(&l->lock);
	return c != NULL;
}

void link_report_progress(struct link *l, link_progress_fn *progress)
{
	l->progress = progress;
}
