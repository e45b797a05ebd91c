// SPDX-License-Identifier: MIT
/*
 * neighbours.c - choose the members that a device dials in a large folder
 *
 * The choice depends only on the member ids, on which members have sessions, and on the time.
 */
#include "replica/parts/keeping/neighbours.h"
#include "base/bisect.h"
#include "base/hash.h"
#include <stdlib.h>

#define RETRY_MIN_USEC UINT64_C(60000000)
#define RETRY_USEC_PER_MEMBER UINT64_C(1000000) /* long enough to try all others first */

void neighbours_fini(struct neighbours *set)
{
	free(set->ring);
	free((void *)set->ranked);
	*set = (struct neighbours){.ring = NULL};
}

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static uint64_t distance(const struct neighbours *set, const struct device_id *device)
{
	return bytes_get_be64(device->b) - set->origin;
}

/* While the ring is sorted, rank holds the distance from this device. */
static int ring_order(const void *left, const void *right)
{
	const struct neighbour *a = left, *b = right;

	return a->rank != b->rank ? compare(a->rank, b->rank)
				  : memcmp(&a->device, &b->device, sizeof(a->device));
}

static int rank_order(const void *left, const void *right)
{
	const struct neighbour *const *a = left, *const *b = right;

	return ring_order(*a, *b);
}

static bool precedes(const struct neighbours *set, const struct device_id *a,
		     const struct device_id *b)
{
	const int order = compare(distance(set, a), distance(set, b));

	return (order ? order : memcmp(a, b, sizeof(*a))) < 0;
}

struct neighbour *neighbours_find(const struct neighbours *set, const struct device_id *device)
{
	const uint32_t at = BISECT(k, set->count, precedes(set, &set->ring[k].device, device));

	return at < set->count && device_equal(&set->ring[at].device, device) ? &set->ring[at]
									      : NULL;
}

enum err neighbours_set_members(struct neighbours *set, const struct device_id *self,
				struct neighbour *take, uint32_t count)
{
	struct neighbours new = {take, (struct neighbour **)calloc(count + 1, sizeof(void *)),
				 count, bytes_get_be64(self->b)};

	if (!new.ranked) {
		free(take);
		return fail(ERR_NOMEM);
	}
	for (uint32_t k = 0; k < count; k++)
		take[k].rank = distance(&new, &take[k].device);
	qsort(take, count, sizeof(*take), ring_order);
	for (uint32_t k = 0; k < count; k++) {
		const struct neighbour *old = neighbours_find(set, &take[k].device);
		const struct device_id pair[] = {*self, take[k].device};
		const bool is_helper = take[k].is_helper;
		struct hash hash;

		if (old)
			take[k] = *old;
		take[k].is_helper = is_helper;
		hash_blake((struct bytes){(const uint8_t *)pair, sizeof(pair)}, &hash);
		take[k].rank = bytes_get_u64(hash.b);
		new.ranked[k] = &take[k];
	}
	qsort((void *)new.ranked, count, sizeof(void *), rank_order);
	neighbours_fini(set);
	*set = new;
	return ERR_OK;
}

void neighbours_set_connected(struct neighbour *member, bool connected, uint64_t now)
{
	if (member->connected == connected)
		return;
	member->connected = connected;
	member->attempt_usec = !connected && member->chosen ? now + NEIGHBOURS_DIAL_USEC : 0;
	member->close_usec = 0;
	member->traffic = 0;
}

/* ---- requests ---- */

static bool is_attempting(const struct neighbour *m, uint64_t now)
{
	return m->attempt_usec > now;
}

static uint32_t count_requests(const struct neighbours *set, uint64_t now)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < set->count; k++)
		count += set->ring[k].requested_usec > now;
	return count;
}

/* A member that is already being dialled gets no new attempt: it would have answered. */
static void request(struct neighbour *m, uint64_t now)
{
	if (!m->connected && !m->chosen && m->requested_usec <= now)
		m->attempt_usec = now + NEIGHBOURS_DIAL_USEC;
	m->requested_usec = now + NEIGHBOURS_REQUEST_USEC;
}

bool neighbours_request(struct neighbours *set, struct neighbour *member, uint64_t now)
{
	if (member->requested_usec > now || count_requests(set, now) < NEIGHBOURS_REQUESTS_MAX)
		request(member, now);
	return is_attempting(member, now);
}

bool neighbours_search(struct neighbours *set, uint64_t now)
{
	uint32_t requests = count_requests(set, now);
	bool pending = false;

	for (uint32_t k = 0; k < set->count; k++) {
		struct neighbour *m = set->ranked[k];

		if (!m->connected && m->requested_usec <= now && requests++ < NEIGHBOURS_SEARCH_MAX)
			request(m, now);
		pending |= m->requested_usec > now && is_attempting(m, now);
	}
	return pending;
}

/* ---- the choice ---- */

struct walk { /* along one order of the members */
	uint64_t now, retry_usec;
	uint32_t quota;
	uint32_t connected, attempting, unreachable;
	uint64_t due;
};

/* Attempts count against the quota of new attempts, but they never displace a session. */
static void visit(struct walk *w, struct neighbour *m)
{
	const bool has_room = w->connected + w->attempting < w->quota;

	if (m->connected) {
		m->picked |= has_room || m->chosen;
		w->connected += has_room || m->chosen;
		return;
	}
	if (!has_room && !m->chosen)
		return;
	const bool is_stale = !m->chosen && m->attempt_usec + w->retry_usec <= w->now;

	if (has_room && (!m->attempt_usec || is_stale))
		m->attempt_usec = w->now + NEIGHBOURS_DIAL_USEC;
	if (is_attempting(m, w->now)) {
		w->attempting++;
		m->picked = true;
	} else if (w->unreachable++ < NEIGHBOURS_UNREACHABLE) {
		m->picked = true;
	} else if (m->attempt_usec + w->retry_usec > w->now) {
		w->due = MIN(w->due, m->attempt_usec + w->retry_usec);
	}
}

static uint64_t pick_reachable(struct neighbours *set, bool by_rank, uint64_t now)
{
	struct walk w = {.now = now,
			 .retry_usec = MAX(RETRY_MIN_USEC, set->count * RETRY_USEC_PER_MEMBER),
			 .quota = by_rank ? NEIGHBOURS_RANDOM : NEIGHBOURS_RING,
			 .due = UINT64_MAX};

	for (uint32_t k = 0; k < set->count && w.connected < w.quota; k++)
		visit(&w, by_rank ? set->ranked[k] : &set->ring[k]);
	return w.due;
}

/* Apply the pick, and return when this member's state changes next. */
static uint64_t conclude(struct neighbour *m, uint64_t now)
{
	uint64_t due = UINT64_MAX;

	if (m->picked)
		m->close_usec = 0;
	else if (m->chosen && m->connected)
		m->close_usec = now + NEIGHBOURS_LINGER_USEC;
	else if (is_attempting(m, now))
		m->attempt_usec = 0;
	m->chosen = m->picked;
	if (is_attempting(m, now))
		due = m->attempt_usec;
	if (m->requested_usec > now)
		due = MIN(due, m->requested_usec);
	return m->close_usec ? MIN(due, m->close_usec) : due;
}

uint64_t neighbours_choose(struct neighbours *set, uint64_t now)
{
	uint64_t due = UINT64_MAX;
	uint32_t helpers = 0, relays = 0;

	for (uint32_t k = 0; k < set->count; k++) {
		struct neighbour *m = set->ranked[k];

		m->was_relay |= m->is_relay;
		m->picked = (m->is_helper && helpers++ < NEIGHBOURS_HELPERS) ||
			    (m->was_relay && relays++ < NEIGHBOURS_RELAYS) || m->is_relay ||
			    m->requested_usec > now || neighbours_is_mesh(set);
	}
	if (!neighbours_is_mesh(set)) {
		due = pick_reachable(set, false, now);
		const uint64_t by_rank = pick_reachable(set, true, now);

		due = MIN(due, by_rank);
	}
	for (uint32_t k = 0; k < set->count; k++) {
		const uint64_t next = conclude(&set->ring[k], now);

		due = MIN(due, next);
	}
	return neighbours_is_mesh(set) ? UINT64_MAX : due;
}
