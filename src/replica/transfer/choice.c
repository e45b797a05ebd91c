// SPDX-License-Identifier: MIT
/*
 * choice.c - choose the peer from which a block is requested
 *
 * The fastest source is not always the best, because other devices use the same lines.  A nearby
 * copy spares this site's line.  A helper that is fetching the block spares the author's uplink.
 * Both give way if they prove much slower than the alternative.  choice_make() has the rules.
 *
 * I1  There is a choice as long as some peer has not refused the block.
 */
#include "replica/transfer/choice.h"

#define UNMEASURED_USEC 30000 /* the handicap of an untried source while a program waits */
#define SLOW_PERCENT 66 /* of the alternative's rate, below which a source is not preferred */
#define NEAR_PAUSE_USEC UINT64_C(500000) /* between two blocks from a busy nearby peer */
#define DISTANT_PAUSE_USEC UINT64_C(3000000) /* the same on a line that many devices use */

enum prospect { /* of getting the block from a peer, best first */
		PROSPECT_OFFERED,
		PROSPECT_UNKNOWN,
		PROSPECT_LACKED, /* it recently lacked another block */
		PROSPECT_STALLED, /* it was recently late with another block */
		PROSPECT_LATE, /* with this block */
		PROSPECT_NONE,
};

typedef bool filter(const struct choice_request *r, const struct source *s);

static enum prospect prospect_of(const struct choice_request *r, const struct source *s)
{
	if (!s->peer || source_set_has(r->refused, s))
		return PROSPECT_NONE;
	if (source_set_has(r->late, s))
		return PROSPECT_LATE;
	if (r->now < s->stalls_until || s->is_silent)
		return PROSPECT_STALLED;
	if (source_set_has(r->offers, s))
		return PROSPECT_OFFERED;
	return r->now < s->lacks_until ? PROSPECT_LACKED : PROSPECT_UNKNOWN;
}

/* Return the time until the download limit allows a request. */
static uint64_t limit_delay(const struct choice_request *r, const struct source *s)
{
	const uint64_t ready = r->pace[s->class].ready_usec;

	return ready - MIN(ready, r->now);
}

/* Return true if a source's figures are old, and this block may be used to measure it again. */
static bool needs_probe(const struct choice_request *r, const struct source *s)
{
	if (r->urgent || s->debt || limit_delay(r, s))
		return false;
	return r->now >= s->asked_at + SOURCE_STALLS_USEC;
}

/* Among the accepted sources with the best prospect, find the one that should deliver first. */
static struct choice best_of(const struct choice_request *r, filter *accepts,
			     enum choice_reason reason)
{
	struct choice best = {.reason = CHOICE_NONE};
	enum prospect best_prospect = PROSPECT_NONE;
	struct source *probed = NULL;

	for (uint32_t k = 0; k < r->sources->places; k++) {
		struct source *s = &r->sources->at[k];

		if (accepts && !accepts(r, s))
			continue;
		const enum prospect prospect = prospect_of(r, s);

		if (prospect == PROSPECT_NONE || prospect > best_prospect)
			continue;
		uint64_t delay = source_delay(s, r->bytes, r->urgent) + limit_delay(r, s);

		if (r->urgent && !s->measured)
			delay += UNMEASURED_USEC;
		if (prospect == PROSPECT_UNKNOWN && needs_probe(r, s))
			probed = s;
		if (prospect == best_prospect && delay >= best.delay)
			continue;
		best = (struct choice){reason, s, delay};
		best_prospect = prospect;
	}
	if (probed && best_prospect == PROSPECT_UNKNOWN)
		best.source = probed;
	return best;
}

static bool has_nearby_copy(const struct choice_request *r, const struct source *s)
{
	if (r->urgent && limit_delay(r, s) > NEAR_PAUSE_USEC)
		return false; /* the limit for the local network would hold up a program */
	return source_set_has(&r->inquiry->stored, s) && prospect_of(r, s) < PROSPECT_LATE;
}

static bool is_fetching_helper(const struct choice_request *r, const struct source *s)
{
	return r->now < s->backlog_until && prospect_of(r, s) <= PROSPECT_UNKNOWN;
}

static bool is_ready_distant(const struct choice_request *r, const struct source *s)
{
	return !s->is_near && prospect_of(r, s) < PROSPECT_STALLED && !limit_delay(r, s);
}

/* Return true if an inquiry, which asks all nearby peers at once, replaces a request to one. */
static bool inquiry_replaces(const struct choice_request *r, const struct source *s)
{
	if (!inquiry_includes(s) || source_set_has(r->offers, s) || has_nearby_copy(r, s))
		return false;
	if (r->inquiry->has_begun)
		return source_set_has(&r->inquiry->asked, s);
	/* The first guess is often right.  A waiting program gets no second one. */
	return r->urgent && !(source_set_is_empty(r->refused) && source_set_is_empty(r->late));
}

/* Return true if a source that delivers at this rate has proved much slower than another. */
static bool is_much_slower(const struct choice_request *r, const struct source *s, uint64_t rate,
			   const struct source *other)
{
	if (needs_probe(r, s))
		return false;
	if (s->given < SOURCE_WINDOW_MIN && prospect_of(r, s) != PROSPECT_STALLED)
		return false; /* a few small blocks say little about its rate */
	return rate * 100 < other->rate * SLOW_PERCENT;
}

/* Estimate the rate at which a helper supplies this device and its partners together. */
static uint64_t site_rate(const struct choice_request *r, const struct source *helper)
{
	return source_average_rate(helper) * (1 + source_partners(r->sources, r->now));
}

struct choice choice_make(const struct choice_request *r)
{
	struct choice fastest = best_of(r, NULL, CHOICE_FASTEST);

	if (!fastest.source || !r->inquiry)
		return fastest;

	/* The caller begins an inquiry when the chosen source is distant. */
	if (inquiry_replaces(r, fastest.source)) {
		const struct choice distant = best_of(r, is_ready_distant, CHOICE_FASTEST);

		if (distant.source)
			fastest = distant;
	}

	/* 1. A nearby peer that has the block. */
	const struct choice nearby = best_of(r, has_nearby_copy, CHOICE_NEARBY);

	if (nearby.source && !is_much_slower(r, nearby.source, nearby.source->rate, fastest.source))
		return nearby;

	/* 2. A nearby peer that may have it.  A wrong guess costs only a short round trip. */
	if (fastest.source->is_near && !is_fetching_helper(r, fastest.source))
		return fastest;

	/* 3. A helper with a backlog, which gets the block from its author in any case. */
	const struct choice helper = best_of(r, is_fetching_helper, CHOICE_HELPER);

	if (helper.source &&
	    !is_much_slower(r, helper.source, site_rate(r, helper.source), fastest.source))
		return helper;

	/* 4. The distant peer that should deliver first. */
	return fastest;
}

uint64_t choice_stays_until(const struct source_table *sources, const struct source *asked,
			    enum choice_reason reason, uint64_t asked_at, uint64_t now)
{
	const uint64_t heard_at = MAX(asked->gave_at, asked_at);

	if (reason == CHOICE_NEARBY)
		return heard_at + NEAR_PAUSE_USEC;
	/* The helper waits for the author's uplink, as a second request would. */
	if (reason == CHOICE_HELPER)
		return heard_at + DISTANT_PAUSE_USEC;
	/* The block is queued behind those of the partners, on the same line. */
	if (!asked->is_near && source_partners(sources, now) > 0)
		return heard_at + DISTANT_PAUSE_USEC;
	return 0;
}
