// SPDX-License-Identifier: MIT
/*
 * bulk.c - further connections of a session, for its bulk
 *
 * What lies in a socket cannot be overtaken, and one socket holds too little to fill a long link.
 * So the side that dialled a session opens a bulk connection when bulk flows, either way, and all
 * LINK_BULK_MAX when much does.  The owner knows nothing of them.
 *
 * Bulk waits in the session's one queue, and a connection takes from it when it has nothing left
 * to write.  So the one with the least queued gets the next, a slow one holds up little, and a new
 * one helps with what was queued before it came.
 *
 *	NEW --our first PING is answered--> READY
 *	READY --idle, or the peer's second PING, or the session is closed--> LEAVING
 *	LEAVING --all is sealed, our second PING follows--> ASKED --it is answered--> LEFT
 *	LEFT --the peer's second PING is answered--> closed
 *
 * An end of file proves nothing, since anybody on the path can make one; the second PONG does.
 *
 * I1  only a READY one takes messages, so one that never works both ways loses none
 * I2  the control connection takes bulk only while none is READY, or the session is closed
 * I3  one that has taken a message and ends before LEFT ends its session
 * I4  none outlives its session (conn_end())
 *
 * Loop thread; called by conn.c and meet.c.
 */
#include "net/link_impl.h"

#define SUSTAINED_BYTES (2u << 20) /* so much within so long is worth all connections */
#define SUSTAINED_MS 1000

/* ---- birth and death ---- */

/* Where the session has room for one more; NULL: nowhere.  Sessions need slots more than we do. */
static struct conn **vacancy(struct conn *s)
{
	const struct link *l = s->link;

	if (s->state != CONN_UP || s->stranger || s->relay_only || s->route.path != LINK_DIRECT ||
	    l->count > LINK_SESSIONS_MAX / 2)
		return NULL;
	for (unsigned k = 0; k < l->bulk_max; k++)
		if (!s->bulks.at[k])
			return &s->bulks.at[k];
	return NULL;
}

static unsigned count_ready(const struct conn *s)
{
	unsigned ready = 0;

	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		ready += s->bulks.at[k] && s->bulks.at[k]->bulk.stage == BULK_READY;
	return ready;
}

static void back_off(struct conn *s)
{
	const struct link_times *t = &s->link->times;
	struct bulks *b = &s->bulks;

	b->wait_ms = MIN(MAX(b->wait_ms * 2, (uint64_t)t->retry_min_ms), (uint64_t)t->retry_max_ms);
	b->next_ms = uv_now(s->link->loop) + b->wait_ms;
}

/* To where the session leads: a name may stand for other machines, too. */
static void dial(struct conn *s, struct conn **at)
{
	struct sockaddr_storage to;
	int len = sizeof(to);

	if (uv_tcp_getpeername(&s->tcp, (struct sockaddr *)&to, &len) == 0)
		*at = conn_new(s->link, NULL, s, s->addr);
	if (*at)
		conn_dial(*at, (struct sockaddr *)&to);
	else
		back_off(s);
}

void bulk_flows(struct conn *c, size_t bytes)
{
	struct conn *s = conn_session(c);
	struct bulks *b = &s->bulks;
	const uint64_t now = uv_now(c->link->loop);

	c->bulk.used_ms = now;
	if (now >= b->since_ms + SUSTAINED_MS) {
		b->since_ms = now;
		b->bytes = 0;
	}
	b->bytes += bytes;
	struct conn **at = s->dialled && now >= b->next_ms ? vacancy(s) : NULL;
	if (!at)
		return;
	bool none = true;
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		none = none && !b->at[k];
	if (none || (b->bytes >= SUSTAINED_BYTES && count_ready(s)))
		dial(s, at);
}

enum err bulk_attach(struct conn *c)
{
	struct link *l = c->link;
	struct folder_id id;

	for (struct conn *s = l->conns; s; s = s->next) {
		if (s->state != CONN_UP || s->dialled || !conn_is_with(s, s->folder, &c->who) ||
		    !link_folder_id(l, s->folder, &id) || !hello_attaches(c->hello, &id, s->hash))
			continue;
		struct conn **at = vacancy(s);
		if (!at)
			return fail(ERR_FULL);
		*at = c;
		c->session = s;
		c->folder = s->folder;
		return ERR_OK;
	}
	return fail(ERR_CLOSED); /* not ERR_REFUSED: a member that is late is no stranger */
}

void bulk_ended(struct conn *c, enum err why)
{
	struct conn *s = c->session;

	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (s->bulks.at[k] == c)
			s->bulks.at[k] = NULL;
	assert(why); /* else its session could not be doomed with it */
	const bool lost = c->bulk.owes || c->in.part[LINK_BULK].open; /* I3 */
	if (lost || (why == ERR_MALFORMED && c->bulk.stage != BULK_NONE)) {
		conn_doom(s, why);
		return;
	}
	if (c->bulk.stage == BULK_LEFT)
		s->bulks.wait_ms = 0;
	else
		back_off(s);
	conn_wake(s); /* I2; or it was the last that a closed session waited for */
}

/* ---- life ---- */

static void leave(struct conn *c)
{
	c->bulk.stage = BULK_LEAVING;
	c->bulk.used_ms = uv_now(c->link->loop);
	conn_wake(c->session); /* I2 */
}

static void step(struct conn *c)
{
	struct bulk *b = &c->bulk;
	const bool answered = !c->out.ping_due && !c->ping_open, peer_leaves = c->pings > 1;

	if (b->stage == BULK_NEW && answered)
		b->stage = BULK_READY;
	if (b->stage == BULK_READY && (peer_leaves || c->session->state != CONN_UP))
		leave(c);
	if (b->stage == BULK_ASKED && answered) {
		b->stage = BULK_LEFT;
		b->owes = false;
	}
	if (b->stage == BULK_LEAVING && !c->out.queue[LINK_BULK].first) {
		b->stage = BULK_ASKED;
		c->out.ping_due = true;
	}
	if (b->stage == BULK_LEFT && peer_leaves && !flow_waiting(&c->out))
		conn_doom(c, ERR_CLOSED);
}

void bulk_feed(struct conn *c)
{
	struct conn *s = conn_session(c);
	struct flow_queue *q = &c->out.queue[LINK_BULK];

	if (c->session)
		step(c);
	const bool its_turn =
		c->session ? c->bulk.stage == BULK_READY : s->state != CONN_UP || !count_ready(s);
	if (q->first || !its_turn)
		return; /* I1, I2 */
	pthread_mutex_lock(&c->link->lock);
	const size_t bytes = flow_move(q, &s->inbox[LINK_BULK], FLOW_BATCH);
	pthread_mutex_unlock(&c->link->lock);
	if (!bytes)
		return;
	c->bulk.owes = true;
	bulk_flows(c, bytes);
}

bool bulk_any_up(const struct conn *s)
{
	for (size_t k = 0; k < LINK_BULK_MAX; k++)
		if (s->bulks.at[k] && s->bulks.at[k]->state == CONN_UP)
			return true;
	return false;
}

uint64_t bulk_tick(struct conn *c, uint64_t now)
{
	const struct link *l = c->link;
	const uint64_t used = MAX(c->bulk.used_ms, c->wrote_ms);

	if (c->bulk.stage == BULK_READY && !c->writing) {
		if (now < used + l->bulk_idle_ms)
			return used + l->bulk_idle_ms;
		leave(c);
		return now + l->times.dead_ms;
	}
	const uint64_t end = (c->writing ? c->wrote_ms : MAX(used, c->heard_ms)) + l->times.dead_ms;
	if (now < end)
		return MIN(end, now + l->bulk_idle_ms); /* by then it may be idle */
	conn_end(c, ERR_TIMEDOUT);
	return UINT64_MAX;
}
