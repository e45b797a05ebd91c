// SPDX-License-Identifier: MIT
/*
 * finder.c - see finder.h
 *
 * F1  One port search runs at a time.
 * F2  Targets that are polled alike share a rate of polls.  With many of them, each is polled less
 *     often.
 * F3  After a failed path, the published sockets are replaced, but not while another search is
 *     using them.  A move replaces them at once.
 */
#include "reach/finder.h"
#include "os/clock.h"
#include "os/fdio.h"

#define EARLIEST_DATE_MS INT64_C(1767225600000) /* 2026-01-01 */

struct pace {
	uint32_t interval_ms; /* between two polls for one target, at least */
	uint32_t spacing_ms; /* between two polls for any, on average */
};

static const struct pace eager_pace = {1000, 125};
static const struct pace idle_paces[] = {
	[REACH_POLL_RARELY] = {10000, 5000},
	[REACH_POLL_OFTEN] = {4000, 400},
};

bool finder_init(struct finder *f, const char *first_nodes)
{
	*f = (struct finder){0};
	return uplink_init(&f->uplink, first_nodes);
}

void finder_close(struct finder *f, uint64_t now_usec)
{
	while (f->targets) {
		struct target *t = f->targets;

		f->targets = t->next;
		target_free(t, now_usec);
	}
}

static bool uses_dht(const struct finder *f)
{
	for (const struct target *t = f->targets; t; t = t->next)
		if (target_is_looking(t))
			return true;
	return selftest_is_running(&f->test);
}

/* ---- the daemon's messages ---- */

static struct target *find_by_id(const struct finder *f, uint32_t id)
{
	for (struct target *t = f->targets; t && id != 0; t = t->next)
		if (t->id == id)
			return t;
	return NULL;
}

static void add_target(struct finder *f, const struct reach_message *m, uint64_t now_usec)
{
	struct target **link = &f->targets;
	unsigned count = 0;

	for (; *link; link = &(*link)->next) {
		struct target *t = *link;

		/* The tunnel of a forgotten target may still be open. */
		if (t->id == 0 && t->tunnel &&
		    memcmp(t->search.secret, m->find.secret, REACH_SECRET_LEN) == 0) {
			target_find(t, m);
			return;
		}
		count += t->id != 0;
	}
	if (count < REACH_TARGETS_MAX)
		*link = target_new(&f->uplink, m, now_usec);
}

static void move(struct finder *f, uint64_t now_usec)
{
	uplink_moved(&f->uplink, now_usec / 1000);
	f->needs_fresh_sockets = false;
	for (struct target *t = f->targets; t; t = t->next)
		target_moved(t, now_usec);
}

static void attach_stream(const struct target *t, enum reach_type type, int take_fd)
{
	if (take_fd < 0)
		return;
	if (!t || !t->tunnel)
		(void)close(take_fd);
	else if (type == REACH_OPEN)
		tunnel_open_stream(t->tunnel, take_fd);
	else
		tunnel_accept_stream(t->tunnel, take_fd);
}

void finder_command(struct finder *f, const struct reach_message *m, int take_fd, uint64_t now_usec)
{
	struct target *t = find_by_id(f, m->id);

	if (m->type == REACH_OPEN || m->type == REACH_ACCEPT) {
		attach_stream(t, m->type, take_fd);
		return;
	}
	fdio_cleanup(&take_fd);
	if (m->type == REACH_MAPPED)
		f->uplink.mapped = m->mapped;
	else if (m->type == REACH_FIND && t)
		target_find(t, m);
	else if (m->type == REACH_FIND)
		add_target(f, m, now_usec);
	else if (m->type == REACH_FORGET && t)
		target_forget(t);
	else if (m->type == REACH_HURRY && t)
		search_hurry(&t->search, now_usec / 1000);
	else if (m->type == REACH_MOVED)
		move(f, now_usec);
	else if (m->type == REACH_TEST)
		selftest_start(&f->test, &f->uplink, m->id, now_usec / 1000);
}

static struct reach_self describe_self(const struct finder *f)
{
	const struct rendezvous_place place = uplink_place(&f->uplink);
	struct reach_self self = {.dht = uplink_state(&f->uplink, uses_dht(f)),
				  .outside = place.ipv4,
				  .has_ipv6 = reach_address_is_set(&place.ipv6),
				  .is_clock_wrong = clock_wall_ms() < EARLIEST_DATE_MS,
				  .is_confined = f->is_confined,
				  .test_id = f->test.id,
				  .test_step = f->test.step,
				  .has_test_failed = f->test.has_failed};

	if (reach_address_is_set(&place.ipv4))
		self.nat = place.ipv4.port != 0 ? REACH_NAT_STABLE : REACH_NAT_SYMMETRIC;
	return self;
}

bool finder_next_message(struct finder *f, struct wr *w, uint64_t now_usec)
{
	const struct reach_message self = {.type = REACH_SELF, .self = describe_self(f)};
	struct reach_message m;

	assert(w->len == 0);
	reach_protocol_encode(w, &self);
	if (!bytes_equal(wr_view(w), wr_view(&f->reported_self))) {
		wr_reset(&f->reported_self);
		wr_bytes(&f->reported_self, wr_view(w));
		return true;
	}
	wr_reset(w);
	for (struct target *t = f->targets; t; t = t->next) {
		if (target_next_message(t, &self.self, now_usec, &m)) {
			reach_protocol_encode(w, &m);
			return true;
		}
	}
	return false;
}

/* ---- the network ---- */

void finder_receive(struct finder *f, const struct tunnel_path *path, struct bytes datagram,
		    uint64_t now_usec)
{
	for (struct target *t = f->targets; t; t = t->next)
		if (target_receive(t, path, datagram, now_usec))
			return;
	uplink_receive(&f->uplink, path->socket, &path->peer, datagram, now_usec / 1000);
}

static void update_targets(struct finder *f, uint64_t now_usec)
{
	for (struct target **link = &f->targets; *link;) {
		struct target *t = *link;

		target_update(t, now_usec);
		f->needs_fresh_sockets |= t->has_spent_socket;
		t->has_spent_socket = false;
		if (t->id != 0 || t->tunnel) {
			link = &t->next;
			continue;
		}
		*link = t->next;
		target_free(t, now_usec);
	}
}

static void renew_sockets(struct finder *f, uint64_t now_usec)
{
	if (!uses_dht(f))
		return;
	if (uplink_has_new_route(&f->uplink, now_usec / 1000))
		move(f, now_usec);
	if (!f->needs_fresh_sockets && f->uplink.lookup)
		return;
	for (const struct target *t = f->targets; t; t = t->next) /* F3 */
		if (t->search.state == SEARCH_PUNCHING)
			return;
	uplink_renew(&f->uplink, now_usec / 1000);
	f->needs_fresh_sockets = false;
}

struct demand {
	uint32_t eager; /* targets */
	uint32_t looking[ARRAY_LEN(idle_paces)];
	bool is_searching_ports;
};

static struct demand count_demand(const struct finder *f, uint64_t now_usec)
{
	struct demand demand = {0};

	for (const struct target *t = f->targets; t; t = t->next) {
		demand.eager += target_is_eager(t, now_usec);
		demand.looking[t->polling] += target_is_looking(t);
		demand.is_searching_ports |= t->search.ports != SEARCH_PORTS_NONE;
	}
	return demand;
}

static uint32_t interval_of(struct pace pace, uint32_t targets) /* F2 */
{
	return MAX(pace.interval_ms, targets * pace.spacing_ms);
}

static struct target_share share_of(const struct demand *demand, enum reach_polling polling)
{
	return (struct target_share){
		.may_search_ports = !demand->is_searching_ports, /* F1 */
		.eager_interval_ms = interval_of(eager_pace, demand->eager),
		.idle_interval_ms = interval_of(idle_paces[polling], demand->looking[polling]),
	};
}

static uint64_t run_targets(struct finder *f, uint64_t now_usec)
{
	struct demand demand = count_demand(f, now_usec);
	uint64_t next = UINT64_MAX;

	for (struct target *t = f->targets; t; t = t->next) {
		const uint64_t target_at = target_run(t, share_of(&demand, t->polling), now_usec);

		next = MIN(next, target_at);
		demand.is_searching_ports |= t->search.ports != SEARCH_PORTS_NONE;
	}
	return next;
}

static uint64_t usec_of(uint64_t ms)
{
	return ms == DHT_NEVER ? UINT64_MAX : ms * 1000;
}

uint64_t finder_run(struct finder *f, uint64_t now_usec)
{
	update_targets(f, now_usec);
	renew_sockets(f, now_usec);
	const uint64_t targets_at = run_targets(f, now_usec);
	const uint64_t test_at = usec_of(selftest_run(&f->test, &f->uplink, now_usec / 1000));
	const uint64_t uplink_at = usec_of(uplink_run(&f->uplink, uses_dht(f), now_usec / 1000));

	udp_sweep(&f->uplink.sockets);
	return MIN(targets_at, MIN(test_at, uplink_at));
}
