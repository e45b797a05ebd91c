// SPDX-License-Identifier: MIT
/*
 * ack_gossip.c - the latest acknowledgement of each member, and its exchange with the peers
 *
 * There is an entry for each member, and each session has a state for each entry.  A step visits
 * only the pending states, so its cost does not grow with the number of members.
 *
 * I1  Entries are never removed or reordered, so an entry's number is also that of its states.
 * I2  A state is pending unless is_finished() was true for it and nothing has changed since.
 */
#include "replica/oplog/ack_gossip.h"
#include "base/map.h"
#include "base/room.h"
#include <stdlib.h>

struct latest {
	struct device_id device;
	uint8_t *raw; /* owned; NULL if no acknowledgement is known yet */
	size_t len;
	uint64_t clock;
	uint64_t came_usec;
	uint64_t requested_usec; /* a later one was requested, and may come until then */
	uint64_t requested_from; /* the session of that request, unless it was a repetition */
};

struct state { /* of one entry in one session; the numbers are clocks */
	uint64_t told; /* the peer has it, or was sent it */
	uint64_t announced; /* to the peer */
	uint64_t offered; /* by the peer, and not requested from it yet */
	enum { FORM_ANY, FORM_SENT_SHORT, FORM_WHOLE } form;
	bool differed; /* the checksums did at the start, so it is announced in any case */
	bool wanted; /* by the peer */
	bool is_pending;
};

struct exchange { /* with one peer */
	uint64_t session;
	struct state *states; /* owned */
	uint32_t *pending; /* the numbers of the pending states; owned */
	uint32_t count, pending_count, room;
	bool sent_sums, has_sums;
};

struct ack_gossip {
	struct ack_gossip_config c;
	struct latest *entries;
	uint32_t count, room;
	struct map *by_device; /* -> the number of its entry */
	uint32_t listed_records; /* the roster's size when all its members had an entry */
	struct exchange exchanges[NODE_PEERS_MAX];
	uint32_t exchanges_count;
	struct hash roster; /* its digest at the last pump */
};

struct ack_gossip *ack_gossip_new(const struct ack_gossip_config *c)
{
	struct ack_gossip *g = calloc(1, sizeof(*g));

	if (!g)
		return NULL;
	g->c = *c;
	g->by_device = map_new();
	if (g->by_device)
		return g;
	free(g);
	return NULL;
}

static void exchange_fini(struct exchange *x)
{
	free(x->states);
	free(x->pending);
}

void ack_gossip_free(struct ack_gossip *g)
{
	if (!g)
		return;
	for (uint32_t k = 0; k < g->count; k++)
		free(g->entries[k].raw);
	for (uint32_t k = 0; k < g->exchanges_count; k++)
		exchange_fini(&g->exchanges[k]);
	map_free(g->by_device);
	free(g->entries);
	free(g);
}

/* ---- entries ---- */

static bool is_by(const struct latest *entry, const struct device_id *device)
{
	return device_equal(&entry->device, device);
}

static bool is_of_member(const struct ack_gossip *g, const struct latest *entry)
{
	return roster_role(g->c.roster, &entry->device) != ROLE_NONE;
}

static struct latest *find(const struct ack_gossip *g, const struct device_id *device)
{
	struct bytes number;

	if (!map_get(g->by_device, BYTES_OF(device->b), &number))
		return NULL;
	return &g->entries[bytes_get_u32(number.at)];
}

/* Returns NULL if there is no memory. */
static struct latest *find_or_add(struct ack_gossip *g, const struct device_id *device)
{
	struct latest *entries = find(g, device);
	uint8_t number[sizeof(g->count)];

	if (entries)
		return entries;
	entries = room_for_one(g->entries, g->count, &g->room, sizeof(*entries));
	if (!entries)
		return NULL;
	g->entries = entries;
	bytes_put_u32(number, g->count);
	if (map_put(g->by_device, BYTES_OF(device->b), BYTES_OF(number)))
		return NULL;
	entries[g->count] = (struct latest){.device = *device};
	return &entries[g->count++];
}

/* Give every member an entry, so that find_by_id() knows it. */
static enum err list_members(struct ack_gossip *g)
{
	if (g->listed_records == roster_records(g->c.roster))
		return ERR_OK;
	for (uint32_t k = 0; k < roster_count(g->c.roster); k++) {
		const struct roster_member *m = roster_at(g->c.roster, k);

		if (m->role != ROLE_NONE && !find_or_add(g, &m->device))
			return fail(ERR_NOMEM);
	}
	g->listed_records = roster_records(g->c.roster);
	return ERR_OK;
}

/* Return the entry of the device with that gossip_id(), or NULL. */
static const struct latest *find_by_id(const struct ack_gossip *g, uint64_t id)
{
	uint8_t prefix[sizeof(id)];
	struct bytes key, number;

	bytes_put_u64(prefix, id);
	if (!map_next(g->by_device, BYTES_OF(prefix), false, &key, &number) ||
	    !bytes_prefix(key, BYTES_OF(prefix)))
		return NULL;
	return &g->entries[bytes_get_u32(number.at)];
}

struct bytes ack_gossip_latest(const struct ack_gossip *g, const struct device_id *by)
{
	const struct latest *entry = find(g, by);

	return entry ? (struct bytes){entry->raw, entry->len} : (struct bytes){NULL, 0};
}

/* ---- sessions ---- */

static struct state *make_pending(struct exchange *x, uint32_t number)
{
	assert(number < x->count);
	struct state *state = &x->states[number];

	if (!state->is_pending)
		x->pending[x->pending_count++] = number;
	state->is_pending = true;
	return state;
}

static void make_all_pending(struct exchange *x)
{
	for (uint32_t k = 0; k < x->count; k++)
		make_pending(x, k);
}

static struct exchange *find_exchange(struct ack_gossip *g, uint64_t session)
{
	for (uint32_t k = 0; k < g->exchanges_count; k++)
		if (g->exchanges[k].session == session)
			return &g->exchanges[k];
	return NULL;
}

static void remove_ended(struct ack_gossip *g)
{
	for (uint32_t k = g->exchanges_count; k-- > 0;) {
		if (spread_find(g->c.spread, g->exchanges[k].session))
			continue;
		exchange_fini(&g->exchanges[k]);
		g->exchanges[k] = g->exchanges[--g->exchanges_count];
	}
}

static bool grow_exchange(struct exchange *x, uint32_t room)
{
	struct state *states = realloc(x->states, room * sizeof(*states));

	if (!states)
		return false;
	memset(states + x->room, 0, (room - x->room) * sizeof(*states));
	x->states = states;
	uint32_t *pending = realloc(x->pending, room * sizeof(*pending));

	if (!pending)
		return false;
	x->pending = pending;
	x->room = room;
	return true;
}

/* Return the exchange with a peer, with a state for every entry, or NULL if there is no memory. */
static struct exchange *exchange_with(struct ack_gossip *g, const struct peer *p)
{
	struct exchange *x = find_exchange(g, p->session);

	if (!x) {
		remove_ended(g);
		x = &g->exchanges[g->exchanges_count++]; /* as many as spread has peers */
		*x = (struct exchange){.session = p->session};
	}
	if (x->room < g->count && !grow_exchange(x, g->room))
		return NULL;
	while (x->count < g->count)
		make_pending(x, x->count++);
	return x;
}

/* ---- news ---- */

enum err ack_gossip_put(struct ack_gossip *g, const struct ack *a, struct bytes raw,
			uint64_t came_usec)
{
	struct latest *entry = find_or_add(g, &a->device);
	uint8_t *copy = entry ? malloc(raw.len) : NULL;

	if (!copy)
		return fail(ERR_NOMEM);
	const uint32_t number = (uint32_t)(entry - g->entries);

	memcpy(copy, raw.at, raw.len);
	free(entry->raw);
	*entry = (struct latest){a->device, copy, raw.len, a->t, .came_usec = came_usec};
	for (uint32_t k = 0; k < g->exchanges_count; k++)
		if (number < g->exchanges[k].count)
			make_pending(&g->exchanges[k], number);
	return ERR_OK;
}

enum err ack_gossip_peer_has(struct ack_gossip *g, const struct peer *p, const struct device_id *by,
			     uint64_t clock)
{
	const struct latest *entry = find(g, by);

	if (!entry || !find_exchange(g, p->session))
		return ERR_OK;
	struct exchange *x = exchange_with(g, p);

	if (!x)
		return fail(ERR_NOMEM);
	struct state *state = &x->states[entry - g->entries];

	state->told = MAX(state->told, clock);
	return ERR_OK;
}

static void note_offer(struct state *state, uint64_t clock)
{
	state->offered = MAX(state->offered, clock);
	state->told = MAX(state->told, clock);
}

enum err ack_gossip_request_whole(struct ack_gossip *g, const struct peer *from,
				  const struct ack_short *a)
{
	struct latest *entry = find_or_add(g, &a->device);
	struct exchange *x = entry ? exchange_with(g, from) : NULL;

	if (!x)
		return fail(ERR_NOMEM);
	struct state *state = make_pending(x, (uint32_t)(entry - g->entries));

	if (entry->requested_from == from->session) /* that request has been answered */
		entry->requested_usec = 0;
	note_offer(state, a->t);
	return ERR_OK;
}

static void note_request(struct state *state, const struct latest *entry)
{
	state->wanted = true;
	if (state->form != FORM_SENT_SHORT)
		return;
	state->form = FORM_WHOLE;
	state->told = MIN(state->told, entry->clock - 1);
}

/* Add up the starts of the signatures in each bucket. */
static void sum_up(const struct ack_gossip *g, uint64_t sums[GOSSIP_BUCKETS_MAX], size_t buckets)
{
	memset(sums, 0, buckets * sizeof(*sums));
	for (uint32_t k = 0; k < g->count; k++) {
		const struct latest *entry = &g->entries[k];

		if (entry->raw && is_of_member(g, entry))
			sums[gossip_id(&entry->device) % buckets] +=
				bytes_get_u64(entry->raw + entry->len - SIG_LEN);
	}
}

static void compare_sums(const struct ack_gossip *g, struct exchange *x, struct bytes theirs)
{
	const size_t buckets = theirs.len / sizeof(uint64_t);
	uint64_t sums[GOSSIP_BUCKETS_MAX];

	assert(buckets > 0 && buckets <= GOSSIP_BUCKETS_MAX);
	sum_up(g, sums, buckets);
	for (uint32_t k = 0; k < g->count; k++) {
		const struct latest *entry = &g->entries[k];
		const size_t bucket = gossip_id(&entry->device) % buckets;
		struct state *state = make_pending(x, k);

		state->differed = entry->raw &&
				  sums[bucket] != bytes_get_u64(theirs.at + bucket * sizeof(*sums));
		if (!state->differed)
			state->told = MAX(state->told, entry->clock);
	}
	x->has_sums = true;
}

enum err ack_gossip_on_index(struct ack_gossip *g, const struct peer *from,
			     const struct gossip *index)
{
	struct exchange *x = list_members(g) ? NULL : exchange_with(g, from);

	if (!x)
		return fail(ERR_NOMEM);
	if (index->flags == GOSSIP_INDEX_SUMS) {
		if (!x->has_sums)
			compare_sums(g, x, index->entries);
		return ERR_OK;
	}
	for (struct rd r = rd_of(index->entries); rd_left(&r);) {
		const struct latest *entry = find_by_id(g, rd_u64(&r));
		const uint64_t clock = index->flags == GOSSIP_INDEX_HAVE ? rd_u64(&r) : 0;

		if (!entry)
			continue;
		struct state *state = make_pending(x, (uint32_t)(entry - g->entries));

		if (index->flags == GOSSIP_INDEX_WANT)
			note_request(state, entry);
		else if (!is_by(entry, g->c.self))
			note_offer(state, clock);
	}
	return ERR_OK;
}

void ack_gossip_contacts_lost(struct ack_gossip *g, const struct peer *p)
{
	struct exchange *x = find_exchange(g, p->session);

	if (x)
		make_all_pending(x);
}

/* ---- sending ---- */

struct pump { /* one call of ack_gossip_pump(), at one peer */
	struct ack_gossip *gossip;
	struct step *step;
	bool flush_blocks;
	uint64_t due;
	struct peer *peer;
	struct exchange *exchange;
	uint32_t sent;
	struct wr have, want; /* the entries of two ACK_INDEX messages */
};

/* Return true if the time has come.  Otherwise, ask for another call at that time. */
static bool has_come(struct pump *p, uint64_t usec)
{
	if (usec > p->step->now)
		p->due = MIN(p->due, usec);
	return usec <= p->step->now;
}

/* Return true if a count is below its limit.  Otherwise, ask for another call at once. */
static bool is_below(struct pump *p, size_t count, size_t limit)
{
	return has_come(p, p->step->now + (count >= limit));
}

/* A member that has lost its own acknowledgement gets it back, so that its next one is later. */
static bool goes_unannounced(const struct pump *p, const struct latest *entry,
			     const struct state *state)
{
	return state->wanted || is_by(entry, p->gossip->c.self) || is_by(entry, &p->peer->device);
}

static bool is_to_send(const struct pump *p, const struct latest *entry, const struct state *state)
{
	return state->told < entry->clock && goes_unannounced(p, entry, state) &&
	       is_of_member(p->gossip, entry);
}

static bool is_to_announce(const struct pump *p, const struct latest *entry,
			   const struct state *state)
{
	return MAX(state->told, state->announced) < entry->clock &&
	       !goes_unannounced(p, entry, state) &&
	       (state->differed || !contacts_has(&p->peer->contacts, gossip_id(&entry->device)));
}

static bool is_finished(const struct pump *p, const struct latest *entry, const struct state *state)
{
	return state->offered <= entry->clock && !is_to_send(p, entry, state) &&
	       !is_to_announce(p, entry, state);
}

/* Write the short form if the peer can expand it with this device's current vector. */
static bool abridge(const struct pump *p, const struct latest *entry, struct wr *w)
{
	const struct ack_gossip *g = p->gossip;

	if (is_by(entry, &p->peer->device))
		return false;
	struct vector *held = log_told(g->c.log);
	const struct ack_context context = {g->c.folder, &g->roster, held};
	const bool is_short = ack_abridge(w, (struct bytes){entry->raw, entry->len}, &context);

	vector_unref(held);
	return is_short;
}

static enum err send_ack(struct pump *p, const struct latest *entry, struct state *state)
{
	uint8_t room[ACK_SHORT_BYTES];
	struct wr w = {.at = room, .room = sizeof(room)};
	const bool is_short = state->form != FORM_WHOLE && abridge(p, entry, &w);
	const struct wire_message m = {.type = WIRE_ACK,
				       .ack = is_short ? wr_view(&w)
						       : (struct bytes){entry->raw, entry->len}};
	enum err e = is_short ? spread_greet(p->gossip->c.spread, p->step, p->peer) : ERR_OK;

	if (!e)
		e = step_send(p->step, p->peer->session, &m);
	if (e)
		return e;
	struct action *sent = &p->step->acts->at[p->step->acts->count - 1];

	sent->send.durable = is_by(entry, p->gossip->c.self);
	sent->send.promise = sent->send.durable && p->flush_blocks;
	state->told = entry->clock;
	state->wanted = false;
	state->form = is_short ? FORM_SENT_SHORT : FORM_ANY;
	p->sent++;
	return ERR_OK;
}

static enum err send_if_due(struct pump *p, const struct latest *entry, struct state *state)
{
	state->wanted &= state->told < entry->clock;
	const bool at_once = state->wanted || !entry->came_usec;

	if (!is_to_send(p, entry, state) ||
	    !has_come(p, at_once ? 0 : entry->came_usec + ACK_GOSSIP_RELAY_USEC) ||
	    !is_below(p, p->sent, ACK_GOSSIP_SENDS_MAX))
		return ERR_OK;
	return send_ack(p, entry, state);
}

/* A peer with another roster might not know the author, and would ignore the announcement. */
static void announce_if_due(struct pump *p, const struct latest *entry, struct state *state)
{
	if (!p->exchange->has_sums ||
	    memcmp(&p->peer->received.roster, &p->gossip->roster, sizeof(struct hash)) != 0 ||
	    !is_to_announce(p, entry, state) ||
	    !has_come(p, entry->came_usec + ACK_GOSSIP_ANNOUNCE_USEC) ||
	    !is_below(p, p->have.len / (2 * sizeof(uint64_t)), GOSSIP_ACKS_MAX))
		return;
	state->announced = entry->clock;
	state->differed = false;
	if (!is_of_member(p->gossip, entry))
		return;
	wr_u64(&p->have, gossip_id(&entry->device));
	wr_u64(&p->have, entry->clock);
}

/* Each announcement leads to at most one request, so a silent peer delays an entry only once. */
static void request_if_due(struct pump *p, struct latest *entry, struct state *state)
{
	if (state->offered <= entry->clock || !has_come(p, entry->requested_usec) ||
	    !is_below(p, p->want.len / sizeof(uint64_t), GOSSIP_ACKS_MAX))
		return;
	state->offered = 0;
	entry->requested_from = entry->requested_from == p->peer->session ? 0 : p->peer->session;
	entry->requested_usec = p->step->now + ACK_GOSSIP_REQUEST_USEC;
	wr_u64(&p->want, gossip_id(&entry->device));
}

static enum err send_index(const struct pump *p, enum gossip_index kind, const struct wr *entries)
{
	const struct wire_message m = {
		.type = WIRE_ACK_INDEX,
		.gossip = {.flags = (uint8_t)kind, .entries = wr_view(entries)}};

	if (entries->bad)
		return fail(ERR_NOMEM);
	return entries->len ? step_send(p->step, p->peer->session, &m) : ERR_OK;
}

/* With about the square root of the entries as buckets, sums and announcements cost the least. */
static enum err send_sums(const struct pump *p)
{
	uint64_t sums[GOSSIP_BUCKETS_MAX];
	uint8_t room[sizeof(sums)];
	struct wr w = {.at = room, .room = sizeof(room)};
	size_t buckets = 1;

	while (buckets < GOSSIP_BUCKETS_MAX && buckets * buckets < 2 * (size_t)p->gossip->count)
		buckets++;
	sum_up(p->gossip, sums, buckets);
	for (size_t k = 0; k < buckets; k++)
		wr_u64(&w, sums[k]);
	p->exchange->sent_sums = true;
	return send_index(p, GOSSIP_INDEX_SUMS, &w);
}

static enum err visit_pending(struct pump *p)
{
	struct exchange *x = p->exchange;
	enum err e = ERR_OK;
	uint32_t kept = 0;

	for (uint32_t k = 0; k < x->pending_count; k++) {
		struct latest *entry = &p->gossip->entries[x->pending[k]];
		struct state *state = &x->states[x->pending[k]];

		if (!e)
			e = send_if_due(p, entry, state);
		announce_if_due(p, entry, state);
		request_if_due(p, entry, state);
		state->is_pending = !is_finished(p, entry, state);
		if (state->is_pending)
			x->pending[kept++] = x->pending[k];
	}
	x->pending_count = kept;
	return e;
}

static enum err serve_peer(struct pump *p)
{
	p->exchange = exchange_with(p->gossip, p->peer);
	if (!p->exchange)
		return fail(ERR_NOMEM);
	enum err e = visit_pending(p);

	if (!e && !p->exchange->sent_sums)
		e = send_sums(p);
	if (!e)
		e = send_index(p, GOSSIP_INDEX_HAVE, &p->have);
	if (!e)
		e = send_index(p, GOSSIP_INDEX_WANT, &p->want);
	wr_fini(&p->have);
	wr_fini(&p->want);
	return e;
}

/* A device whose acknowledgement was ignored may have become a member again. */
static void follow_roster(struct ack_gossip *g)
{
	const struct hash old = g->roster;

	roster_digest(g->c.roster, &g->roster);
	if (memcmp(&old, &g->roster, sizeof(old)) == 0)
		return;
	for (uint32_t k = 0; k < g->exchanges_count; k++)
		make_all_pending(&g->exchanges[k]);
}

enum err ack_gossip_pump(struct ack_gossip *g, struct step *s, bool flush_blocks, uint64_t *due)
{
	enum err e = ERR_OK;

	remove_ended(g);
	follow_roster(g);
	for (uint32_t k = 0; k < spread_count(g->c.spread) && !e; k++) {
		struct pump p = {g, s, flush_blocks, *due, .peer = spread_at(g->c.spread, k)};

		if (p.peer->greeted && !p.peer->joining && !p.peer->we_join)
			e = serve_peer(&p);
		*due = p.due;
	}
	return e;
}
