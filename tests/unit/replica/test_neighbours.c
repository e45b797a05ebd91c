// SPDX-License-Identifier: MIT
/* test_neighbours.c - a large folder has few sessions, stays connected, and can read everything */
#include "crowd.h"
#include "fake_suite.h"
#include "replica/parts/keeping/neighbours.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MEMBERS 48
#define WRITER 1

static struct crowd *started(bool (*may_connect)(uint32_t from, uint32_t to))
{
	struct crowd *c = crowd_new(&(struct crowd_config){MEMBERS, .may_connect = may_connect});

	crowd_run(c, 40 * CROWD_SECOND);
	return c;
}

static void assert_few_sessions(const struct crowd *c)
{
	for (uint32_t k = 0; k < MEMBERS; k++)
		if (crowd_is_online(c, k))
			assert_in_range(crowd_sessions(c, k), NEIGHBOURS_RING, 20);
}

static void assert_change_spreads(struct crowd *c, const char *name)
{
	crowd_write(c, WRITER, name);
	crowd_run(c, 2 * CROWD_SECOND);
	for (uint32_t k = 0; k < MEMBERS; k++)
		assert_true(!crowd_is_online(c, k) || crowd_has(c, k, name));
}

static void test_most_members_leave_and_return(void **state)
{
	struct crowd *c = started(NULL);

	(void)state;
	assert_few_sessions(c);
	assert_change_spreads(c, "all");
	for (uint32_t k = 0; k < MEMBERS; k++)
		if (k % 12 != WRITER)
			crowd_leave(c, k, k % 2);
	crowd_run(c, 90 * CROWD_SECOND);
	assert_change_spreads(c, "few");
	for (uint32_t k = 0; k < MEMBERS; k++)
		crowd_return(c, k);
	crowd_run(c, 150 * CROWD_SECOND);
	assert_few_sessions(c);
	assert_change_spreads(c, "again");
	crowd_free(c);
}

static bool only_one_listens(uint32_t from, uint32_t to)
{
	(void)from;
	return to == 7;
}

static void test_the_only_reachable_member_is_found(void **state)
{
	struct crowd *c = started(only_one_listens);

	(void)state;
	assert_change_spreads(c, "new");
	crowd_free(c);
}

static bool is_partitioned;

static bool on_one_side(uint32_t from, uint32_t to)
{
	return !is_partitioned || from % 2 == to % 2;
}

static void test_a_partition_heals(void **state)
{
	struct crowd *c = started(on_one_side);

	(void)state;
	is_partitioned = true;
	crowd_apply_network(c);
	crowd_run(c, 200 * CROWD_SECOND);
	is_partitioned = false;
	crowd_run(c, 61 * CROWD_SECOND);
	assert_change_spreads(c, "new");
	crowd_free(c);
}

/* Return a member that has no session with another. */
static uint32_t stranger_to(const struct crowd *c, uint32_t member)
{
	uint32_t k = WRITER + 1;

	while (k == member || crowd_are_connected(c, member, k))
		k++;
	return k;
}

static void test_a_read_dials_the_author(void **state)
{
	struct crowd *c = started(NULL);
	const uint32_t reader = stranger_to(c, WRITER), sessions = crowd_sessions(c, reader);

	(void)state;
	crowd_write_chunk(c, WRITER, "file", WRITER);
	crowd_run(c, 2 * CROWD_SECOND);
	assert_int_equal(crowd_read(c, reader, "file"), ERR_OK);
	crowd_run(c, CROWD_SECOND);
	assert_true(crowd_are_connected(c, reader, WRITER));
	assert_int_equal(crowd_sessions(c, reader), sessions + 1);
	crowd_run(c, NEIGHBOURS_REQUEST_USEC + 2 * NEIGHBOURS_LINGER_USEC);
	assert_int_equal(crowd_sessions(c, reader), sessions);
	crowd_free(c);
}

static void test_a_read_finds_any_holder_or_fails(void **state)
{
	struct crowd *c = started(NULL);
	const uint32_t holder = stranger_to(c, 0);

	(void)state;
	for (uint32_t k = 0; k < MEMBERS; k++) /* so that no neighbour can forward the block */
		assert_int_equal(
			crowd_step(c, k,
				   &(struct event){.kind = EV_POLICY, .policy.no_relay = true}),
			ERR_OK);
	crowd_write_chunk(c, WRITER, "lost", WRITER);
	crowd_write_chunk(c, WRITER, "copied", holder);
	crowd_run(c, 2 * CROWD_SECOND);
	crowd_leave(c, WRITER, false);
	assert_int_equal(crowd_read(c, 0, "copied"), ERR_OK);
	assert_int_equal(crowd_read(c, 0, "lost"), ERR_UNREACHABLE);
	crowd_run(c, 2 * NEIGHBOURS_REQUEST_USEC);
	assert_few_sessions(c);
	crowd_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_most_members_leave_and_return),
		cmocka_unit_test(test_the_only_reachable_member_is_found),
		cmocka_unit_test(test_a_partition_heals),
		cmocka_unit_test(test_a_read_dials_the_author),
		cmocka_unit_test(test_a_read_finds_any_holder_or_fails),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
