// SPDX-License-Identifier: MIT
/*
 * stable.c - see stable.h
 *
 * An acknowledgement counts when two things hold.  We hold all that its author held: so nothing
 * that it issued before is still to come.  And it names the roster that we hold: whoever
 * was let in since would otherwise be asked by nobody; as it is, all that anybody takes for stable
 * without knowing of a newcomer lies below what was acknowledged before the newcomer came.
 *
 * Of each member two are kept that do not count yet, the oldest and the latest: with the latest
 * alone a busy folder would never be caught up with.
 *
 * Bundles are no acknowledgements: a member may still hold back records that had seen less than a
 * bundle it has sent (outbox.h), and only it knows of them.
 *
 * What a device acknowledges must outlive a power cut, or it could write again below it: such a
 * message leaves when the journal is durable up to its step.  Rows are not in the journal: where
 * they are lost, nothing is known to be stable until it is heard again.
 *
 * Nothing is stable while bundles are missing that a former member was allowed to write.  They may
 * never come: a device can leave before it has sent them.  They are given up once all members know
 * of the departure and hold the same bundles, because a former member cannot connect.
 *
 * I1  one entry per device; entries are never moved, so that their numbers are good for `relays`
 * I2  known is what an acknowledgement that counted said last
 */
#include "replica/oplog/stable.h"
#include "base/map.h"
#include "base/room.h"
#include "codec/hlc.h"
#include "replica/db/schema.h"
#include <stdlib.h>

#define STAGGER_USEC UINT64_C(60000000) /* the interval above which members take turns */

struct said { /* by one device */
	struct device_id device;
	const struct vector *known; /* I2; owned */
	uint8_t *raw; /* the latest; owned */
	size_t len;
	uint64_t t, came_usec; /* of the latest; came: when it may be passed on at the earliest */
	uint64_t requested_usec; /* a later one was requested, and may come until then */
	struct ack_promise promise; /* of the latest; owned */
	struct hash roster; /* of the latest */
	struct ack oldest, latest; /* that do not count yet; held NULL: none */
	const struct vector *counted_held; /* of the last one that counted; owned */
	struct hash counted_roster;
};
struct relay { /* of one entry in one session; the numbers are values of t */
	uint64_t told; /* the peer has it, or was sent it */
	uint64_t announced; /* to the peer */
	uint64_t offered; /* by the peer, and not requested from it yet */
	bool differed; /* the checksums did at the start, so it is announced in any case */
	bool wanted; /* by the peer */
};
struct talk { /* what a session has been told */
	uint64_t session;
	struct relay *relays; /* for each entry; owned */
	uint32_t count;
	bool sent_sums, has_sums;
};
struct stable {
	struct stable_config c;
	struct said *said;
	uint32_t count, room;
	struct map *by_device; /* -> the number of its entry */
	struct talk talks[NODE_PEERS_MAX];
	uint32_t talks_count;
	uint64_t due, said_usec; /* said: when this device did last */
	uint64_t turn_usec; /* in a large folder: when it will next; 0: not planned */
	bool spoke; /* it did since the start */
	bool flushes_blocks; /* stable_flush_blocks() */
	bool hurried; /* stable_hurry() */
	uint64_t past_t; /* of one of its own that others have and it has not: rows were lost */
	struct hash roster; /* digest, of the tick */
	struct hash given_up_under; /* the roster whose missing bundles no member has */
	struct ack_promise promise; /* of this device, from now on; owned */
	uint64_t withdrawals;
};

struct stable *stable_new(const struct stable_config *c)
{
	struct stable *st = calloc(1, sizeof(*st));

	if (!st)
		return NULL;
	st->c = *c;
	st->due = UINT64_MAX;
	st->by_device = map_new();
	if (st->by_device)
		return st;
	free(st);
	return NULL;
}

void stable_free(struct stable *st)
{
	if (!st)
		return;
	for (uint32_t k = 0; k < st->count; k++) {
		vector_unref(st->said[k].known);
		vector_unref(st->said[k].counted_held);
		vector_unref(st->said[k].promise.through);
		ack_fini(&st->said[k].oldest);
		ack_fini(&st->said[k].latest);
		free(st->said[k].raw);
	}
	for (uint32_t k = 0; k < st->talks_count; k++)
		free(st->talks[k].relays);
	map_free(st->by_device);
	vector_unref(st->promise.through);
	free(st->said);
	free(st);
}

static bool is_self(const struct stable *st, const struct device_id *d)
{
	return memcmp(d, &st->c.device->pub, sizeof(*d)) == 0;
}

static struct said *find(const struct stable *st, const struct device_id *d)
{
	struct bytes number;

	if (!map_get(st->by_device, BYTES_OF(d->b), &number))
		return NULL;
	return &st->said[bytes_get_u32(number.at)];
}

static struct said *entry(struct stable *st, const struct device_id *d)
{
	struct said *s = find(st, d);

	if (s)
		return s;
	struct said *p = room_for_one(st->said, st->count, &st->room, sizeof(*p));
	if (!p)
		return NULL;
	st->said = p;
	uint8_t number[sizeof(st->count)];
	bytes_put_u32(number, st->count);
	if (map_put(st->by_device, BYTES_OF(d->b), BYTES_OF(number)))
		return NULL;
	s = &st->said[st->count++];
	*s = (struct said){.device = *d};
	return s;
}

static void promise_set(struct ack_promise *to, const struct ack_promise *p)
{
	const struct vector *old = to->through;

	*to = p ? *p : (struct ack_promise){.through = NULL};
	vector_ref(to->through);
	vector_unref(old);
}

static bool promise_equal(const struct ack_promise *a, const struct ack_promise *b)
{
	return memcmp(&a->terms, &b->terms, sizeof(a->terms)) == 0 &&
	       memcmp(&a->bundles, &b->bundles, sizeof(a->bundles)) == 0;
}

void stable_promise(struct stable *st, const struct step *s, const struct ack_promise *p)
{
	if (!p && !st->promise.through)
		return;
	promise_set(&st->promise, p);
	st->due = MIN(st->due, s->now);
}

uint64_t stable_withdrawals(const struct stable *st)
{
	return st->withdrawals;
}

const struct ack_promise *stable_promise_of(const struct stable *st, const struct device_id *by)
{
	const struct said *s = find(st, by);

	return s && s->promise.through ? &s->promise : NULL;
}

const struct ack_promise *stable_own_promise(const struct stable *st)
{
	return &st->promise;
}

bool stable_has_same_roster(const struct stable *st, const struct device_id *by)
{
	const struct said *s = find(st, by);
	struct hash roster;

	roster_digest(st->c.roster, &roster);
	return s && memcmp(&s->roster, &roster, sizeof(roster)) == 0;
}

/* ---- rows ---- */

static enum err store(struct stable *st, const struct said *s)
{
	struct step_key k;
	struct wr w = {0};

	step_key_init(&k, TABLE_STATE);
	step_key_u8(&k, STATE_ACK);
	step_key_raw(&k, s->device.b, sizeof(s->device.b));
	vector_encode(&w, s->known);
	wr_raw(&w, s->raw, s->len);
	enum err e = w.bad ? fail(ERR_NOMEM) : kv_put(st->c.kv, step_key_view(&k), wr_view(&w));
	wr_fini(&w);
	return e;
}

/* It becomes the one to pass on, and one that may come to count. */
static enum err keep(struct stable *st, struct said *s, struct bytes raw, struct ack *take)
{
	uint8_t *copy = malloc(raw.len);

	if (!copy) {
		ack_fini(take);
		return fail(ERR_NOMEM);
	}
	memcpy(copy, raw.at, raw.len);
	free(s->raw);
	s->raw = copy;
	s->len = raw.len;
	s->t = take->t;
	s->roster = take->roster;
	st->withdrawals += ack_withdraws(&take->promise, &s->promise);
	promise_set(&s->promise, &take->promise);
	if (is_self(st, &s->device)) {
		ack_fini(&s->latest); /* what this device says is compared with it, no more */
		s->latest = *take;
		return ERR_OK;
	}
	struct ack *to = s->oldest.held ? &s->latest : &s->oldest;
	ack_fini(to);
	*to = *take;
	return ERR_OK;
}

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct stable *st = arg;
	struct device_id d;
	struct vector *known;
	struct ack a;
	struct rd r = rd_of(value);

	enum err e = key.len == 2 + sizeof(d.b) ? vector_decode(&r, &known) : ERR_DAMAGED;
	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	memcpy(d.b, key.at + 2, sizeof(d.b));
	struct bytes raw = {r.at, rd_left(&r)};
	e = ack_decode(raw, &a);
	struct said *s = e ? NULL : entry(st, &d);
	if (!s) {
		vector_unref(known);
		return e == ERR_NOMEM || !e ? fail(ERR_NOMEM) : fail(ERR_DAMAGED);
	}
	s->known = known;
	if (is_self(st, &d))
		promise_set(&st->promise, &a.promise);
	return keep(st, s, raw, &a);
}

enum err stable_load(struct stable *st)
{
	static const uint8_t rows[] = {TABLE_STATE, STATE_ACK};

	st->due = 0;
	return kv_each(st->c.kv, BYTES_OF(rows), load, st);
}

/* ---- heard ---- */

static struct talk *talk_of(struct stable *st, uint64_t session)
{
	for (uint32_t k = 0; k < st->talks_count; k++)
		if (st->talks[k].session == session)
			return &st->talks[k];
	return NULL;
}

static void drop_talks(struct stable *st)
{
	for (uint32_t k = 0; k < st->talks_count;) {
		if (spread_find(st->c.spread, st->talks[k].session)) {
			k++;
			continue;
		}
		free(st->talks[k].relays);
		st->talks[k] = st->talks[--st->talks_count];
	}
}

/* Return the state of a session, with a relay for every entry, or NULL without memory. */
static struct talk *talk_with(struct stable *st, const struct peer *p)
{
	struct talk *t = talk_of(st, p->session);

	if (!t) {
		drop_talks(st);
		t = &st->talks[st->talks_count++]; /* as many as spread has peers */
		*t = (struct talk){.session = p->session};
	}
	if (t->count >= st->count)
		return t;
	struct relay *relays = realloc(t->relays, st->room * sizeof(*relays));
	if (!relays)
		return NULL;
	memset(relays + t->count, 0, (st->room - t->count) * sizeof(*relays));
	t->relays = relays;
	t->count = st->room;
	return t;
}

/* Note that a peer has an entry's acknowledgement with that clock. */
static enum err told(struct stable *st, const struct peer *p, const struct said *s, uint64_t at)
{
	struct talk *t = talk_with(st, p);

	if (!t)
		return fail(ERR_NOMEM);
	struct relay *r = &t->relays[s - st->said];
	r->told = MAX(r->told, at);
	return ERR_OK;
}

enum err stable_take(struct stable *st, const struct step *s, const struct peer *from,
		     struct bytes raw)
{
	struct ack a;
	enum err e = ack_decode(raw, &a);

	if (e)
		return e;
	struct said *old = find(st, &a.device);
	struct talk *t = talk_of(st, from->session);
	bool mine = is_self(st, &a.device);
	bool same = old && bytes_equal(raw, (struct bytes){old->raw, old->len});
	bool stale = same || (old && (mine ? old->t > a.t : old->t >= a.t));
	/* What differs from ours and is no later goes back: its author has lost what it said. */
	if (old && t && (same || a.t < old->t))
		e = told(st, from, old, a.t);
	if (!same)
		st->due = MIN(st->due, s->now);
	if (memcmp(&a.folder, &st->c.folder, sizeof(a.folder)) != 0)
		e = fail(ERR_MALFORMED);
	/* Of one who is no member here (yet) it is of no use: it will say more when it is. */
	if (e || stale || roster_role(st->c.roster, &a.device) == ROLE_NONE) {
		ack_fini(&a);
		return e;
	}
	if (!ack_verify(raw, &a)) {
		ack_fini(&a);
		return fail(ERR_FORGED);
	}
	if (mine) { /* what it says next must come after it */
		st->past_t = MAX(st->past_t, a.t);
		ack_fini(&a);
		return ERR_OK;
	}
	old = entry(st, &a.device);
	if (!old) {
		ack_fini(&a);
		return fail(ERR_NOMEM);
	}
	uint64_t at = a.t;
	e = keep(st, old, raw, &a);
	old->came_usec = s->now;
	old->requested_usec = 0;
	if (!e && t)
		e = told(st, from, old, at);
	return e ? e : store(st, old);
}

/* ---- indexes of acknowledgements ---- */

/* Return the entry of the member with that gossip_id(), which may be a new one, or NULL. */
static struct said *entry_by_id(struct stable *st, uint64_t id)
{
	uint8_t prefix[sizeof(id)];
	struct bytes key, number;

	bytes_put_u64(prefix, id);
	if (map_next(st->by_device, BYTES_OF(prefix), false, &key, &number) &&
	    bytes_prefix(key, BYTES_OF(prefix)))
		return &st->said[bytes_get_u32(number.at)];
	for (uint32_t k = 0; k < roster_count(st->c.roster); k++) {
		const struct roster_member *m = roster_at(st->c.roster, k);

		if (gossip_id(&m->device) == id && m->role != ROLE_NONE && !is_self(st, &m->device))
			return entry(st, &m->device);
	}
	return NULL;
}

/* Add up the starts of the signatures in each bucket. */
static void sum_up(const struct stable *st, uint64_t sums[GOSSIP_BUCKETS_MAX], size_t buckets)
{
	memset(sums, 0, buckets * sizeof(*sums));
	for (const struct said *x = st->said; x && x < st->said + st->count; x++)
		if (x->raw && roster_role(st->c.roster, &x->device) != ROLE_NONE)
			sums[gossip_id(&x->device) % buckets] +=
				bytes_get_u64(x->raw + x->len - SIG_LEN);
}

static void compare_sums(const struct stable *st, struct talk *t, struct bytes theirs)
{
	const size_t buckets = theirs.len / sizeof(uint64_t);
	uint64_t sums[GOSSIP_BUCKETS_MAX];

	assert(buckets > 0 && buckets <= GOSSIP_BUCKETS_MAX);
	sum_up(st, sums, buckets);
	for (uint32_t k = 0; k < st->count; k++) {
		const size_t bucket = gossip_id(&st->said[k].device) % buckets;
		struct relay *r = &t->relays[k];

		r->differed = sums[bucket] != bytes_get_u64(theirs.at + bucket * sizeof(uint64_t));
		if (!r->differed)
			r->told = MAX(r->told, st->said[k].t);
	}
	t->has_sums = true;
}

enum err stable_on_index(struct stable *st, const struct step *s, const struct peer *from,
			 const struct gossip *index)
{
	struct talk *t = talk_with(st, from);

	st->due = MIN(st->due, s->now);
	if (t && index->flags == GOSSIP_INDEX_SUMS && !t->has_sums)
		compare_sums(st, t, index->entries);
	for (struct rd r = rd_of(index->entries);
	     t && index->flags != GOSSIP_INDEX_SUMS && rd_left(&r);) {
		const struct said *x = entry_by_id(st, rd_u64(&r));
		const uint64_t clock = index->flags == GOSSIP_INDEX_HAVE ? rd_u64(&r) : 0;

		t = talk_with(st, from);
		if (!t || !x || is_self(st, &x->device))
			continue;
		struct relay *relay = &t->relays[x - st->said];

		relay->wanted |= index->flags == GOSSIP_INDEX_WANT;
		relay->offered = MAX(relay->offered, clock);
		relay->told = MAX(relay->told, clock);
	}
	return t ? ERR_OK : fail(ERR_NOMEM);
}

void stable_stir(struct stable *st, const struct step *s, bool now)
{
	uint64_t at = st->spoke && !now ? st->said_usec + STABLE_SAY_USEC : s->now;

	st->due = MIN(st->due, MAX(at, s->now));
}

void stable_hurry(struct stable *st, const struct step *s)
{
	st->hurried = true;
	stable_stir(st, s, true);
}

void stable_flush_blocks(struct stable *st, bool yes)
{
	st->flushes_blocks = yes;
}

/* ---- counted ---- */

static bool counts(const struct stable *st, const struct ack *a)
{
	return memcmp(&a->roster, &st->roster, sizeof(a->roster)) == 0 &&
	       vector_covers(log_held(st->c.log), a->held);
}

/* One of the two counts now, or cannot any more and a later one came: it names another roster, or
 * bundles by the numbers that they had before their log forked. */
static enum err settle(struct stable *st, struct said *s, bool *news)
{
	bool some = false;

	while (s->oldest.held) {
		bool now = counts(st, &s->oldest);
		bool other = memcmp(&s->oldest.roster, &st->roster, sizeof(st->roster)) != 0 ||
			     log_fork_since(st->c.log, s->oldest.held);
		if (!now && !(other && s->latest.held))
			break;
		if (now && !vector_equal(s->known, s->oldest.acked)) {
			vector_unref(s->known);
			s->known = vector_ref(s->oldest.acked);
			some = true;
		}
		if (now) {
			vector_unref(s->counted_held);
			s->counted_held = vector_ref(s->oldest.held);
			s->counted_roster = st->roster;
		}
		ack_fini(&s->oldest);
		s->oldest = s->latest;
		memset(&s->latest, 0, sizeof(s->latest));
	}
	*news |= some;
	return some ? store(st, s) : ERR_OK;
}

bool stable_awaits_former_members(const struct stable *st)
{
	struct vector *held = log_held_as_one(st->c.log);
	const bool covered = roster_covered(st->c.roster, held);
	struct hash roster;

	vector_unref(held);
	if (covered)
		return false;
	roster_digest(st->c.roster, &roster);
	return memcmp(&roster, &st->given_up_under, sizeof(roster)) != 0;
}

/* Return true if every other member has this device's roster and exactly its bundles. */
static bool all_hold_the_same(const struct stable *st)
{
	for (uint32_t k = 0; k < roster_count(st->c.roster); k++) {
		const struct roster_member *m = roster_at(st->c.roster, k);
		const struct said *s = find(st, &m->device);

		if (is_self(st, &m->device) || m->role == ROLE_NONE || m->sheet)
			continue;
		if (!s || memcmp(&s->counted_roster, &st->roster, sizeof(st->roster)) != 0 ||
		    !vector_equal(s->counted_held, log_held(st->c.log)))
			return false;
	}
	return true;
}

struct vector *stable_vector(const struct stable *st, const struct vector *acked)
{
	const bool all = !stable_awaits_former_members(st);
	struct vector *v = acked && all ? vector_ref(acked) : vector_new(NULL, 0);

	for (uint32_t k = 0; v && k < roster_count(st->c.roster); k++) {
		const struct roster_member *m = roster_at(st->c.roster, k);
		const struct said *s = find(st, &m->device);
		if (is_self(st, &m->device) || m->role == ROLE_NONE || m->sheet)
			continue;
		struct vector *less = vector_meet(v, s ? s->known : NULL);
		vector_unref(v);
		v = less;
	}
	return v;
}

const struct vector *stable_known(const struct stable *st, const struct device_id *by)
{
	const struct said *s = find(st, by);

	return s ? s->known : NULL;
}

bool stable_latest(const struct stable *st, const struct device_id *by, struct ack *ret)
{
	const struct said *s = find(st, by);

	return s && s->raw && !ack_decode((struct bytes){s->raw, s->len}, ret);
}

/* Bundles of a device that are applied here, and held but not acknowledged by who said that. */
static uint64_t unacked(const struct log *l, const struct device_id *d, const struct ack *a)
{
	uint64_t sum = 0;

	for (uint32_t k = 0; k < log_incs(l); k++) {
		const struct log_inc *i = log_inc_at(l, k);
		uint64_t most = MIN(vector_get(a->held, i->inc), i->applied);
		if (memcmp(&i->device, d, sizeof(*d)) == 0)
			sum += most - MIN(vector_get(a->acked, i->inc), most);
	}
	return sum;
}

uint64_t stable_aside(const struct stable *st, const struct device_id *by)
{
	const struct said *s = find(st, by);
	uint64_t count = 0;
	struct ack a;

	if (!s || !s->raw || is_self(st, by) || ack_decode((struct bytes){s->raw, s->len}, &a))
		return 0;
	if (!unacked(st->c.log, by, &a)) /* else it holds back records of its own: node_tidy.c */
		count = unacked(st->c.log, &st->c.device->pub, &a);
	ack_fini(&a);
	return count;
}

/* ---- said ---- */

/* Of how many logs less is acknowledged than held. */
static uint32_t short_logs(const struct vector *held, const struct vector *acked)
{
	uint32_t count = 0;

	for (uint32_t k = 0; held && k < held->count; k++)
		count += vector_get(acked, held->at[k].inc) < held->at[k].seq;
	return count;
}

static bool listens(const struct peer *p)
{
	return p->greeted && !p->joining && !p->we_join;
}

static bool any_listens(const struct stable *st)
{
	for (uint32_t k = 0; k < spread_count(st->c.spread); k++)
		if (listens(spread_at(st->c.spread, k)))
			return true;
	return false;
}

/* Return the time between two routine acknowledgements in a large folder, or 0 in a small one. */
static uint64_t long_interval(const struct stable *st)
{
	const struct vector *held = log_held(st->c.log);
	const uint64_t bytes =
		ACK_HEAD_BYTES + SIG_LEN + (held ? held->count : 0) * sizeof(held->at[0]);
	uint64_t members = 0;

	for (uint32_t k = 0; k < roster_count(st->c.roster); k++)
		members += roster_at(st->c.roster, k)->role != ROLE_NONE;
	const uint64_t usec = members * bytes * 1000000 / STABLE_BYTES_PER_SECOND;

	return members > STABLE_SMALL_FOLDER && usec > STABLE_SAY_USEC ? usec : 0;
}

/*
 * Return when this device may acknowledge again.  If the interval is long, each member waits for
 * its own part of the interval, so that one change does not make all of them answer at once.  A
 * device that never runs for that long acknowledges when it starts.
 */
static uint64_t earliest_turn(struct stable *st, const struct step *s, const struct said *mine,
			      bool urgent)
{
	if (urgent || !mine)
		return st->spoke ? st->said_usec + STABLE_PROMISE_USEC : 0;
	if (st->turn_usec)
		return st->turn_usec;
	const uint64_t interval = long_interval(st);
	const int64_t age_ms = s->wall_ms - hlc_ms(mine->t);

	if (!interval)
		return st->spoke ? st->said_usec + STABLE_SAY_USEC : 0;
	if (!st->spoke && (age_ms < 0 || (uint64_t)age_ms > interval / 1000))
		return 0;
	st->turn_usec =
		s->now + (interval > STAGGER_USEC ? gossip_id(&mine->device) % interval : 0);
	if (st->spoke)
		st->turn_usec = MAX(st->turn_usec, st->said_usec + interval);
	return st->turn_usec;
}

static enum err say(struct stable *st, const struct step *s, const struct vector *acked)
{
	struct said *mine = find(st, &st->c.device->pub);
	struct ack a = {.folder = st->c.folder, .device = st->c.device->pub, .roster = st->roster};
	const struct vector *held = log_held(st->c.log);
	struct wr w = {0};

	const bool same = mine ? promise_equal(&mine->promise, &st->promise) : !st->promise.through;

	if (mine && same && mine->t > st->past_t && vector_equal(mine->latest.acked, acked) &&
	    short_logs(mine->latest.held, acked) == short_logs(held, acked) &&
	    memcmp(&mine->latest.roster, &st->roster, sizeof(st->roster)) == 0)
		return ERR_OK;
	const uint64_t soonest = earliest_turn(st, s, mine, !same || st->hurried);
	if (s->now < soonest) {
		st->due = MIN(st->due, soonest);
		return ERR_OK;
	}
	if (!mine)
		mine = entry(st, &st->c.device->pub);
	/* By the wall clock it differs from all said before, also where rows were lost. */
	uint64_t wall = hlc_from_ms(MAX(s->wall_ms, 0));
	a.t = MAX(MAX(wall, st->past_t + 1), mine ? mine->t + 1 : 1);
	a.held = held ? vector_ref(held) : vector_new(NULL, 0);
	a.acked = acked ? vector_ref(acked) : vector_new(NULL, 0);
	promise_set(&a.promise, &st->promise);
	if (!mine || !a.held || !a.acked) {
		ack_fini(&a);
		return fail(ERR_NOMEM);
	}
	ack_encode(&w, &a, st->c.device);
	enum err e = w.bad ? fail(ERR_NOMEM) : keep(st, mine, wr_view(&w), &a);
	if (w.bad)
		ack_fini(&a);
	wr_fini(&w);
	st->spoke = true;
	st->hurried = false;
	st->turn_usec = 0;
	st->said_usec = s->now;
	return e ? e : store(st, mine);
}

static enum err send(const struct stable *st, struct step *s, uint64_t session,
		     const struct said *what, bool own)
{
	struct action *a = step_act(s, ACT_SEND);
	struct wire_message m = {.type = WIRE_ACK, .ack = {what->raw, what->len}};
	struct wr w = {0};

	if (!a)
		return fail(ERR_NOMEM);
	wire_encode(&w, &m);
	a->send.peer = session;
	a->send.durable = own;
	a->send.promise = own && (what->promise.through || st->flushes_blocks);
	a->send.message = wr_take(&w, &a->send.len);
	return a->send.message ? ERR_OK : fail(ERR_NOMEM);
}

/* Return true if the time has come.  Otherwise, ask for a tick at that time. */
static bool has_come(struct stable *st, const struct step *s, uint64_t usec)
{
	if (usec > s->now)
		st->due = MIN(st->due, usec);
	return usec <= s->now;
}

static bool is_by(const struct said *x, const struct peer *p)
{
	return memcmp(&x->device, &p->device, sizeof(p->device)) == 0;
}

/* Send the acknowledgements that a peer wants, or gets without a request. */
static enum err tell(struct stable *st, struct step *s, const struct peer *p, struct talk *t)
{
	uint32_t sent = 0;

	for (uint32_t k = 0; k < st->count; k++) {
		const struct said *x = &st->said[k];
		struct relay *r = &t->relays[k];

		r->wanted &= r->told < x->t;
		if (!x->raw || r->told >= x->t)
			continue;
		const bool own = is_self(st, &x->device), now = own || r->wanted || !x->came_usec;
		if ((spread_gossips(p) && !own && !r->wanted && !is_by(x, p)) ||
		    roster_role(st->c.roster, &x->device) == ROLE_NONE ||
		    !has_come(st, s, now ? 0 : x->came_usec + STABLE_RELAY_USEC) ||
		    !has_come(st, s, s->now + (sent == STABLE_SENDS_MAX)))
			continue;
		sent++;
		r->told = x->t;
		r->wanted = false;
		const enum err e = send(st, s, t->session, x, own);
		if (e)
			return e;
	}
	return ERR_OK;
}

/* Send the entries in w, if there are any, and free them. */
static enum err send_index(struct step *s, const struct talk *t, enum gossip_index kind,
			   struct wr *w)
{
	const struct wire_message m = {.type = WIRE_ACK_INDEX,
				       .gossip = {.flags = (uint8_t)kind, .entries = wr_view(w)}};
	enum err e = w->bad ? fail(ERR_NOMEM) : ERR_OK;

	if (!e && w->len)
		e = step_send(s, t->session, &m);
	wr_fini(w);
	return e;
}

/* With about the square root of the entries as buckets, sums and announcements cost the least. */
static enum err send_sums(const struct stable *st, struct step *s, struct talk *t)
{
	uint64_t sums[GOSSIP_BUCKETS_MAX];
	struct wr w = {0};
	size_t buckets = 1;

	while (buckets < GOSSIP_BUCKETS_MAX && buckets * buckets < 2 * (size_t)st->count)
		buckets++;
	sum_up(st, sums, buckets);
	for (size_t k = 0; k < buckets; k++)
		wr_u64(&w, sums[k]);
	t->sent_sums = true;
	return send_index(s, t, GOSSIP_INDEX_SUMS, &w);
}

/* A peer with another roster might not know the author, and would ignore the announcement. */
static enum err announce(struct stable *st, struct step *s, const struct peer *p, struct talk *t)
{
	struct wr w = {0};
	uint32_t count = 0;

	if (!t->has_sums || memcmp(&p->received.roster, &st->roster, sizeof(st->roster)) != 0)
		return ERR_OK;
	for (uint32_t k = 0; k < st->count; k++) {
		const struct said *x = &st->said[k];
		struct relay *r = &t->relays[k];

		if (MAX(r->told, r->announced) >= x->t || is_by(x, p) || is_self(st, &x->device) ||
		    (!r->differed && contacts_has(&p->contacts, gossip_id(&x->device))) ||
		    roster_role(st->c.roster, &x->device) == ROLE_NONE ||
		    !has_come(st, s, x->came_usec + STABLE_ANNOUNCE_USEC) ||
		    !has_come(st, s, s->now + (count == GOSSIP_ACKS_MAX)))
			continue;
		count++;
		r->announced = x->t;
		r->differed = false;
		wr_u64(&w, gossip_id(&x->device));
		wr_u64(&w, x->t);
	}
	return send_index(s, t, GOSSIP_INDEX_HAVE, &w);
}

/* Each announcement leads to at most one request, so a silent peer delays an entry only once. */
static enum err request(struct stable *st, struct step *s, struct talk *t)
{
	struct wr w = {0};
	uint32_t count = 0;

	for (uint32_t k = 0; k < st->count; k++) {
		struct said *x = &st->said[k];

		if (t->relays[k].offered <= x->t || !has_come(st, s, x->requested_usec) ||
		    !has_come(st, s, s->now + (count == GOSSIP_ACKS_MAX)))
			continue;
		count++;
		t->relays[k].offered = 0;
		x->requested_usec = s->now + STABLE_REQUEST_USEC;
		wr_u64(&w, gossip_id(&x->device));
	}
	return send_index(s, t, GOSSIP_INDEX_WANT, &w);
}

static enum err tell_all(struct stable *st, struct step *s)
{
	enum err e = ERR_OK;

	drop_talks(st);
	for (uint32_t k = 0; k < spread_count(st->c.spread) && !e; k++) {
		const struct peer *p = spread_at(st->c.spread, k);
		if (!listens(p))
			continue;
		struct talk *t = talk_with(st, p);
		e = t ? tell(st, s, p, t) : fail(ERR_NOMEM);
		if (e || !spread_gossips(p))
			continue;
		e = t->sent_sums ? ERR_OK : send_sums(st, s, t);
		if (!e)
			e = announce(st, s, p, t);
		if (!e)
			e = request(st, s, t);
	}
	return e;
}

enum err stable_tick(struct stable *st, struct step *s, const struct vector *acked, bool *news)
{
	enum err e = ERR_OK;

	*news = false;
	if (s->now < st->due)
		return ERR_OK;
	st->due = UINT64_MAX;
	roster_digest(st->c.roster, &st->roster);
	for (uint32_t k = 0; k < st->count && !e; k++)
		if (!is_self(st, &st->said[k].device))
			e = settle(st, &st->said[k], news);
	if (stable_awaits_former_members(st) && all_hold_the_same(st)) {
		st->given_up_under = st->roster;
		*news = true;
	}
	if (!e && any_listens(st))
		e = say(st, s, acked);
	return e ? e : tell_all(st, s);
}

uint64_t stable_deadline(const struct stable *st)
{
	return st->due;
}
