// SPDX-License-Identifier: MIT
/* source.c - see source.h */
#include "replica/transfer/source.h"
#include "base/duration.h"

#define QUICK_ANSWERS 3
#define AVERAGE_USEC (2 * SECOND_USEC)
#define SHARED_WINDOW_MIN (64u << 10)
#define SHARED_RTT_USEC UINT64_C(50000) /* the allowance for queues on a shared line */

void source_set_put(struct source_set *set, const struct source *s, bool is_member)
{
	const uint64_t bit = UINT64_C(1) << s->place % 64;

	if (is_member)
		set->bits[s->place / 64] |= bit;
	else
		set->bits[s->place / 64] &= ~bit;
}

bool source_set_is_empty(const struct source_set *set)
{
	static const struct source_set none;

	return memcmp(set, &none, sizeof(none)) == 0;
}

uint32_t source_partners(const struct source_table *table, uint64_t now)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < table->places; k++)
		count += table->at[k].peer && now < table->at[k].partner_until;
	return count;
}

struct source source_of(uint64_t peer, enum ratelimit_class c, bool blind, uint64_t now)
{
	struct source s = {.peer = peer, .class = c, .blind = blind, .asked_at = now};

	source_locate(&s, c == RATELIMIT_LAN, 0);
	return s;
}

/* Neither fact is enough by itself.  A VPN gives distant peers private addresses, and a slow uplink
 * in the same town has a short round trip. */
void source_locate(struct source *s, bool has_local_address, uint32_t rtt_usec)
{
	assert(!s->measured);
	s->has_local_address = has_local_address;
	s->path_rtt = rtt_usec;
	s->is_near = has_local_address && rtt_usec <= SOURCE_NEAR_USEC;
	/* Until it is known better: 100 Mbit/s nearby, 10 Mbit/s elsewhere. */
	s->rtt = s->is_near ? 1000 : 50000;
	s->rate = s->is_near ? 12500000 : 1250000;
}

/* A handshake can be slow on a Wi-Fi that is busy or saves power. */
void source_answered(struct source *s, const struct source_ask *a, uint64_t now)
{
	s->is_silent = s->owes_answer = false;
	if (s->is_near || !s->has_local_address || !a->alone || a->pushed)
		return;
	if (now - a->at > SOURCE_NEAR_USEC)
		s->quick_answers = 0;
	else if (++s->quick_answers == QUICK_ANSWERS)
		s->is_near = true;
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

uint64_t source_average_rate(const struct source *s)
{
	if (s->busy_usec < AVERAGE_USEC)
		return s->rate;
	return s->busy_bytes * SECOND_USEC / s->busy_usec;
}

static void add_to_average(struct source *s, uint32_t bytes, uint64_t now)
{
	s->busy_usec += now - s->busy_since;
	s->busy_bytes += bytes;
	s->busy_since = now;
	if (s->busy_usec >= 2 * AVERAGE_USEC) {
		s->busy_usec /= 2;
		s->busy_bytes /= 2;
	}
}

bool source_has_room(const struct source *s, bool urgent, uint32_t partners)
{
	/* A forwarded block is requested twice, and then waits in the queues of two links. */
	const uint64_t rounds = s->forwarded ? 2 : 1;
	/* The requests of all partners queue on one line, so each device keeps its part short. */
	const bool is_shared = partners > 0 && !s->is_near;
	const uint64_t rtt = is_shared ? MIN(s->rtt, s->path_rtt + SHARED_RTT_USEC) : s->rtt;
	const uint64_t least = is_shared ? SHARED_WINDOW_MIN : SOURCE_WINDOW_MIN;
	const uint64_t window = s->rate / 1000 * rounds * (rtt + SOURCE_SLACK_USEC) / 500;

	if (urgent)
		return s->urgent < SOURCE_WINDOW_MAX / 2;
	return s->debt + s->reserved < MIN(MAX(window, least), (uint64_t)SOURCE_WINDOW_MAX);
}

bool source_doubt(const struct source *s, uint64_t now)
{
	return now < s->stalls_until || now < s->lacks_until || s->is_silent;
}

bool source_is_unresponsive(const struct source *s, uint64_t now)
{
	if (s->has_timed_out)
		return true;
	if (!s->debt)
		return false;
	return now >= MAX(s->busy_since, s->gave_at) + SOURCE_UNRESPONSIVE_USEC;
}

struct source_ask source_ask(struct source *s, uint32_t bytes, bool urgent, uint64_t now)
{
	const struct source_ask a = {
		.at = now, .given = s->given, .bytes = bytes, .urgent = urgent, .alone = !s->debt};

	if (a.alone)
		s->busy_since = now;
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

	add_to_average(s, a->bytes, now);
	s->given += a->bytes;
	s->gave_at = now;
	s->stalls_until = 0;
	s->has_timed_out = false;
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
