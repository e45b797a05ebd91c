// SPDX-License-Identifier: MIT
/*
 * node_share.c - estimate the evictable contents, for the default limit of the cache
 *
 * Blocks that are downloaded for reading are added, and evicted ones are subtracted.  Other events
 * only make some bytes doubtful.  The collector is asked to count when those could matter, so a
 * folder on a disk with plenty of room costs no walk.
 */
#include "replica/parts/keeping/node_share.h"
#include "replica/parts/core/core.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/keeping_impl.h"

bool node_share_can_evict(const struct node *n)
{
	struct holding_rule rule;

	if (!keepers_others(n->keepers) || mirror_is_helper(&n->mirror))
		return false;
	return !keepers_rule(n->keepers, &n->config.device.pub, &rule) || rule.of;
}

uint64_t node_share_evictable(const struct node *n)
{
	return cache_share_counted(&n->cache->share.estimate);
}

uint64_t node_share_reclaimable(const struct node *n, uint64_t stored)
{
	return cache_share_reclaimable(&n->cache->share.estimate, stored);
}

void node_share_set_safe(struct node *n, bool is_safe)
{
	struct cache_share *estimate = &n->cache->share.estimate;

	estimate->moved += is_safe ? cache_share_counted(estimate) : estimate->second_copies;
	estimate->second_copies = is_safe ? estimate->evictable : 0;
}

static bool holds_files(const struct node *n)
{
	return n->keep->pins || n->keep->keeps;
}

static void note_download(struct node *n, const struct event *ev)
{
	struct node_share *s = &n->cache->share;
	const enum fetch_use use = fetch_use_of(n->fetch, &ev->piece.name);

	s->estimate.moved += ev->piece.stored;
	if (use == FETCH_TO_KEEP || use == FETCH_TO_KEEP_SMALL || use == FETCH_TO_HOLD) {
		s->estimate.held += ev->piece.stored;
		s->since_round.held += ev->piece.stored;
	}
	if (use > FETCH_TO_READ) /* A fetched file is exempt. */
		return;
	s->estimate.evictable += ev->piece.stored;
	s->since_round.evictable += ev->piece.stored;
	s->has_read = true;
}

static void note_written(struct node_share *s, const struct event *ev)
{
	for (uint32_t k = 0; k < ev->sealed.pieces_count; k++) {
		const uint32_t bytes = ev->sealed.pieces[k].entry.stored;

		s->estimate.moved += bytes;
		s->estimate.unconfirmed += bytes;
		s->since_round.unconfirmed += bytes;
	}
}

static void doubt(struct node_share *s, uint64_t bytes)
{
	s->estimate.doubtful = MAX(s->estimate.doubtful, bytes);
	s->since_round.doubtful = MAX(s->since_round.doubtful, bytes);
}

void node_share_doubt_all(struct node *n)
{
	doubt(&n->cache->share, UINT64_MAX);
}

void node_share_begin_step(struct node *n, const struct event *ev)
{
	struct node_share *s = &n->cache->share;

	if (ev->kind == EV_PIECE)
		note_download(n, ev);
	if (ev->kind == EV_SEALED)
		note_written(s, ev);
	if (ev->kind == EV_ACK)
		doubt(s, s->estimate.unconfirmed);
	if (ev->kind == EV_ACK && keepers_in_state(n->keepers, KEEPERS_REACHABLE) >= 2)
		node_share_set_safe(n, false); /* They may be third copies now. */
	if (ev->kind == EV_START)
		doubt(s, UINT64_MAX);
	if (ev->kind == EV_POLICY)
		s->estimate.moved = 0;
	if (ev->kind == EV_PIN || ev->kind == EV_KEEP) {
		if (ev->hold.yes) /* It may be about any of the cached files. */
			s->estimate.evictable = 0;
		else
			s->estimate.held = 0;
		doubt(s, UINT64_MAX);
	}
	if (ev->kind == EV_RELEASE) {
		if (s->may_have_missed_open)
			doubt(s, UINT64_MAX);
		s->may_have_missed_open = s->has_read = false;
	}
}

static uint64_t held_bytes(const struct node *n, const uint64_t bytes[COLLECT_CLASSES])
{
	uint64_t sum = bytes[COLLECT_UNREAD] + (holds_files(n) ? bytes[COLLECT_KEPT] : 0);

	for (enum collect_class class = COLLECT_PREDECESSOR; class < COLLECT_CACHE; class++)
		sum += bytes[class];
	return sum;
}

/* Replace the estimate with the result of a round, and what has happened since the round began. */
static void take_count(struct node *n, const uint64_t bytes[COLLECT_CLASSES])
{
	struct node_share *s = &n->cache->share;
	const struct cache_share old = s->estimate;
	struct cache_share *count = &s->estimate;

	*count = s->since_round;
	count->evictable += bytes[COLLECT_CACHE] + bytes[COLLECT_SUPERSEDED];
	count->second_copies = old.second_copies;
	count->held += held_bytes(n, bytes);
	count->unconfirmed += bytes[COLLECT_UNCOPIED];
	/* The collector does not tell open files from pinned and kept ones. */
	if (holds_files(n))
		s->may_have_missed_open = s->has_read;
	else
		count->evictable += bytes[COLLECT_KEPT];
	count->moved = old.moved + MAX(old.evictable, count->evictable) -
		       MIN(old.evictable, count->evictable);
}

/* Follow the rounds of the collector and of eviction, which run only in ticks. */
static void note_rounds(struct node *n)
{
	struct node_share *s = &n->cache->share;
	const uint64_t evicted = evict_freed(n->evict) - s->evicted;
	struct collect_report report;

	s->evicted += evicted;
	s->estimate.moved += evicted;
	s->estimate.evictable -= MIN(s->estimate.evictable, evicted);
	node_collect_report(n, &report);
	if (report.rounds == s->rounds)
		return;
	s->rounds = report.rounds;
	take_count(n, report.last.bytes);
	s->since_round = (struct cache_share){0};
}

void node_share_end_step(struct node *n, const struct event *ev)
{
	const struct cache_policy *policy = &n->cache->limits.policy;
	struct node_share *s = &n->cache->share;

	if (ev->kind == EV_TICK)
		note_rounds(n);
	s->estimate.second_copies = MIN(s->estimate.second_copies, s->estimate.evictable);
	if (node_collect_is_running(n))
		return;
	s->since_round = (struct cache_share){0};
	/* Without the default limit, only statvfs() reads the estimate, and allows more error. */
	if (!policy->disk.folders && s->estimate.doubtful != UINT64_MAX)
		return;
	if (cache_share_needs_count(&s->estimate, policy) && node_share_can_evict(n))
		node_collect_count_soon(n);
}
