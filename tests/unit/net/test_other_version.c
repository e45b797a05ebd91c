// SPDX-License-Identifier: MIT
/* test_other_version.c - devices of different protocol versions learn who the other is */
#include "linkworld.h"
#include "net/link_impl.h"
#include <signal.h>

static void test_both_sides_are_told(void **state)
{
	static const uint8_t versions[][2] = {
		{WIRE_VERSION, HELLO_VERSIONS_TRIED}, {WIRE_VERSION, 1}, {127, WIRE_VERSION}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(versions); k++) {
		struct world *w = world_new();

		w->a.link->self.version = versions[k][0];
		w->b.link->self.version = versions[k][1];
		world_dial(&w->a, &w->b, false);
		UNTIL(w, w->a.other_version && w->b.other_version);
		assert_int_equal(w->a.other_version, versions[k][1]);
		assert_int_equal(w->b.other_version, versions[k][0]);
		assert_memory_equal(&w->a.other_who, &w->b.pair.pub, sizeof(w->b.pair.pub));
		assert_memory_equal(&w->b.other_who, &w->a.pair.pub, sizeof(w->a.pair.pub));
		assert_int_equal(w->a.ups + w->b.ups + w->b.asked, 0);
		world_free(w);
	}
}

/* A false certificate names nobody, and neither does a version beyond those that are tried. */
static void test_nothing_is_reported_without_proof(void **state)
{
	(void)state;
	for (int forged = 0; forged < 2; forged++) {
		struct world *w = world_new();

		w->b.link->self.version = forged ? WIRE_VERSION + 1 : HELLO_VERSIONS_TRIED + 1;
		w->b.link->self.cert[0] ^= (uint8_t)forged;
		world_dial(&w->a, &w->b, false);
		UNTIL(w, w->a.failures);
		assert_int_equal(w->a.failure_why, ERR_FORGED);
		assert_int_equal(w->a.other_version + w->b.other_version, 0);
		world_free(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_both_sides_are_told),
		cmocka_unit_test(test_nothing_is_reported_without_proof),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
