// SPDX-License-Identifier: MIT
/*
 * silence.c - find the keepers that still have a session, but send nothing at all
 *
 * A session outlasts the loss of the network by LINK_DEAD_MS.  A daemon answers a PING without its
 * disk, so the answer tells a keeper with a slow disk from one that is gone.  If a member forwards
 * for the keeper, only the silence of that member can be seen.
 */
#include "daemon/rpc/contents/silence.h"
#include "base/cleanup.h"
#include "os/clock.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_stores.h"
#include <poll.h>
#include <stdlib.h>

#define PING_MS 5000 /* for the answer to a PING */
#define PAUSE_MAX_MS 50

static void add(struct grade_silent *set, const struct device_id *keeper)
{
	if (set->count < MEMBERS_MAX && !grade_is_silent(set, keeper))
		set->keepers[set->count++] = *keeper;
}

static void find_sessions(struct silence *s, struct node *n)
{
	const struct device_id *keeper;

	s->probe_count = 0;
	for (uint32_t at = 0; (keeper = grade_next_keeper(n, &at));) {
		const struct peer *route = node_stores_route(n, keeper);

		assert(s->probe_count < MEMBERS_MAX);
		if (route)
			s->probes[s->probe_count++] =
				(struct silence_probe){*keeper, route->session, 0};
	}
}

void silence_begin(struct silence *s, struct loop *loop, struct folder *f)
{
	for (uint32_t i = 0; i < s->keepers.count; i++)
		add(&s->earlier, &s->keepers.keepers[i]);
	s->keepers.count = 0;
	host_lock(f->host);
	find_sessions(s, host_node(f->host));
	host_unlock(f->host);
	for (struct silence_probe *p = s->probes; p < s->probes + s->probe_count; p++) {
		struct loop_session session;

		if (!loop_session(loop, p->session, &session))
			continue;
		p->received = session.received;
		loop_ping(loop, p->session);
	}
}

void silence_update(struct silence *s, struct loop *loop, bool had_time)
{
	s->keepers.count = 0;
	for (const struct silence_probe *p = s->probes; p < s->probes + s->probe_count; p++) {
		struct loop_session session;

		if (!had_time && !grade_is_silent(&s->earlier, &p->keeper))
			continue;
		/* Without its session, the keeper is absent or has connected again. */
		if (loop_session(loop, p->session, &session) && session.received == p->received)
			add(&s->keepers, &p->keeper);
	}
}

static bool is_checked(void *host)
{
	host_lock(host);
	const bool is = node_contact_is_checked(host_node(host));

	host_unlock(host);
	return is;
}

static bool await_checks(struct host *h, uint64_t timeout_ms)
{
	return host_wait(h, (struct eventcount_limits){.timeout_ms = timeout_ms}, is_checked, h);
}

static void await_or_time_out(struct silence *s, struct loop *loop, struct folder *f)
{
	silence_begin(s, loop, f);
	if (await_checks(f->host, PING_MS))
		return;
	silence_update(s, loop, true);
	for (const struct silence_probe *p = s->probes; p < s->probes + s->probe_count; p++)
		if (grade_is_silent(&s->keepers, &p->keeper))
			loop_time_out(loop, p->session);
	(void)await_checks(f->host, NODE_STORES_ANSWER_USEC / 1000 - PING_MS);
}

enum err silence_check_keepers(struct loop *loop, struct folder *f)
{
	const enum err e = host_step(f->host, &(struct event){.kind = EV_CHECK_KEEPERS});

	if (e)
		return e;
	struct silence *s = calloc(1, sizeof(*s)); /* too large for the stack */

	if (!s)
		return fail(ERR_NOMEM);
	await_or_time_out(s, loop, f);
	free(s);
	return ERR_OK;
}

bool silence_await_answer(struct loop *loop, const struct node_member *members, uint32_t count,
			  uint64_t timeout_ms)
{
	const uint64_t deadline_usec = clock_usec() + timeout_ms * 1000;
	auto_free uint64_t *received = calloc(count, sizeof(*received));
	struct loop_session session;

	if (!received)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		received[i] = UINT64_MAX;
		if (!members[i].connected || !loop_session(loop, members[i].peer, &session))
			continue;
		received[i] = session.received;
		loop_ping(loop, members[i].peer);
	}
	/* The link handles a PONG by itself, so there is no event to wait for. */
	for (int pause_ms = 1; clock_usec() < deadline_usec;
	     pause_ms = MIN(2 * pause_ms, PAUSE_MAX_MS)) {
		(void)poll(NULL, 0, pause_ms);
		for (uint32_t i = 0; i < count; i++)
			if (received[i] != UINT64_MAX &&
			    loop_session(loop, members[i].peer, &session) &&
			    session.received > received[i])
				return true;
	}
	/* It does not know auto_free.  NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
	return false;
}
