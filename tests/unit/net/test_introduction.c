// SPDX-License-Identifier: MIT
/* test_introduction.c - an unknown device learns nothing, and may send only some roster records */
#include "linkworld.h"
#include "net/link_impl.h"
#include <signal.h>

static const struct device_id old_server = {{1}};

static bool allow(void *arg, uint32_t folder, const struct device_id *who,
		  const struct device_id *wanted, const char *addr, bool is_configured)
{
	(void)arg, (void)folder, (void)who, (void)addr;
	return !is_configured && device_equal(wanted, &old_server);
}

/* A dials a device at the address of B. */
static struct world *dial(const struct device_id *wanted)
{
	struct world *w = world_new();
	char addr[64];

	w->a.link->ops.other_device = allow;
	w->a.link->times.half_open_ms = w->b.link->times.half_open_ms = 2 * DEADLINE_MS;
	(void)snprintf(addr, sizeof(addr), "127.0.0.1:%u", w->b.port);
	assert_int_equal(link_keep(w->a.link, FOLDER_A, wanted, addr, false), ERR_OK);
	UNTIL(w, w->b.messages || w->a.failures);
	link_forget(w->a.link, FOLDER_A, wanted);
	return w;
}

static void test_needs_the_owners_consent(void **state)
{
	struct world *w = dial(&(struct device_id){{2}});

	(void)state;
	assert_int_equal(w->a.failure_why, ERR_FORGED);
	assert_int_equal(w->b.asked, 0);
	world_free(w);
}

static void test_only_records_pass(void **state)
{
	struct world *w = dial(&old_server);

	(void)state;
	assert_true(w->a.last_joining);
	for (unsigned type = UINT8_MAX; type > 0; type--) {
		if (type == WIRE_PING || type == WIRE_PONG)
			continue;
		world_send(&w->b, LINK_CONTROL, (uint8_t)type, 64);
		assert_int_equal(link_send(w->a.link, w->a.session, LINK_CONTROL,
					   world_pattern((uint8_t)type, 64), 64),
				 ERR_CLOSED);
	}
	world_send(&w->b, LINK_CONTROL, WIRE_ROSTER, 65);
	UNTIL(w, w->a.last_len == 65);
	link_close(w->a.link, w->a.session, ERR_CLOSED);
	UNTIL(w, w->b.downs);
	assert_int_equal(w->a.messages, 2);
	assert_int_equal(w->a.first[0], WIRE_ROSTER);
	assert_int_equal(w->b.messages, 1);
	assert_int_equal(w->b.first[0], WIRE_HEADS);
	world_free(w);
}

static void test_bytes_are_limited(void **state)
{
	struct world *w = dial(&old_server);

	(void)state;
	for (unsigned sent = 0; sent <= INTRODUCTION_BYTES_MAX; sent += 1U << 20)
		world_send(&w->b, LINK_BULK, WIRE_ROSTER, 1U << 20);
	UNTIL(w, w->a.downs);
	assert_int_equal(w->a.down_why, ERR_FULL);
	assert_true(w->a.bytes <= INTRODUCTION_BYTES_MAX);
	world_free(w);
}

static void test_time_is_limited(void **state)
{
	struct world *w = dial(&old_server);
	struct conn *c = conn_find(w->a.link, FOLDER_A, &w->b.pair.pub);

	(void)state;
	assert(c);
	c->heard_ms = c->born_ms + INTRODUCTION_MS;
	c->asked_ms = 0;
	(void)conn_tick(c, c->heard_ms);
	assert_int_equal(w->a.down_why, ERR_TIMEDOUT);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_needs_the_owners_consent),
		cmocka_unit_test(test_only_records_pass),
		cmocka_unit_test(test_bytes_are_limited),
		cmocka_unit_test(test_time_is_limited),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
