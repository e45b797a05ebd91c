// SPDX-License-Identifier: MIT
/*
 * relay.c - forward blocks between members that have no session with each other
 *
 * A block is encrypted and named by its hash, so it needs no tunnel.  Each member tells its
 * neighbours with which devices it has sessions (oplog/contacts.h).  When all neighbours lack a
 * block, fetch.c sends WIRE_FORWARD to those that reach further members.  Such a neighbour fetches
 * the block with an ordinary request and passes it on from memory.
 *
 *	C --FORWARD--> B --WANT--> A
 *	C <---DATA---- B <--DATA-- A
 *
 * I1  A request is forwarded once.  A session waits only for ordinary requests, which members
 *     answer by themselves, so two members never wait for each other.
 * I2  A helper also forwards ordinary requests, which are the only ones that it gets.  It
 *     does not do so for another helper, and it neither sends nor receives FORWARD.
 * I3  A member does not ask the devices that the requester has asked.  In a full mesh, nothing is
 *     forwarded.
 */
#include "replica/transfer/relay.h"
#include "replica/transfer/mapping.h"

#define WAITER_URGENT 1 /* the lowest bit of a waiter's id; the others are the session */

struct request {
	uint64_t session;
	struct hash name;
};
struct queue {
	struct wr requests;
	size_t done; /* bytes */
};
struct relay {
	struct relay_config c;
	bool off;
	struct ratelimit limit;
	uint32_t sessions; /* that fetch.c had when it was last told who forwards */
	bool routes_changed;
	struct queue queues[RATELIMIT_CLASSES][2]; /* by the requester's class: urgent, bulk */
	uint32_t in_flight;
};

struct relay *relay_new(const struct relay_config *c)
{
	struct relay *r = calloc(1, sizeof(*r));

	if (r)
		r->c = *c;
	return r;
}

void relay_free(struct relay *r)
{
	if (!r)
		return;
	for (size_t k = 0; k < RATELIMIT_CLASSES; k++) {
		wr_fini(&r->queues[k][0].requests);
		wr_fini(&r->queues[k][1].requests);
	}
	free(r);
}

void relay_configure(struct relay *r, struct relay_policy policy)
{
	spread_set_forwards(r->c.spread, !policy.off);
	r->off = policy.off;
	ratelimit_set(&r->limit, policy.rate);
}

static bool is_helper(const struct relay *r, const struct device_id *device)
{
	return roster_role(r->c.roster, device) == ROLE_HELPER;
}

/* ---- routes ---- */

static bool is_source(const struct relay *r, const struct peer *p)
{
	return fetch_source(r->c.fetch, p->session) != NULL;
}

static bool forwards(const struct relay *r, const struct peer *p)
{
	return p->offers_forwarding && is_source(r, p);
}

/* Return true if a gossip_id() names another device, with which this one has no session. */
static bool is_distant(const struct relay *r, uint64_t id)
{
	for (uint32_t k = 0; k < spread_count(r->c.spread); k++) {
		const struct peer *p = spread_at(r->c.spread, k);

		if (gossip_id(&p->device) == id && is_source(r, p))
			return false;
	}
	return id != gossip_id(r->c.self);
}

static bool has_distant_contact(const struct relay *r, const struct peer *p)
{
	for (uint32_t k = 0; k < p->contacts.count; k++)
		if (is_distant(r, p->contacts.ids[k]))
			return true;
	return false;
}

void relay_up(struct relay *r)
{
	r->routes_changed = true;
}

bool relay_on_contacts(struct relay *r, struct peer *from, const struct gossip *message)
{
	const bool did_forward = forwards(r, from);

	from->offers_forwarding = message->flags & GOSSIP_CONTACTS_FORWARDS;
	r->routes_changed = true;
	if (!forwards(r, from))
		return false;
	if (!did_forward && has_distant_contact(r, from))
		return true;
	for (struct rd ids = rd_of(message->entries);
	     rd_left(&ids) && !(message->flags & GOSSIP_CONTACTS_GONE);) {
		const uint64_t id = rd_u64(&ids);

		if (!contacts_has(&from->contacts, id) && is_distant(r, id))
			return true;
	}
	return false;
}

bool relay_route(const struct relay *r, const struct device_id *to, struct device_id *ret_through)
{
	if (device_equal(to, r->c.self) || roster_role(r->c.roster, to) == ROLE_NONE)
		return false;
	for (uint32_t k = 0; k < spread_count(r->c.spread); k++) {
		const struct peer *p = spread_at(r->c.spread, k);

		if (!contacts_has(&p->contacts, gossip_id(to)) || !forwards(r, p) ||
		    (is_helper(r, r->c.self) && is_helper(r, &p->device)))
			continue;
		*ret_through = p->device;
		return true;
	}
	return false;
}

static bool reaches_further(const struct relay *r, const struct peer *p)
{
	if (is_helper(r, r->c.self) || is_helper(r, &p->device)) /* I2 */
		return false;
	return forwards(r, p) && has_distant_contact(r, p); /* I3 */
}

static void update_routes(struct relay *r)
{
	if (!r->routes_changed && r->sessions == fetch_peers(r->c.fetch))
		return;
	for (uint32_t k = 0; k < spread_count(r->c.spread); k++) {
		const struct peer *p = spread_at(r->c.spread, k);

		if (is_source(r, p))
			fetch_set_relay(r->c.fetch, p->session, reaches_further(r, p));
	}
	r->sessions = fetch_peers(r->c.fetch);
	r->routes_changed = false;
}

/* ---- requests ---- */

bool relay_request(struct relay *r, struct peer *from, const struct hash *name, bool urgent)
{
	const struct request request = {from->session, *name};
	struct wr *requests = &r->queues[from->class][!urgent].requests;

	if (r->off || from->forwards == RELAY_QUEUED_MAX ||
	    (is_helper(r, r->c.self) && is_helper(r, &from->device))) /* I2 */
		return false;
	wr_raw(requests, &request, sizeof(request));
	from->forwards += !requests->bad;
	return !requests->bad;
}

static void remove_queued(struct queue *q, struct peer *from, const struct hash *name)
{
	struct request request;

	for (size_t at = q->done; from->forwards && at < q->requests.len; at += sizeof(request)) {
		uint8_t *entry = q->requests.at + at;

		memcpy(&request, entry, sizeof(request));
		if (request.session != from->session ||
		    memcmp(&request.name, name, sizeof(*name)) != 0)
			continue;
		/* Close the gap from the front, where the oldest requests are. */
		memmove(q->requests.at + q->done + sizeof(request), q->requests.at + q->done,
			at - q->done);
		q->done += sizeof(request);
		from->forwards--;
		return;
	}
}

void relay_cancel(struct relay *r, struct peer *from, const struct hash *name)
{
	for (unsigned urgent = 0; urgent <= WAITER_URGENT; urgent++) {
		remove_queued(&r->queues[from->class][!urgent], from, name);
		if (!fetch_cancel_for_peer(r->c.fetch, name, from->session << 1 | urgent))
			continue;
		assert(r->in_flight > 0);
		r->in_flight--;
	}
}

struct skipping {
	struct relay *relay;
	const struct peer *requester;
};

static bool was_asked(void *arg, uint64_t session) /* I3 */
{
	const struct skipping *k = arg;
	const struct peer *p = k->requester ? spread_find(k->relay->c.spread, session) : NULL;

	return p &&
	       (p == k->requester || contacts_has(&k->requester->contacts, gossip_id(&p->device)));
}

static enum err start(struct relay *r, struct step *s, const struct request *request, bool urgent)
{
	struct peer *to = spread_find(r->c.spread, request->session);
	const bool helps = is_helper(r, r->c.self);
	/* An ordinary request does not say that all others were asked. */
	struct skipping skipping = {r, helps ? NULL : to};
	const struct fetch_for_peer fetch = {
		.name = request->name,
		/* On a helper, the other class is behind all blocks that it was offered. */
		.class = urgent || helps ? FETCH_DEMAND : FETCH_AHEAD,
		.waiter = request->session << 1 | (urgent ? WAITER_URGENT : 0),
		.skips = was_asked,
		.arg = &skipping};

	if (!to)
		return ERR_OK;
	to->forwards--;
	if (to->joining)
		return ERR_OK;
	if (!r->off && mapping_has(r->c.kv, &request->name) == ERR_NOENT) {
		const enum err e = fetch_want_for_peer(r->c.fetch, &fetch);

		r->in_flight += !e;
		if (!e || e == ERR_EXIST)
			return ERR_OK;
	}
	return supply_add(r->c.supply, s, to, &request->name, urgent);
}

static enum err send_block(struct relay *r, struct step *s, struct peer *to, struct bytes sealed,
			   bool urgent)
{
	const enum err e = step_send(s, to->session,
				     &(struct wire_message){.type = WIRE_DATA, .data = sealed});

	if (e)
		return e;
	s->acts->at[s->acts->count - 1].send.bulk = !urgent;
	to->served += sealed.len;
	ratelimit_spend(supply_pace(r->c.supply, to->class), (uint32_t)sealed.len, s->now);
	return ERR_OK;
}

void relay_settled(struct relay *r, struct step *s, uint64_t waiter, const struct hash *name,
		   struct bytes sealed)
{
	struct peer *to = spread_find(r->c.spread, waiter >> 1);
	const bool urgent = waiter & WAITER_URGENT;
	uint32_t bytes = (uint32_t)sealed.len;
	uint64_t addr;
	uint8_t kind;

	r->in_flight--;
	if (bytes || !mapping_piece(r->c.kv, name, &addr, &kind, &bytes))
		ratelimit_spend(&r->limit, bytes, s->now);
	if (!to || to->joining)
		return;
	/* Without memory there is no answer, and the requester turns to another member. */
	if (sealed.len)
		(void)!send_block(r, s, to, sealed, urgent);
	else
		(void)!supply_add(r->c.supply, s, to, name, urgent);
}

/*
 * Return when the next request of a class may start.  The size of a block is known only when it
 * arrives, so a rate limit also bounds the blocks in flight.
 */
static uint64_t start_time(const struct relay *r, enum ratelimit_class class)
{
	const struct ratelimit *limits[] = {&r->limit, supply_pace(r->c.supply, class)};
	uint64_t in_flight_max = RELAY_IN_FLIGHT_MAX, ready = 0;

	for (size_t k = 0; k < ARRAY_LEN(limits); k++) {
		if (limits[k]->rate)
			in_flight_max =
				MIN(in_flight_max, 1 + limits[k]->rate / RELAY_RATE_PER_BLOCK);
		ready = MAX(ready, limits[k]->ready_usec);
	}
	return r->in_flight < in_flight_max ? ready : UINT64_MAX;
}

static enum err pump_queue(struct relay *r, struct step *s, enum ratelimit_class class, bool urgent)
{
	struct queue *q = &r->queues[class][!urgent];
	enum err e = ERR_OK;

	while (!e && q->done < q->requests.len && start_time(r, class) <= s->now) {
		struct request request;

		memcpy(&request, q->requests.at + q->done, sizeof(request));
		q->done += sizeof(request);
		e = start(r, s, &request, urgent);
	}
	if (q->done && q->done >= q->requests.len / 2) {
		q->requests.len -= q->done;
		memmove(q->requests.at, q->requests.at + q->done, q->requests.len);
		q->done = 0;
	}
	return e;
}

enum err relay_pump(struct relay *r, struct step *s)
{
	enum err e = ERR_OK;

	update_routes(r);
	for (int urgent = 1; urgent >= 0; urgent--)
		for (enum ratelimit_class class = 0; class < RATELIMIT_CLASSES && !e; class++)
			e = pump_queue(r, s, class, urgent);
	return e;
}

uint64_t relay_deadline(const struct relay *r)
{
	uint64_t due = UINT64_MAX;

	for (enum ratelimit_class class = 0; class < RATELIMIT_CLASSES; class++)
		if (r->queues[class][0].requests.len || r->queues[class][1].requests.len)
			due = MIN(due, start_time(r, class));
	return due;
}
