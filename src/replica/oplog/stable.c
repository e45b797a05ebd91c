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
 * I1  one entry per device; entries are never reordered, so that their numbers are good for
 * `waiting` I2  known is what an acknowledgement that counted said last
 */
#include "replica/oplog/stable.h"
#include "base/duration.h"
#include "base/map.h"
#include "base/room.h"
#include "codec/hlc.h"
#include "replica/db/schema.h"
#include "replica/oplog/log_ended.h"
#include "replica/oplog/promise_gate.h"
#include <stdlib.h>

#define STAGGER_USEC UINT64_C(60000000) /* the interval above which members take turns */
#define FIRST_PAUSE_USEC (STABLE_PROMISE_USEC / 32) /* after the first promise of a series */
#define RESTED_USEC (2 * STABLE_PROMISE_USEC) /* without a promise, which ends a series */

struct said { /* by one device */
	struct device_id device;
	const struct vector *known; /* I2; owned */
	uint64_t t; /* of the latest */
	struct ack_promise promise; /* of the latest; owned */
	struct hash roster; /* of the latest */
	struct ack oldest, latest; /* that do not count yet; held NULL: none */
	const struct vector *counted_held; /* of the last one that counted; owned */
	struct hash counted_roster;
};
struct stable {
	struct stable_config c;
	struct said *said;
	uint32_t count, room;
	struct map *by_device; /* -> the number of its entry */
	uint32_t *waiting; /* the numbers of the entries that have an `oldest` */
	uint32_t waiting_count, waiting_room;
	struct ack_gossip *gossip;
	uint64_t due, said_usec; /* said: when this device did last */
	uint64_t turn_usec; /* in a large folder: when it will next; 0: not planned */
	uint64_t routine_usec; /* its last planned turn; 0: none since the start */
	uint64_t pause_usec; /* from said_usec to the next promise; see promise_pause() */
	uint64_t check_mark; /* latest_check() at said_usec */
	uint32_t acked_records; /* of the roster; its last acknowledgement covers at least these */
	bool spoke; /* it did since the start */
	bool flushes_blocks; /* stable_flush_blocks() */
	bool hurried; /* stable_hurry() */
	uint64_t past_t; /* of one of its own that others have and it has not: rows were lost */
	struct hash roster; /* digest, of the tick */
	struct hash given_up_under; /* the roster whose missing bundles no member has */
	struct ack_promise promise; /* of this device, from now on; owned */
	struct promise_gate gate;
	uint64_t withdrawals;
};

struct stable *stable_new(const struct stable_config *c)
{
	struct stable *st = calloc(1, sizeof(*st));

	if (!st)
		return NULL;
	st->c = *c;
	st->gate.bucket.is_used = c->has_bucket;
	st->due = UINT64_MAX;
	st->by_device = map_new();
	st->gossip = ack_gossip_new(&(struct ack_gossip_config){c->log, c->roster, c->spread,
								&st->c.folder, &c->device->pub});
	if (st->by_device && st->gossip)
		return st;
	stable_free(st);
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
	}
	ack_gossip_free(st->gossip);
	free(st->waiting);
	map_free(st->by_device);
	vector_unref(st->promise.through);
	promise_gate_clear(&st->gate);
	free(st->said);
	free(st);
}

static bool is_self(const struct stable *st, const struct device_id *d)
{
	return device_equal(d, &st->c.device->pub);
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

static void publish(struct stable *st, const struct step *s, const struct ack_promise *p)
{
	if (!p && !st->promise.through)
		return;
	promise_set(&st->promise, p);
	st->due = MIN(st->due, s->now);
}

void stable_promise(struct stable *st, const struct step *s, const struct ack_promise *p)
{
	if (!p)
		promise_gate_clear(&st->gate);
	if (!p || !promise_gate_hold(&st->gate, p))
		publish(st, s, p);
}

void stable_set_bucket(struct stable *st, const struct step *s, const struct bucket_policy *bucket)
{
	struct ack_promise passed;

	st->gate.bucket = *bucket;
	if (bucket->is_lost && st->promise.through) {
		if (!st->gate.waiting.through)
			(void)promise_gate_hold(&st->gate, &st->promise);
		publish(st, s, NULL);
	}
	while (promise_gate_pass(&st->gate, &passed)) {
		publish(st, s, &passed);
		vector_unref(passed.through);
	}
}

uint64_t stable_bucket_ticket(const struct stable *st)
{
	return st->gate.ticket;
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

const struct ack_promise *stable_newest_promise(const struct stable *st)
{
	if (st->gate.newest.through)
		return &st->gate.newest;
	return st->gate.waiting.through ? &st->gate.waiting : &st->promise;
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
	wr_bytes(&w, ack_gossip_latest(st->gossip, &s->device));
	enum err e = w.bad ? fail(ERR_NOMEM) : kv_put(st->c.kv, step_key_view(&k), wr_view(&w));
	wr_fini(&w);
	return e;
}

/* It becomes the one to pass on, and one that may come to count. */
static enum err keep(struct stable *st, struct said *s, struct bytes raw, struct ack *take,
		     uint64_t came_usec)
{
	uint32_t *waiting =
		room_for_one(st->waiting, st->waiting_count, &st->waiting_room, sizeof(*waiting));

	if (waiting)
		st->waiting = waiting;
	if (!waiting || ack_gossip_put(st->gossip, take, raw, came_usec)) {
		ack_fini(take);
		return fail(ERR_NOMEM);
	}
	s->t = take->t;
	s->roster = take->roster;
	st->withdrawals += ack_withdraws(&take->promise, &s->promise);
	promise_set(&s->promise, &take->promise);
	if (is_self(st, &s->device)) {
		ack_fini(&s->latest); /* what this device says is compared with it, no more */
		s->latest = *take;
		return ERR_OK;
	}
	if (!s->oldest.held)
		st->waiting[st->waiting_count++] = (uint32_t)(s - st->said);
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
	return keep(st, s, raw, &a, 0);
}

enum err stable_load(struct stable *st)
{
	static const uint8_t rows[] = {TABLE_STATE, STATE_ACK};

	st->due = 0;
	return kv_each(st->c.kv, BYTES_OF(rows), load, st);
}

/* ---- heard ---- */

static enum err take_whole(struct stable *st, const struct step *s, const struct peer *from,
			   struct bytes raw)
{
	struct ack a;
	enum err e = ack_decode(raw, &a);

	if (e)
		return e;
	struct said *old = find(st, &a.device);
	bool mine = is_self(st, &a.device);
	bool same = old && bytes_equal(raw, ack_gossip_latest(st->gossip, &a.device));
	bool stale = same || (old && (mine ? old->t > a.t : old->t >= a.t));
	/* What differs from ours and is no later goes back: its author has lost what it said. */
	if (old && (same || a.t < old->t))
		e = ack_gossip_peer_has(st->gossip, from, &a.device, a.t);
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
	e = keep(st, old, raw, &a, s->now);
	if (!e)
		e = ack_gossip_peer_has(st->gossip, from, &old->device, at);
	return e ? e : store(st, old);
}

/*
 * Expand a short form with the sender's vector or, if that has moved on or lags, with this
 * device's.  The signature shows whether a vector was the right one.
 */
static enum err take_short(struct stable *st, const struct step *s, const struct peer *from,
			   const struct ack_short *a)
{
	const struct said *old = find(st, &a->device);
	struct hash roster;
	struct wr w = {0};
	enum err e = ERR_FORGED;

	if (is_self(st, &a->device) || roster_role(st->c.roster, &a->device) == ROLE_NONE)
		return ERR_OK;
	if (old && old->t >= a->t) {
		const struct bytes raw = ack_gossip_latest(st->gossip, &a->device);

		if (old->t > a->t || memcmp(raw.at + raw.len - SIG_LEN, a->sig, SIG_LEN) == 0)
			return ack_gossip_peer_has(st->gossip, from, &a->device, a->t);
		return ERR_OK;
	}
	roster_digest(st->c.roster, &roster);
	const struct ack_context contexts[] = {
		{&st->c.folder, &from->received.roster, from->received.vector},
		{&st->c.folder, &roster, log_held(st->c.log)}};

	for (size_t k = 0; k < ARRAY_LEN(contexts) && e == ERR_FORGED; k++) {
		wr_reset(&w);
		ack_expand(&w, a, &contexts[k]);
		e = w.bad ? fail(ERR_NOMEM) : take_whole(st, s, from, wr_view(&w));
	}
	wr_fini(&w);
	return e == ERR_FORGED ? ack_gossip_request_whole(st->gossip, from, a) : e;
}

enum err stable_take(struct stable *st, const struct step *s, const struct peer *from,
		     struct bytes raw)
{
	struct ack_short a;

	if (!ack_decode_short(raw, &a))
		return take_whole(st, s, from, raw);
	st->due = MIN(st->due, s->now);
	return take_short(st, s, from, &a);
}

enum err stable_on_index(struct stable *st, const struct step *s, const struct peer *from,
			 const struct gossip *index)
{
	st->due = MIN(st->due, s->now);
	return ack_gossip_on_index(st->gossip, from, index);
}

void stable_contacts_lost(struct stable *st, const struct step *s, const struct peer *from)
{
	st->due = MIN(st->due, s->now);
	ack_gossip_contacts_lost(st->gossip, from);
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

/* One of the two counts now, or cannot any more and a later one came: it names another roster,
 * bundles by the numbers that they had before their log forked, or bundles that its author has
 * since dropped by loading a checkpoint. */
static enum err settle(struct stable *st, struct said *s, bool *news)
{
	bool some = false;

	while (s->oldest.held) {
		bool now = counts(st, &s->oldest);
		bool other = memcmp(&s->oldest.roster, &st->roster, sizeof(st->roster)) != 0 ||
			     log_fork_since(st->c.log, s->oldest.held) ||
			     !vector_covers(s->latest.held, s->oldest.held);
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

static enum err settle_waiting(struct stable *st, bool *news)
{
	enum err e = ERR_OK;
	uint32_t kept = 0;

	for (uint32_t k = 0; k < st->waiting_count; k++) {
		struct said *s = &st->said[st->waiting[k]];

		if (!e)
			e = settle(st, s, news);
		if (s->oldest.held)
			st->waiting[kept++] = st->waiting[k];
	}
	st->waiting_count = kept;
	return e;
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

bool stable_all_hold_the_same(const struct stable *st)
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

	for (uint32_t k = 0; v && v->count && k < roster_count(st->c.roster); k++) {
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

	return s ? log_ended_bind(st->c.log, s->known) : NULL;
}

int64_t stable_signed_ms(const struct stable *st, const struct device_id *by)
{
	const struct said *s = find(st, by);

	return s ? hlc_ms(s->t) : 0;
}

bool stable_latest(const struct stable *st, const struct device_id *by, struct ack *ret)
{
	const struct bytes raw = ack_gossip_latest(st->gossip, by);

	if (!raw.len || ack_decode(raw, ret))
		return false;
	log_ended_bind(st->c.log, ret->held);
	log_ended_bind(st->c.log, ret->acked);
	return true;
}

/* Bundles of a device that are applied here, and held but not acknowledged by who said that. */
static uint64_t unacked(const struct log *l, const struct device_id *d, const struct ack *a)
{
	uint64_t sum = 0;

	for (uint32_t k = 0; k < log_incs(l); k++) {
		const struct log_inc *i = log_inc_at(l, k);
		uint64_t most = MIN(vector_get(a->held, i->inc), i->applied);
		if (device_equal(&i->device, d))
			sum += most - MIN(vector_get(a->acked, i->inc), most);
	}
	return sum;
}

/* Return true if a vector has a bundle of a device. */
static bool has_bundle_of(const struct log *l, const struct vector *v, const struct device_id *d)
{
	for (uint32_t k = 0; k < log_incs(l); k++) {
		const struct log_inc *i = log_inc_at(l, k);

		if (device_equal(&i->device, d) && vector_get(v, i->inc))
			return true;
	}
	return false;
}

/* Return true if unpublished records, and not a quarantine, explain what a member leaves out. */
static bool holds_back_records(const struct stable *st, const struct ack *a)
{
	const struct log *l = st->c.log;
	const uint64_t own = log_current(l), promised = vector_get(a->promise.through, own);

	if (has_bundle_of(l, a->held, &a->device)) /* it shows that in its own log: node_tidy.c */
		return unacked(l, &a->device, a) > 0;
	if (has_bundle_of(l, log_held(l), &a->device)) /* it has published them since */
		return true;
	/* A keeper promises only bundles that it has applied. */
	return !(promised & ACK_EXCLUDES) && promised > vector_get(a->acked, own);
}

uint64_t stable_aside(const struct stable *st, const struct device_id *by)
{
	uint64_t count = 0;
	struct ack a;

	if (is_self(st, by) || !stable_latest(st, by, &a))
		return 0;
	if (!holds_back_records(st, &a))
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

/* Return a number that rises whenever a connected member asks for a check of a keeper's store. */
static uint64_t latest_check(const struct stable *st)
{
	uint64_t latest = 0;

	for (uint32_t k = 0; k < spread_count(st->c.spread); k++)
		latest = MAX(latest, spread_at(st->c.spread, k)->store.waits_usec);
	return latest;
}

/*
 * Return the time from the last acknowledgement to one with a new promise.  Each costs a flush, so
 * the pause doubles during a series of changes.  It starts short, because one save can have several
 * bundles, and "peerfs wait --copies" needs the promise of the last.
 */
static uint64_t promise_pause(const struct stable *st)
{
	if (long_interval(st)) /* Every member of a large folder gets each promise. */
		return STABLE_PROMISE_USEC;
	if (latest_check(st) > st->check_mark) /* A wait has ended, and another may follow. */
		return FIRST_PAUSE_USEC;
	return st->pause_usec;
}

static void note_said(struct stable *st, const struct step *s)
{
	const bool has_rested = !st->spoke || s->now >= st->said_usec + RESTED_USEC;

	st->pause_usec =
		has_rested ? FIRST_PAUSE_USEC : MIN(2 * promise_pause(st), STABLE_PROMISE_USEC);
	st->check_mark = latest_check(st);
	st->spoke = true;
	st->said_usec = s->now;
}

/*
 * Return when this device may acknowledge again.  If the interval is long, each member waits for
 * its own part of the interval, so that one change does not make all of them answer at once.  A
 * device that never runs for that long acknowledges when it starts.
 */
static uint64_t earliest_turn(struct stable *st, const struct step *s, const struct said *mine,
			      bool urgent)
{
	if (st->spoke && mine && !promise_equal(&mine->promise, &st->promise))
		return st->said_usec + promise_pause(st);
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
		st->turn_usec = MAX(st->turn_usec, st->said_usec + STABLE_SAY_USEC);
	if (st->routine_usec)
		st->turn_usec = MAX(st->turn_usec, st->routine_usec + interval);
	return st->turn_usec;
}

/* Return true if the vectors alone are a reason to follow the last acknowledgement by another. */
static bool has_new_vectors(const struct stable *st, const struct ack *last,
			    const struct vector *acked)
{
	const struct log *l = st->c.log;
	const uint32_t short_now = short_logs(log_held(l), acked);

	if (!vector_equal(last->acked, acked) &&
	    (st->hurried || !vector_covers(acked, last->acked)))
		return true;
	/* Before its first bundle, a log cannot show that records are held back.  The others would
	 * take the acknowledgement for a quarantine, so it waits for that bundle. */
	if (short_now && !vector_get(log_held(l), log_current(l)) &&
	    vector_covers(log_applied(l), log_held(l)) && !short_logs(last->held, last->acked))
		return false;
	return !vector_equal(last->acked, acked) || short_logs(last->held, acked) != short_now;
}

/* Return true if this device's last acknowledgement names an earlier roster.  It then counts on no
 * member, so "peerfs gc" after a retirement waits for the next one. */
static bool is_outdated(const struct stable *st, const struct said *mine)
{
	return mine && memcmp(&mine->latest.roster, &st->roster, sizeof(st->roster)) != 0;
}

static void note_roster_acked(struct stable *st)
{
	while (roster_next_revocation(st->c.roster, &st->acked_records))
		continue;
}

/* Return true if the members wait to learn that this device has heard of a revocation.  They warn
 * until then (node_unaware.h), and this device may be switched off at any moment. */
static bool owes_revocation(const struct stable *st)
{
	const bool is_helper = roster_role(st->c.roster, &st->c.device->pub) == ROLE_HELPER;
	uint32_t at = st->acked_records;

	if (!roster_next_revocation(st->c.roster, &at))
		return false;
	/* In a large folder, only the devices that the warning is about answer at once. */
	return is_helper || st->promise.through || !long_interval(st);
}

static enum err say(struct stable *st, const struct step *s, const struct vector *acked)
{
	struct said *mine = find(st, &st->c.device->pub);
	struct ack a = {.folder = st->c.folder, .device = st->c.device->pub, .roster = st->roster};
	const struct vector *held = log_held(st->c.log);
	struct wr w = {0};

	const bool same = mine ? promise_equal(&mine->promise, &st->promise) : !st->promise.through;

	if (!is_outdated(st, mine))
		note_roster_acked(st);
	/* A fork or a load can take away bundles that the last acknowledgement names.  It would
	 * then never count.  One that is held back is renewed daily while bundles arrive, so that
	 * nobody takes this device for absent. */
	if (mine && same && mine->t > st->past_t && !has_new_vectors(st, &mine->latest, acked) &&
	    vector_covers(held, mine->latest.held) &&
	    (s->wall_ms - hlc_ms(mine->t) < DAY_MS || vector_covers(mine->latest.held, held)) &&
	    !is_outdated(st, mine))
		return ERR_OK;
	/* In a large folder, all members would answer each new record at once. */
	const bool renews = is_outdated(st, mine) && !long_interval(st);
	const uint64_t soonest = earliest_turn(st, s, mine, !same || st->hurried || renews);
	if (s->now < soonest && !owes_revocation(st)) {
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
	enum err e = w.bad ? fail(ERR_NOMEM) : keep(st, mine, wr_view(&w), &a, 0);
	if (w.bad)
		ack_fini(&a);
	wr_fini(&w);
	note_roster_acked(st);
	note_said(st, s);
	st->hurried = false;
	if (st->turn_usec && st->turn_usec <= s->now)
		st->routine_usec = s->now;
	st->turn_usec = 0;
	return e ? e : store(st, mine);
}

enum err stable_tick(struct stable *st, struct step *s, const struct vector *acked, bool *news)
{
	*news = false;
	if (s->now < st->due)
		return ERR_OK;
	st->due = UINT64_MAX;
	roster_digest(st->c.roster, &st->roster);
	enum err e = settle_waiting(st, news);

	if (stable_awaits_former_members(st) && stable_all_hold_the_same(st)) {
		st->given_up_under = st->roster;
		*news = true;
	}
	if (!e && any_listens(st))
		e = say(st, s, acked);
	const bool flush_blocks = st->flushes_blocks || stable_promise_of(st, &st->c.device->pub);

	return e ? e : ack_gossip_pump(st->gossip, s, flush_blocks, &st->due);
}

uint64_t stable_deadline(const struct stable *st)
{
	return st->due;
}
