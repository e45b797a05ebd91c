// SPDX-License-Identifier: MIT
/*
 * conn.c - one connection from its first byte to its last: frames, writes, its end
 *
 *	dial:	DIALLING --connected--> HELLO --sent the third--> WAITING --first frame--> UP
 *	accept:	HELLO --third message, authorised, no better session--> UP
 *	UP --link_close()--> DRAINING --> DEAD;  any state --conn_end()--> DEAD --> freed
 *
 * The steps from HELLO to UP are meet.c's.  A bulk connection (bulk.c) goes the same way, but is
 * never announced and never DRAINING; what it carries is counted and paused as its session's.
 *
 * I1  up() and down() alternate for an id, and come from the top of the loop, never inside a call
 *     of the owner's
 * I2  a connection in the state DEAD touches nothing but its own memory
 * I3  at most one write is with libuv; nothing is sealed while it is
 *
 * Loop thread, except for the fields under the lock.
 */
#include "net/dial_log.h"
#include "net/link_impl.h"
#include "os/clock.h"
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define SAY_EVERY_MS 60000
#define BATCHES_MAX 8 /* written in one go before others have their turn */

static_assert(CONN_READ_HELLO >= HELLO_MAX + 2 && CONN_READ_UP >= 2 * FLOW_FRAME_MAX,
	      "a message fits");

/* ---- birth and death ---- */

bool conn_half_open(const struct conn *c)
{
	return !c->dialled && c->state == CONN_HELLO;
}

/* conn_new() has seen that there is one. */
static void slot_take(struct link *l, struct conn *c)
{
	bool found = false;

	pthread_mutex_lock(&l->lock);
	for (uint32_t k = 0; !found && k < LINK_SESSIONS_MAX; k++) {
		uint32_t slot = (l->slot_hint + k) % LINK_SESSIONS_MAX;
		if (l->slots[slot])
			continue;
		l->slots[slot] = c;
		l->slot_hint = slot + 1;
		c->id = ++l->serial * LINK_SESSIONS_MAX + slot;
		found = true;
	}
	pthread_mutex_unlock(&l->lock);
	assert(found);
	l->count++;
}

/* Nobody finds it any more, and what was queued goes. */
static void slot_give(struct conn *c)
{
	struct link *l = c->link;

	l->count--;
	pthread_mutex_lock(&l->lock);
	l->slots[c->id % LINK_SESSIONS_MAX] = NULL;
	c->open = false;
	for (struct conn **at = &l->dirty; *at; at = &(*at)->dirty_next)
		if (*at == c) {
			*at = c->dirty_next;
			break;
		}
	for (size_t k = 0; k < FLOW_CLASSES; k++)
		flow_clear(&c->inbox[k]);
	pthread_mutex_unlock(&l->lock);
}

static void list_add(struct link *l, struct conn *c)
{
	c->prev = l->conns_last;
	if (c->prev)
		c->prev->next = c;
	else
		l->conns = c;
	l->conns_last = c;
}

static void list_remove(struct link *l, struct conn *c)
{
	if (c->prev)
		c->prev->next = c->next;
	else
		l->conns = c->next;
	if (c->next)
		c->next->prev = c->prev;
	else
		l->conns_last = c->prev;
}

struct conn *conn_new(struct link *l, struct keep *k, struct conn *session, const char *addr)
{
	struct conn *c = l->count < LINK_SESSIONS_MAX ? calloc(1, sizeof(*c)) : NULL;

	if (!c)
		return NULL;
	c->link = l;
	c->keep = k;
	c->session = session;
	c->dialled = k || session;
	c->state = c->dialled ? CONN_DIALLING : CONN_HELLO;
	c->read = malloc(CONN_READ_HELLO);
	c->read_room = CONN_READ_HELLO;
	if (!c->read || uv_tcp_init(l->loop, &c->tcp)) {
		free(c->read);
		free(c);
		return NULL;
	}
	l->handles++;
	c->tcp.data = c;
	c->born_ms = c->heard_ms = uv_now(l->loop);
	(void)snprintf(c->addr, sizeof(c->addr), "%s", addr);
	if (k) {
		c->folder = k->folder;
		c->who = k->who;
		c->joining = k->joining;
		k->tries++;
	} else if (session) {
		c->folder = session->folder;
		c->who = session->who;
	}
	list_add(l, c);
	l->half_open += conn_half_open(c);
	slot_take(l, c);
	link_arm(l, c->born_ms + l->times.half_open_ms);
	return c;
}

static void on_closed(uv_handle_t *h)
{
	struct conn *c = h->data;
	struct link *l = c->link;

	if (c->batch && !l->spare)
		l->spare = c->batch;
	else
		free(c->batch);
	for (size_t k = 0; k < FLOW_CLASSES; k++)
		flow_clear(&c->out.queue[k]);
	flow_in_fini(&c->in);
	free(c->read);
	explicit_bzero(&c->out.cipher, sizeof(c->out.cipher));
	free(c);
	link_handle_closed(l);
}

static void set_ending(struct link *l, struct conn *c)
{
	pthread_mutex_lock(&l->lock);
	l->ending = c;
	pthread_mutex_unlock(&l->lock);
}

/* The owner hears of it once (I1). */
static void tell_down(struct conn *c, enum err why)
{
	struct link *l = c->link;

	if (l->hooks && (c->announced || c->relay_only))
		l->hooks->ended(c);
	if (!c->announced)
		return;
	c->announced = false;
	if (l->freeing)
		return;
	set_ending(l, c);
	l->ops.down(l->ops.arg, c->id, why);
	set_ending(l, NULL);
}

/* A stranger that talks nonsense is told of, but cannot fill the log: once a minute. */
static void say_nonsense(struct conn *c, enum err why)
{
	struct link *l = c->link;
	uint64_t now = uv_now(l->loop);

	if (c->dialled || c->announced || l->freeing ||
	    (why != ERR_MALFORMED && why != ERR_FORGED && why != ERR_REFUSED && why != ERR_VERSION))
		return;
	if (l->said_ms && now - l->said_ms < SAY_EVERY_MS)
		return;
	l->said_ms = now;
	/* Without a folder there is no list of members, so the caller may well be one. */
	if (why == ERR_REFUSED && !c->knocked) {
		report(REPORT_INFO,
		       "declined a connection from %s: it asks for a folder that is paused, still "
		       "being opened, or not on this computer",
		       c->addr);
		return;
	}
	if (why == ERR_VERSION) {
		report(REPORT_INFO,
		       "declined a connection from %s: it uses another protocol version", c->addr);
		return;
	}
	report(REPORT_WARN,
	       "refused a connection from %s: it is not a member (%s). If it should be one, check "
	       "that it has joined and runs a compatible version",
	       c->addr, err_text(why));
}

static void drop(struct conn *c)
{
	struct link *l = c->link;

	l->half_open -= conn_half_open(c);
	c->state = CONN_DEAD;
	c->keep = NULL;
	slot_give(c);
	list_remove(l, c);
	c->hello = hello_free(c->hello);
	uv_close((uv_handle_t *)&c->tcp, on_closed);
}

static void log_failure(const struct conn *c, enum err why)
{
	const char *text = c->failure           ? c->failure
			   : why == ERR_REFUSED ? "it declines this computer or folder"
						: err_text(why);

	if (why && why != ERR_EXIST && why != ERR_CANCELED && text[0] &&
	    c->route.path == LINK_DIRECT)
		dial_log_error(c->link, c->keep, c->addr, text);
}

void conn_end(struct conn *c, enum err why)
{
	struct link *l = c->link;
	struct keep *k = c->keep;

	if (c->state == CONN_DEAD)
		return;
	if (c->session) {
		drop(c);
		bulk_ended(c, why);
		return;
	}
	say_nonsense(c, why);
	bool was_dial = k && (c->state == CONN_DIALLING || c->state == CONN_HELLO ||
			      c->state == CONN_WAITING);
	if (was_dial)
		log_failure(c, why);
	bool was_session = c->state == CONN_UP || c->state == CONN_DRAINING;
	for (size_t n = 0; n < LINK_BULK_MAX; n++)
		if (c->bulks.at[n])
			drop(c->bulks.at[n]);
	c->bulks = (struct bulks){.turn = 0};
	drop(c);
	tell_down(c, why);
	if (was_session && !l->freeing)
		dial_lost(c);
	if (was_dial && !l->freeing)
		dial_over(l, k, c->addr, why);
}

void conn_wake(struct conn *c)
{
	struct link *l = c->link;

	pthread_mutex_lock(&l->lock);
	(void)link_mark(l, c);
	pthread_mutex_unlock(&l->lock);
	(void)uv_async_send(&l->wake);
}

void conn_doom(struct conn *c, enum err why)
{
	atomic_store(&c->doom, (int)why);
	pthread_mutex_lock(&c->link->lock);
	c->open = false;
	pthread_mutex_unlock(&c->link->lock);
	conn_wake(c);
}

bool conn_is_with(const struct conn *c, uint32_t folder, const struct device_id *who)
{
	return !c->session && c->folder == folder && memcmp(c->who.b, who->b, sizeof(who->b)) == 0;
}

struct conn *conn_find(struct link *l, uint32_t folder, const struct device_id *who)
{
	for (struct conn *c = l->conns; c; c = c->next)
		if (c->state == CONN_UP && conn_is_with(c, folder, who))
			return c;
	return NULL;
}

struct keep *conn_find_inviter(struct link *l, uint32_t folder)
{
	for (struct keep *k = l->keeps; k; k = k->next)
		if (k->folder == folder && k->joining && !device_equal(&k->who, &LINK_ANYBODY))
			return k;
	return NULL;
}

struct keep *conn_find_keep(struct link *l, uint32_t folder, const struct device_id *who)
{
	for (struct keep *k = l->keeps; k; k = k->next)
		if (k->folder == folder && memcmp(k->who.b, who->b, sizeof(who->b)) == 0)
			return k;
	return NULL;
}

bool conn_busy(struct link *l, uint32_t folder, const struct device_id *who)
{
	for (struct conn *c = l->conns; c; c = c->next)
		if (((c->state == CONN_UP && !c->probe.stalled && !conn_is_detour(c)) ||
		     c->state == CONN_DRAINING) &&
		    conn_is_with(c, folder, who))
			return true;
	return false;
}

/* ---- writing ---- */

static void on_written(uv_write_t *req, int status)
{
	struct conn *c = req->data;

	c->writing = false;
	if (c->state == CONN_DEAD)
		return;
	if (status < 0)
		conn_end(c, link_err(status));
	else
		conn_flush(c);
}

static void on_shut(uv_shutdown_t *req, int status)
{
	(void)req; /* the peer's end of file, or the clock, ends it */
	(void)status;
}

/* All is written: say so to the peer, and wait for its end of file, lest a reset overtake data. */
static void drained(struct conn *c)
{
	if (c->state != CONN_DRAINING || c->shut || bulk_any_up(c))
		return;
	c->shut = true;
	if (uv_shutdown(&c->shutdown, (uv_stream_t *)&c->tcp, on_shut))
		conn_doom(c, ERR_CLOSED);
}

static bool batch_take(struct conn *c)
{
	struct link *l = c->link;

	if (!c->batch && l->spare) {
		c->batch = l->spare;
		l->spare = NULL;
	}
	if (!c->batch)
		c->batch = malloc(FLOW_BATCH);
	return c->batch != NULL;
}

static void batch_give(struct conn *c)
{
	struct link *l = c->link;

	if (l->spare) {
		free(c->batch);
	} else {
		l->spare = c->batch;
	}
	c->batch = NULL;
}

/* Whether there is something to write. */
static bool inbox_take(struct conn *c)
{
	bool requests = false;

	pthread_mutex_lock(&c->link->lock);
	for (const struct flow_item *i = c->inbox[LINK_CONTROL].first; i && !requests; i = i->next)
		requests = i->bytes[0] == WIRE_NEED || i->bytes[0] == WIRE_WANT;
	flow_splice(&c->out.queue[LINK_CONTROL], &c->inbox[LINK_CONTROL]);
	pthread_mutex_unlock(&c->link->lock);
	if (requests)
		probe_expect(c);
	bulk_feed(c);
	return flow_waiting(&c->out);
}

/* Hand bytes of the batch to libuv, which calls on_written() later. */
static bool write_later(struct conn *c, size_t from, size_t to)
{
	uv_buf_t buf = uv_buf_init((char *)c->batch + from, (unsigned)(to - from));

	c->write.data = c;
	c->writing = true; /* I3 */
	c->wrote_ms = uv_now(c->link->loop);
	int r = uv_write(&c->write, (uv_stream_t *)&c->tcp, &buf, 1, on_written);
	if (r < 0) {
		c->writing = false;
		conn_doom(c, link_err(r));
	}
	return r >= 0;
}

/* A message goes or comes. */
static void in_use(struct conn *s)
{
	s->used_ms = uv_now(s->link->loop);
	link_arm(s->link, s->used_ms + s->link->times.keepalive_ms);
}

/* One batch; false when there is nothing more to do now. */
static bool write_batch(struct conn *c, bool last)
{
	struct conn *s = conn_session(c);
	size_t freed;

	if (!batch_take(c)) {
		conn_doom(c, ERR_NOMEM);
		return false;
	}
	const bool message = c->out.queue[LINK_CONTROL].first || c->out.queue[LINK_BULK].first;
	if (message)
		in_use(s);
	if (c == s && (message || conn_uses_dht(s)))
		probe_sent(s);
	if (message && !s->asked_ms)
		s->asked_ms = uv_now(c->link->loop);
	if (c->out.ping_due) {
		c->ping_usec = clock_usec();
		c->out.ping = (uint64_t)c->link->instance << 32 | (uint32_t)c->ping_usec;
		c->ping_open = true;
	}
	size_t len = flow_fill(&c->out, c->batch, FLOW_BATCH, &freed);
	atomic_fetch_sub_explicit(&s->queued, freed, memory_order_relaxed);
	atomic_fetch_add_explicit(&s->sent, len, memory_order_relaxed);
	if (last) { /* others have their turn before on_written() goes on */
		(void)write_later(c, 0, len);
		return false;
	}
	uv_buf_t buf = uv_buf_init((char *)c->batch, (unsigned)len);
	int r = uv_try_write((uv_stream_t *)&c->tcp, &buf, 1);
	if (r < 0 && r != UV_EAGAIN) {
		conn_doom(c, link_err(r));
		return false;
	}
	size_t done = r < 0 ? 0 : (size_t)r;
	if (done == len)
		return true;
	(void)write_later(c, done, len);
	return false;
}

static bool is_doomed(struct conn *c)
{
	return atomic_load(&c->doom) || atomic_load(&conn_session(c)->doom);
}

static void flush_one(struct conn *c)
{
	if (c->writing || c->shut || is_doomed(c) ||
	    (c->state != CONN_UP && c->state != CONN_DRAINING))
		return;
	for (int k = 1; inbox_take(c); k++)
		if (!write_batch(c, k == BATCHES_MAX))
			return;
	if (c->batch)
		batch_give(c);
	drained(c);
}

void conn_flush(struct conn *c)
{
	flush_one(c);
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (c->bulks.at[k])
			flush_one(c->bulks.at[k]);
}

static void ping(struct conn *c)
{
	c->pinged_ms = uv_now(c->link->loop);
	c->asked_ms = c->asked_ms ? c->asked_ms : c->pinged_ms;
	c->out.ping_due = true;
	conn_flush(c);
}

/*
 * A router that has restarted drops incoming packets of a connection until one has gone out.  A
 * PING on a bulk connection would end it, so its last PONG is repeated, which the peer ignores.
 */
void conn_probe(struct conn *s)
{
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (s->bulks.at[k] && s->bulks.at[k]->bulk.stage == BULK_READY)
			s->bulks.at[k]->out.pong_due = true;
	ping(s);
	probe_sent(s);
	probe_note_address(s, probe_has_lost_address(s));
}

void conn_repeat_features(struct conn *s)
{
	s->out.features = s->link->features;
	meet_tune_keepalive(s);
	ping(s);
}

/* ---- reading ---- */

/* Send the only message of an introduction.  Without memory, the session times out. */
static void ask_for_roster(struct conn *c)
{
	struct wr w = {0};

	introduction_request(&w);
	struct flow_item *item = w.bad ? NULL : malloc(sizeof(*item));

	if (!item) {
		wr_fini(&w);
		return;
	}
	*item = (struct flow_item){.bytes = w.at, .len = w.len};
	c->queued += w.len;
	flow_push(&c->out.queue[LINK_CONTROL], item);
	conn_flush(c);
}

static enum err hear_introduction(struct conn *c, struct bytes message)
{
	const enum introduction_verdict verdict = introduction_judge(message);

	if (verdict == INTRODUCTION_RECORDS)
		c->link->ops.message(c->link->ops.arg, c->id, message);
	if (verdict != INTRODUCTION_NO_ROSTER)
		return ERR_OK;
	/* This session may have displaced one in which the device would have joined. */
	dial_soon(c->link, c->folder, &LINK_ANYBODY);
	return fail(ERR_CLOSED);
}

/* A peer sends its features before any message, so the first report is final. */
static void report_features(struct conn *c, uint64_t features)
{
	const struct link_ops *ops = &c->link->ops;

	if ((!c->announced && !c->relay_only) || c->features_reported)
		return;
	c->features_reported = true;
	c->features = features;
	meet_tune_keepalive(c);
	if (c->introduction) {
		ask_for_roster(c);
		return;
	}
	if (c->link->hooks)
		c->link->hooks->greeted(c);
	if (c->announced && ops->features)
		ops->features(ops->arg, c->id, features);
}

/* Of repeated features, only the bits that follow a setting count. */
static void take_features(struct conn *c, uint64_t features)
{
	const struct link_ops *ops = &c->link->ops;
	const uint64_t changed = (features ^ c->features) & FEATURES_DHT;

	if (!c->features_reported) {
		report_features(c, features);
		return;
	}
	if (!changed)
		return;
	c->features ^= changed;
	meet_tune_keepalive(c);
	if (c->announced && ops->features_changed)
		ops->features_changed(ops->arg, c->id, c->features);
}

/* Whether it is ours, and seen to: the owner never sees pings. */
enum err conn_ping_came(struct conn *c, struct bytes message, bool *ours)
{
	struct wire_message m;

	*ours = message.at[0] == WIRE_PING || message.at[0] == WIRE_PONG;
	if (!*ours)
		return ERR_OK;
	enum err e = wire_decode(message, &m);
	if (e)
		return e;
	if (m.type == WIRE_PING) {
		c->out.pong = m.number;
		c->out.pong_due = true;
		c->pings++;
	} else if (m.number >> 32 == FEATURES_RELEASE_TAG) {
		atomic_store_explicit(&c->release, (uint32_t)m.number, memory_order_relaxed);
	} else if (m.number >> 32 == FEATURES_UPPER_TAG) {
		c->upper_features = (uint32_t)m.number;
	} else if (m.number >> 32 == WIRE_FEATURES_TAG) {
		take_features(c, (uint64_t)c->upper_features << 32 | (uint32_t)m.number);
	} else if (c->ping_open && m.number == c->out.ping) {
		uint64_t took = clock_usec() - c->ping_usec;
		c->ping_open = false;
		atomic_store_explicit(&c->rtt_usec, MAX(took, (uint64_t)1), memory_order_relaxed);
		/* Features follow the first PING at once, so this peer has none.  It may never
		 * send another message: an inviter waits for the joiner's. */
		if (c->pings)
			report_features(c, 0);
	}
	return ERR_OK;
}

void conn_report_instance(struct conn *c)
{
	const struct link_ops *ops = &c->link->ops;
	const uint32_t upper = (uint32_t)(c->out.pong >> 32);

	if (c->announced && ops->instance)
		ops->instance(ops->arg, c->id,
			      (upper & LINK_INSTANCE_MASK) == LINK_INSTANCE_TAG ? upper : 0);
}

static enum err frame_came(struct conn *c, uint8_t *sealed, size_t len)
{
	struct link *l = c->link;
	struct conn *s = conn_session(c);
	struct bytes message;
	const bool first = !c->pings;
	bool ours = false;

	enum err e = flow_take(&c->in, sealed, len, &message);
	if (!e && message.len)
		e = conn_ping_came(c, message, &ours);
	if (first && c->pings)
		conn_report_instance(c);
	if (e || ours)
		return e;
	in_use(s);
	report_features(c, 0);
	if (c->introduction)
		return hear_introduction(c, message);
	if (c->in.class == LINK_BULK) {
		bulk_flows(c, len);
		probe_expect(s);
	} else if (c->session) {
		return fail(ERR_MALFORMED); /* control has an order, so it has one way */
	}
	if (!message.len || s->state != CONN_UP)
		return ERR_OK;
	if (l->hooks && circuit_wire_is_type(message.at[0]))
		e = l->hooks->message(s, message);
	/* The owner skips a circuit's messages, but charges for them. */
	if (!e && (!s->relay_only || s->is_stand_in))
		l->ops.message(l->ops.arg, s->id, message);
	if (l->hooks && s->is_stand_in && message.at[0] == WIRE_REFUSE)
		l->hooks->refused(s);
	return e;
}

static bool is_paused(struct conn *c)
{
	return c->state == CONN_UP && conn_session(c)->paused_ms;
}

static size_t length_max(const struct conn *c)
{
	return c->state == CONN_HELLO     ? HELLO_MAX
	       : c->state == CONN_WAITING ? CONN_READ_HELLO - 2
					  : NOISE_MESSAGE_MAX;
}

/* Return true if a non-member has sent too much, without counting the last unread bytes. */
static bool exceeds_allowance(const struct conn *c, size_t unread)
{
	if (c->stranger && c->received > LINK_JOINER_BYTES + unread)
		return true;
	return c->introduction && c->received > INTRODUCTION_BYTES_MAX + unread;
}

/* What lies in the read buffer, frame by frame; stops when the connection ends. */
static enum err parse(struct conn *c)
{
	size_t at = 0;
	enum err e = ERR_OK;

	while (!e && !is_doomed(c) && !is_paused(c) && c->read_len - at >= 2) {
		size_t len = (size_t)c->read[at] << 8 | c->read[at + 1];
		if (len > length_max(c))
			return fail(ERR_MALFORMED);
		if (c->read_len - at - 2 < len)
			break;
		if (exceeds_allowance(c, c->read_len - at - 2 - len))
			return fail(ERR_FULL);
		if (c->state == CONN_HELLO)
			e = meet_came(c, (struct bytes){c->read + at + 2, len});
		else if (c->state == CONN_WAITING)
			e = meet_first_frame(c, at + 2, len);
		else if (c->state == CONN_UP)
			e = frame_came(c, c->read + at + 2, len);
		at += 2 + len;
	}
	if (!e && at) {
		memmove(c->read, c->read + at, c->read_len - at);
		c->read_len -= at;
	}
	return e;
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
	struct conn *c = h->data;

	(void)suggested;
	if (c->state == CONN_DRAINING)
		c->read_len = 0; /* it goes nowhere */
	*buf = uv_buf_init((char *)c->read + c->read_len, (unsigned)(c->read_room - c->read_len));
}

/* A dial that the other side closes at the end of the handshake was refused. */
static enum err end_of_file(const struct conn *c)
{
	bool meeting = c->state == CONN_WAITING || c->state == CONN_HELLO;

	return c->dialled && meeting ? ERR_REFUSED : ERR_CLOSED;
}

/*
 * What the owner answers meanwhile waits for link_run().  In a pause each connection reads once
 * more, so that all have something to say when it is their turn.
 */
static void hear(struct conn *c)
{
	struct link *l = c->link;

	c->heard_ms = uv_now(l->loop);
	if (c->state == CONN_UP) {
		conn_session(c)->heard_ms = c->heard_ms;
		conn_session(c)->asked_ms = conn_session(c)->expires_ms = 0;
		conn_session(c)->probe.stalled = false;
		probe_note_address(conn_session(c), false);
	}
	l->corked++;
	enum err e = parse(c);
	l->corked--;
	if (!e && exceeds_allowance(c, 0)) /* with an incomplete frame */
		e = fail(ERR_FULL);
	if (!e)
		probe_heard(c);
	if (!e && is_paused(c)) {
		(void)uv_read_stop((uv_stream_t *)&c->tcp);
		c->held = true;
	}
	if (e)
		conn_end(c, e);
	else if (c->out.pong_due || c->session) /* a PONG moves a bulk connection on */
		conn_flush(c);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf)
{
	struct conn *c = s->data;
	struct link *l = c->link;

	(void)buf;
	if (n == 0 || c->state == CONN_DEAD)
		return;
	if (n < 0) {
		conn_end(c, n == UV_EOF || n == UV_ECONNRESET ? end_of_file(c) : link_err((int)n));
		return;
	}
	c->read_len += (size_t)n;
	struct conn *counts = c->state == CONN_UP ? conn_session(c) : c;
	atomic_fetch_add_explicit(&counts->received, (uint64_t)n, memory_order_relaxed);
	if (c->state == CONN_DRAINING)
		return;
	hear(c);
	link_run(l);
}

/* A pause is over: first what was read before it.  They take turns, since one may pause anew. */
static void read_on(struct conn *s)
{
	const unsigned first = s->bulks.turn;

	s->paused_ms = 0;
	for (unsigned k = 0; k <= LINK_BULK_MAX && !s->paused_ms && s->state != CONN_DEAD; k++) {
		const unsigned turn = (first + k) % (LINK_BULK_MAX + 1);
		struct conn *c = turn ? s->bulks.at[turn - 1] : s;

		if (!c || !c->held)
			continue;
		s->bulks.turn = turn + 1;
		c->held = false;
		int r = uv_read_start((uv_stream_t *)&c->tcp, on_alloc, on_read);
		if (r)
			conn_end(c, link_err(r));
		else if (c->state == CONN_UP)
			hear(c);
	}
}

/* ---- TCP ---- */

static enum err start(struct conn *c)
{
	int r = uv_read_start((uv_stream_t *)&c->tcp, on_alloc, on_read);

	return r ? fail(link_err(r)) : ERR_OK;
}

static void on_connected(uv_connect_t *req, int status)
{
	struct conn *c = req->data;

	if (c->state == CONN_DEAD)
		return;
	c->failure = status < 0 ? uv_strerror(status) : NULL;
	enum err e = status < 0 ? fail(link_err(status)) : start(c);
	c->state = e ? c->state : CONN_HELLO;
	if (!e)
		e = meet_write(c);
	if (e)
		conn_end(c, e);
}

void conn_dial(struct conn *c, const struct sockaddr *to)
{
	c->connecting.data = c;
	c->from = budget_source(to);
	int r = uv_tcp_connect(&c->connecting, &c->tcp, to, on_connected);
	c->failure = r ? uv_strerror(r) : "no answer";
	if (r)
		conn_end(c, link_err(r));
}

/* Rank a half-open connection.  Those of the lowest rank are the first to make room. */
static unsigned rank(const struct conn *c)
{
	return c->is_from_member ? 2 : c->knocked ? 1 : 0;
}

/*
 * Room for one more half-open one: the oldest that has not even knocked makes room, for whoever
 * knows a folder knocks within a round trip and a flood does not.  Those from members go last.
 */
static bool admit(struct conn *c)
{
	struct link *l = c->link;
	struct conn *oldest = NULL;
	unsigned same = 0;

	for (struct conn *o = l->conns; o; o = o->next)
		if (o != c && conn_half_open(o)) {
			same += memcmp(&o->from, &c->from, sizeof(c->from)) == 0;
			if (!oldest || rank(o) < rank(oldest))
				oldest = o;
		}
	if (same >= LINK_PER_ADDRESS_MAX)
		return false;
	c->is_from_member = meet_is_member_source(l, &c->from);
	if (l->half_open > LINK_HALF_OPEN_MAX && oldest)
		conn_end(oldest, ERR_FULL);
	return true;
}

static void name_peer(struct conn *c)
{
	struct sockaddr_storage from;
	int len = sizeof(from);

	if (uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&from, &len))
		return;
	c->from = budget_source((struct sockaddr *)&from);
	nets_name((struct sockaddr *)&from, c->addr);
}

void conn_accept(struct listener *from)
{
	struct link *l = from->link;
	struct conn *c = conn_new(l, NULL, NULL, "");

	/* Not taking it up stops libuv from accepting more: link_handle_closed() tries again. */
	from->waiting = c == NULL;
	if (!c)
		return;
	int r = uv_accept((uv_stream_t *)&from->tcp, (uv_stream_t *)&c->tcp);
	name_peer(c);
	enum err e = r ? link_err(r) : admit(c) ? start(c) : ERR_FULL;
	if (e)
		conn_end(c, e);
}

void conn_adopt(struct link *l, int take_fd, const struct conn_route *route, bool initiator)
{
	struct keep *k = NULL;

	if (initiator)
		k = route->joining ? conn_find_inviter(l, route->folder)
				   : conn_find_keep(l, route->folder, &route->peer);
	struct conn *c = k || !initiator ? conn_new(l, k, NULL, "") : NULL;

	if (!c || uv_tcp_open(&c->tcp, take_fd)) {
		(void)close(take_fd);
		if (c)
			conn_end(c, ERR_NOMEM);
		return;
	}
	c->route = *route;
	if (route->path == LINK_TUNNEL) {
		c->from = route->source;
		(void)snprintf(c->addr, sizeof(c->addr), "a tunnel");
	} else {
		name_peer(c);
	}
	enum err e = start(c);

	c->state = CONN_HELLO;
	if (!e && initiator) {
		c->joining = route->path == LINK_TUNNEL ? c->joining : route->joining;
		c->is_stand_in = !device_equal(&c->who, &route->peer);
		c->who = route->peer;
		e = meet_write(c);
	} else if (!e && !admit(c)) {
		e = ERR_FULL;
	}
	if (e)
		conn_end(c, e);
}

/* ---- what others left to do, and time ---- */

void conn_dirty(struct conn *c)
{
	struct link *l = c->link;

	pthread_mutex_lock(&l->lock);
	bool closing = c->closing;
	enum err why = c->why;
	pthread_mutex_unlock(&l->lock);
	if (atomic_load(&c->doom)) {
		conn_end(c, (enum err)atomic_load(&c->doom));
		return;
	}
	if (closing && c->state == CONN_UP) {
		c->state = CONN_DRAINING;
		c->pinged_ms = uv_now(l->loop);
		link_arm(l, c->pinged_ms + LINK_DRAIN_MS);
		tell_down(c, why);
	}
	if (c->paused_ms && (closing || c->paused_ms <= uv_now(l->loop)))
		read_on(c);
	conn_flush(c);
}

/* While a slow peer reads, it gets the rest; but nobody holds us for ever, a byte at a time. */
static uint64_t drain_end(const struct conn *c)
{
	uint64_t last = MAX(c->pinged_ms, c->wrote_ms);

	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (c->bulks.at[k])
			last = MAX(last, c->bulks.at[k]->wrote_ms);
	return MIN(last + LINK_DRAIN_MS, c->pinged_ms + c->link->times.dead_ms);
}

static uint64_t ping_at(const struct conn *c, uint64_t now)
{
	const struct link_times *t = &c->link->times;

	if (c->asked_ms || now < c->used_ms + t->dead_ms)
		return c->pinged_ms + t->keepalive_ms;
	return c->heard_ms + (uint64_t)LINK_QUIET_KEEPALIVES * t->keepalive_ms;
}

static uint64_t dead_at(const struct conn *c)
{
	const uint64_t since =
		MIN(c->asked_ms ? c->asked_ms : UINT64_MAX, c->writing ? c->wrote_ms : UINT64_MAX);

	if (c->dialled && c->stranger) /* an invited device asks to join at once */
		return c->born_ms + c->link->times.half_open_ms;
	if (c->introduction)
		return MIN(c->heard_ms + c->link->times.half_open_ms, c->born_ms + INTRODUCTION_MS);
	if (c->expires_ms)
		return c->expires_ms;
	if (c->probe.lost_ms)
		return c->probe.lost_ms + LINK_RESUME_MS;
	return since == UINT64_MAX ? since : since + c->link->times.dead_ms;
}

uint64_t conn_tick(struct conn *c, uint64_t now)
{
	const struct link_times *t = &c->link->times;

	switch (c->state) {
	case CONN_DIALLING:
	case CONN_HELLO:
	case CONN_WAITING:
		if (now < c->born_ms + t->half_open_ms)
			return c->born_ms + t->half_open_ms;
		conn_end(c, ERR_TIMEDOUT);
		return UINT64_MAX;
	case CONN_DRAINING:
		if (now < drain_end(c))
			return drain_end(c);
		conn_end(c, ERR_CLOSED);
		return UINT64_MAX;
	case CONN_DEAD:
		return UINT64_MAX;
	case CONN_UP:
		break;
	}
	if (c->session)
		return bulk_tick(c, now);
	if (now >= dead_at(c)) {
		conn_end(c, ERR_TIMEDOUT);
		return UINT64_MAX;
	}
	if (now >= ping_at(c, now)) {
		flow_in_trim(&c->in);
		ping(c);
	}
	if (probe_wants_ping(c, now))
		conn_probe(c);
	if (probe_tick(c, now)) {
		dial_soon(c->link, c->folder, &c->who);
		if (c->link->reach_hooks)
			c->link->reach_hooks->stalled(c->link);
	}
	if (c->paused_ms && now >= c->paused_ms) { /* not here: it may end other connections */
		pthread_mutex_lock(&c->link->lock);
		(void)link_mark(c->link, c);
		pthread_mutex_unlock(&c->link->lock);
	}
	return MIN(MIN(dead_at(c), ping_at(c, now)),
		   MIN(probe_due(c), c->paused_ms > now ? c->paused_ms : UINT64_MAX));
}
