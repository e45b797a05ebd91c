// SPDX-License-Identifier: MIT
/* source.c - see source.h */
#include "replica/transfer/source.h"
#include "base/duration.h"

/* Until it is known better: 100 Mbit/s nearby, 10 Mbit/s elsewhere. */
struct source source_of(uint64_t peer, enum ratelimit_class c, bool blind, uint64_t now)
{
	return (struct source){.peer = peer,
			       .class = c,
			       .blind = blind,
			       .rtt = c == RATELIMIT_LAN ? 1000 : 50000,
			       .rate = c == RATELIMIT_LAN ? 12500000 : 1250000,
			       .asked_at = now};
}

static uint64_t behind(const struct source *s, uint64_t before, uint32_t bytes)
{
	return MAX(s->rtt, before * SECOND_USEC / s->rate) + bytes * SECOND_USEC / s->rate;
}

uint64_t source_delay(const struct source *s, uint32_t bytes, bool urgent)
{
	return behind(s, urgent ? s->urgent : s->debt + s->planned, bytes);
}

uint64_t source_busy(const struct source *s, uint32_t bytes)
{
	return behind(s, s->debt, bytes);
}

bool source_has_room(const struct source *s, bool urgent)
{
	/* A forwarded block is requested twice, and then waits in the queues of two links. */
	const uint64_t rounds = s->forwarded ? 2 : 1;
	const uint64_t window = s->rate / 1000 * rounds * (s->rtt + SOURCE_SLACK_USEC) / 500;

	if (urgent)
		return s->urgent < SOURCE_WINDOW_MAX / 2;
	return s->debt < MIN(MAX(window, (uint64_t)SOURCE_WINDOW_MIN), (uint64_t)SOURCE_WINDOW_MAX);
}

unsigned source_doubt(const struct source *s, uint64_t now)
{
	return now < s->stalls_until ? 2 : now < s->lacks_until;
}

struct source_ask source_ask(struct source *s, uint32_t bytes, bool urgent, uint64_t now)
{
	const struct source_ask a = {
		.at = now, .given = s->given, .bytes = bytes, .urgent = urgent, .alone = !s->debt};

	s->debt += bytes;
	s->urgent += urgent ? bytes : 0;
	s->asked_at = now;
	return a;
}

static uint64_t rate_since(const struct source_ask *a, uint64_t given, uint64_t now)
{
	return MAX((given - a->given) * SECOND_USEC / MAX(now - a->at, (uint64_t)100), (uint64_t)1);
}

/* A lower rate counts only if the answer had to queue: else too little was asked. */
void source_gave(struct source *s, const struct source_ask *a, uint64_t now)
{
	const uint64_t took = now - a->at;

	s->given += a->bytes;
	s->gave_at = now;
	s->stalls_until = 0;
	if (a->pushed)
		return;
	const uint64_t rate = rate_since(a, s->given, now);
	if (took < s->rtt || !s->measured)
		s->rtt = took;
	else if (a->alone)
		s->rtt += (took - s->rtt) / 16;
	if (rate > s->rate || (!s->measured && took > SOURCE_SLACK_USEC))
		s->rate = rate;
	else if (took > s->rtt + SOURCE_SLACK_USEC)
		s->rate -= (s->rate - rate) / 8;
	s->measured = true;
}

void source_late(struct source *s, const struct source_ask *a, uint64_t now)
{
	s->rate = MIN(s->rate, rate_since(a, s->given + a->bytes, now));
	s->stalls_until = now + SOURCE_STALLS_USEC;
}

void source_owes_no_more(struct source *s, const struct source_ask *a)
{
	s->debt -= a->bytes;
	s->urgent -= a->urgent ? a->bytes : 0;
}
