// SPDX-License-Identifier: MIT
/*
 * relay.c - forward blocks between members that have no session with each other
 *
 * A block is encrypted and named by its hash, so it needs no tunnel.  Each member tells its
 * neighbours with which devices it has sessions (WIRE_ROUTES).  When all neighbours lack a block,
 * fetch.c sends WIRE_FORWARD to those that reach further members.  Such a neighbour fetches the
 * block with an ordinary request and passes it on from memory.
 *
 *	C --FORWARD--> B --WANT--> A
 *	C <---DATA---- B <--DATA-- A
 *
 * I1  A request is forwarded once.  A session waits only for ordinary requests, which members
 *     answer by themselves, so two members never wait for each other.
 * I2  A helper also forwards ordinary requests, because the first release sends no others.  It does
 *     not do so for another helper, and it neither sends nor receives FORWARD.
 * I3  A member does not ask the devices that the requester has asked.  In a full mesh, nothing is
 *     forwarded.
 */
#include "replica/transfer/relay.h"
#include "base/map.h"
#include "replica/transfer/mapping.h"

#define WAITER_URGENT 1 /* the lowest bit of a waiter's id; the others are the session */

struct neighbour {
	uint64_t session;
	struct device_id device;
	struct map *routes; /* the set of devices that it has announced, or NULL */
	bool is_greeted; /* its features are known, and it has been sent the routes so far */
	bool listens; /* to routes */
};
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
	struct neighbour neighbours[NODE_PEERS_MAX];
	uint32_t count, ungreeted;
	struct map *announced; /* the set of devices that the listening neighbours were sent */
	bool sessions_changed, routes_changed;
	struct queue queues[RATELIMIT_CLASSES][2]; /* by the requester's class: urgent, bulk */
	uint32_t in_flight;
	struct device_id listed[NODE_PEERS_MAX]; /* for one message */
};

struct relay *relay_new(const struct relay_config *c)
{
	struct relay *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->c = *c;
	r->announced = map_new();
	if (r->announced)
		return r;
	free(r);
	return NULL;
}

void relay_free(struct relay *r)
{
	if (!r)
		return;
	for (uint32_t k = 0; k < r->count; k++)
		map_free(r->neighbours[k].routes);
	for (size_t k = 0; k < RATELIMIT_CLASSES; k++) {
		wr_fini(&r->queues[k][0].requests);
		wr_fini(&r->queues[k][1].requests);
	}
	map_free(r->announced);
	free(r);
}

void relay_configure(struct relay *r, struct relay_policy policy)
{
	r->sessions_changed |= r->off != policy.off;
	r->off = policy.off;
	ratelimit_set(&r->limit, policy.rate);
}

static bool is_helper(const struct relay *r, const struct device_id *device)
{
	return roster_role(r->c.roster, device) == ROLE_HELPER;
}

/* ---- sets of devices ---- */

static bool set_has(const struct map *set, const struct device_id *device)
{
	struct bytes value;

	return set && map_get(set, BYTES_OF(device->b), &value);
}

static enum err set_add(struct map *set, const struct device_id *device)
{
	return map_put(set, BYTES_OF(device->b), (struct bytes){device->b, 0});
}

/* Advance *device, which is all zeros at first.  Returns false after the last one. */
static bool set_next(const struct map *set, struct device_id *device)
{
	struct bytes key, value;

	if (!set || !map_next(set, BYTES_OF(device->b), true, &key, &value))
		return false;
	memcpy(device->b, key.at, sizeof(device->b));
	return true;
}

/* ---- routes ---- */

static struct neighbour *find(struct relay *r, uint64_t session)
{
	for (uint32_t k = 0; k < r->count; k++)
		if (r->neighbours[k].session == session)
			return &r->neighbours[k];
	return NULL;
}

static bool is_neighbour(const struct relay *r, const struct device_id *device)
{
	for (uint32_t k = 0; k < r->count; k++)
		if (memcmp(&r->neighbours[k].device, device, sizeof(*device)) == 0)
			return true;
	return false;
}

static bool is_distant(const struct relay *r, const struct device_id *device)
{
	return memcmp(device, r->c.self, sizeof(*device)) != 0 && !is_neighbour(r, device);
}

static void remove_ended(struct relay *r)
{
	if (r->count == fetch_peers(r->c.fetch))
		return;
	for (uint32_t k = r->count; k-- > 0;) {
		struct neighbour *gone = &r->neighbours[k];

		if (fetch_source(r->c.fetch, gone->session))
			continue;
		map_free(gone->routes);
		r->ungreeted -= !gone->is_greeted;
		*gone = r->neighbours[--r->count];
		r->sessions_changed = true;
	}
}

void relay_up(struct relay *r, const struct peer *p)
{
	if (r->count == NODE_PEERS_MAX || find(r, p->session))
		return;
	r->neighbours[r->count++] = (struct neighbour){.session = p->session, .device = p->device};
	r->ungreeted++;
	r->sessions_changed = true;
}

enum err relay_take_routes(struct relay *r, const struct event *ev, bool *ret_news)
{
	struct neighbour *from = find(r, ev->peer);
	const bool gained = ev->names.number;

	*ret_news = false;
	if (!from)
		return ERR_OK;
	if (!from->routes)
		from->routes = map_new();
	if (!from->routes)
		return fail(ERR_NOMEM);
	r->routes_changed = true;
	for (uint32_t k = 0; k < ev->names.count; k++) {
		struct device_id device;

		memcpy(device.b, ev->names.at + k * sizeof(device.b), sizeof(device.b));
		if (!gained)
			(void)map_del(from->routes, BYTES_OF(device.b));
		if (!gained || map_count(from->routes) == RELAY_ROUTES_MAX ||
		    set_has(from->routes, &device))
			continue;
		const enum err e = set_add(from->routes, &device);

		if (e)
			return e;
		*ret_news |= is_distant(r, &device);
	}
	return ERR_OK;
}

bool relay_route(const struct relay *r, const struct device_id *to, struct device_id *ret_through)
{
	if (memcmp(to, r->c.self, sizeof(*to)) == 0 || roster_role(r->c.roster, to) == ROLE_NONE)
		return false;
	for (const struct neighbour *n = r->neighbours; n < r->neighbours + r->count; n++) {
		if (!set_has(n->routes, to) ||
		    (is_helper(r, r->c.self) && is_helper(r, &n->device)))
			continue;
		*ret_through = n->device;
		return true;
	}
	return false;
}

static bool reaches_further(const struct relay *r, const struct neighbour *n)
{
	if (is_helper(r, r->c.self) || is_helper(r, &n->device)) /* I2 */
		return false;
	for (struct device_id device = {{0}}; set_next(n->routes, &device);)
		if (is_distant(r, &device)) /* I3 */
			return true;
	return false;
}

/* List the devices that are in one set and not in the other, which may be NULL. */
static uint32_t subtract(const struct map *set, const struct map *other,
			 struct device_id ret[NODE_PEERS_MAX])
{
	uint32_t count = 0;

	for (struct device_id device = {{0}}; set_next(set, &device);)
		if (!set_has(other, &device))
			ret[count++] = device;
	return count;
}

static enum err send_routes(struct step *s, const struct neighbour *to, bool gained,
			    const struct device_id *devices, uint32_t count)
{
	static_assert(NODE_PEERS_MAX <= WIRE_NAMES_MAX, "all routes fit into one message");
	const struct wire_message m = {
		.type = WIRE_ROUTES, .names = {.count = count, .at = devices->b, .number = gained}};

	if (!to->listens || !count ||
	    (count == 1 && memcmp(devices, &to->device, sizeof(*devices)) == 0))
		return ERR_OK;
	return step_send(s, to->session, &m);
}

static enum err send_difference(struct relay *r, struct step *s, const struct map *now, bool gained)
{
	struct device_id *devices = r->listed;
	const uint32_t count = gained ? subtract(now, r->announced, devices)
				      : subtract(r->announced, now, devices);
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < r->count && !e; k++)
		e = send_routes(s, &r->neighbours[k], gained, devices, count);
	return e;
}

static enum err announce_changes(struct relay *r, struct step *s)
{
	struct map *now = map_new();
	enum err e = now ? ERR_OK : fail(ERR_NOMEM);

	for (uint32_t k = 0; k < r->count && !r->off && !e; k++)
		e = set_add(now, &r->neighbours[k].device);
	if (!e)
		e = send_difference(r, s, now, false);
	if (!e)
		e = send_difference(r, s, now, true);
	if (e) {
		map_free(now);
		return e;
	}
	map_free(r->announced);
	r->announced = now;
	r->sessions_changed = false;
	r->routes_changed = true;
	return ERR_OK;
}

/* A device that has just joined accepts routes only once it has sent its vector. */
static enum err greet(struct relay *r, struct step *s, struct neighbour *n)
{
	const struct peer *p = n->is_greeted ? NULL : spread_find(r->c.spread, n->session);
	struct device_id *devices = r->listed;

	if (!p || !p->greeted)
		return ERR_OK;
	n->is_greeted = true;
	n->listens = p->features & FEATURE_RELAY;
	r->ungreeted--;
	r->routes_changed = true;
	return send_routes(s, n, true, devices, subtract(r->announced, NULL, devices));
}

static enum err update_routes(struct relay *r, struct step *s)
{
	remove_ended(r);
	enum err e = r->sessions_changed ? announce_changes(r, s) : ERR_OK;

	for (uint32_t k = 0; k < r->count && r->ungreeted && !e; k++)
		e = greet(r, s, &r->neighbours[k]);
	for (uint32_t k = 0; k < r->count && r->routes_changed; k++) {
		const struct neighbour *n = &r->neighbours[k];

		fetch_set_relay(r->c.fetch, n->session, n->listens && reaches_further(r, n));
	}
	r->routes_changed = false;
	return e;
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

struct skipping {
	struct relay *relay;
	const struct neighbour *requester;
};

static bool was_asked(void *arg, uint64_t session) /* I3 */
{
	const struct skipping *k = arg;
	const struct neighbour *n = k->requester ? find(k->relay, session) : NULL;

	return n && (n == k->requester || set_has(k->requester->routes, &n->device));
}

static enum err start(struct relay *r, struct step *s, const struct request *request, bool urgent)
{
	struct peer *to = spread_find(r->c.spread, request->session);
	const bool helps = is_helper(r, r->c.self);
	/* An ordinary request does not say that all others were asked. */
	struct skipping skipping = {r, helps ? NULL : find(r, request->session)};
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
	return supply_add(r->c.supply, s, to, &request->name, urgent, (struct span){0, 0});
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
		(void)!supply_add(r->c.supply, s, to, name, urgent, (struct span){0, 0});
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
	enum err e = update_routes(r, s);

	for (int urgent = 1; urgent >= 0; urgent--)
		for (enum ratelimit_class class = 0; class < RATELIMIT_CLASSES && !e; class ++)
			e = pump_queue(r, s, class, urgent);
	return e;
}

uint64_t relay_deadline(const struct relay *r)
{
	uint64_t due = UINT64_MAX;

	for (enum ratelimit_class class = 0; class < RATELIMIT_CLASSES; class ++)
		if (r->queues[class][0].requests.len || r->queues[class][1].requests.len)
			due = MIN(due, start_time(r, class));
	return due;
}
