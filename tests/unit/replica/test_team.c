// SPDX-License-Identifier: MIT
/* test_team.c - fifty members, most of them behind routers, get each other's changes and files */
#include "crowd.h"
#include "fake_suite.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MEMBERS 50
#define PUBLIC 44 /* the first member that may have a public address */
#define AUTHOR 1
#define HOLDER 2
#define SESSIONS_MAX 20

struct team {
	uint32_t public_count;
	bool has_helper, has_circuits;
};

static const struct team *team;

static bool is_public(uint32_t member)
{
	return member >= PUBLIC && member < PUBLIC + team->public_count;
}

static bool may_connect(uint32_t from, uint32_t to)
{
	(void)from;
	return is_public(to);
}

static bool is_helper(uint32_t member)
{
	return team->has_helper && member == PUBLIC;
}

static void assert_change_spreads(struct crowd *c, const char *name)
{
	crowd_write(c, AUTHOR, name);
	crowd_run(c, 2 * CROWD_SECOND);
	for (uint32_t k = 0; k < MEMBERS; k++)
		assert_true(is_helper(k) || !crowd_is_online(c, k) || crowd_has(c, k, name));
}

/* No session begins or ends, and a member behind a router has few. */
static void assert_steady(struct crowd *c)
{
	const uint64_t handshakes = crowd_traffic(c)->messages[0];

	crowd_run(c, 70 * CROWD_SECOND);
	assert_int_equal(crowd_traffic(c)->messages[0], handshakes);
	for (uint32_t k = 0; k < MEMBERS; k++)
		if (!is_public(k))
			assert_in_range(crowd_sessions(c, k), 1, SESSIONS_MAX);
}

/* Create a file that only HOLDER stores.  Returns a member that has no session with HOLDER. */
static uint32_t write_far_away(struct crowd *c, const char *name, uint32_t after)
{
	uint32_t member = after + 1;

	crowd_write_chunk(c, AUTHOR, name, HOLDER);
	crowd_run(c, 2 * CROWD_SECOND);
	while (crowd_are_connected(c, member, HOLDER))
		member++;
	assert_in_range(member, HOLDER + 1, PUBLIC - 1);
	assert_false(crowd_has_chunk(c, member));
	return member;
}

static void assert_downloads(struct crowd *c, uint32_t member, enum event_kind kind)
{
	struct event ev = {.kind = kind, .hold = {.inode = INODE_ROOT, .yes = true}};

	assert_int_equal(crowd_step(c, member, &ev), ERR_OK);
	crowd_run(c, 10 * CROWD_SECOND);
	assert_true(crowd_has_chunk(c, member));
}

/* The author does not store the files, so that the members have to look for their holder. */
static void assert_files_arrive(struct crowd *c)
{
	const uint32_t reader = write_far_away(c, "read", HOLDER);

	assert_int_equal(crowd_read(c, reader, "read"), ERR_OK);
	const uint32_t pinner = write_far_away(c, "pinned", reader);

	assert_downloads(c, pinner, EV_PIN);
	assert_int_equal(
		crowd_step(c, pinner, &(struct event){.kind = EV_PIN, .hold.inode = INODE_ROOT}),
		ERR_OK);
	assert_downloads(c, write_far_away(c, "kept", pinner), EV_KEEP);
}

static void test_team(void **state)
{
	team = *state;
	struct crowd *c = crowd_new(&(struct crowd_config){MEMBERS, .may_connect = may_connect,
							   .is_helper = is_helper,
							   .has_circuits = team->has_circuits});

	crowd_run(c, 150 * CROWD_SECOND);
	assert_steady(c);
	assert_change_spreads(c, "first");
	assert_files_arrive(c);
	crowd_leave(c, PUBLIC, false);
	crowd_run(c, 10 * CROWD_SECOND);
	crowd_return(c, PUBLIC);
	crowd_run(c, 20 * CROWD_SECOND);
	assert_change_spreads(c, "after a restart of the relay");
	crowd_free(c);
}

/* Ending such a session would also end all circuits of that member. */
static void test_a_relay_keeps_the_sessions_that_members_opened(void **state)
{
	team = *state;
	struct crowd *c = crowd_new(&(struct crowd_config){
		MEMBERS, .may_connect = may_connect, .is_helper = is_helper, .has_circuits = true});

	for (uint32_t k = 0; k < MEMBERS; k++)
		if (k % 4)
			crowd_leave(c, k, false);
	crowd_run(c, 60 * CROWD_SECOND);
	for (uint32_t k = 0; k < MEMBERS; k++)
		crowd_return(c, k);
	for (unsigned tenth = 0; tenth < 900; tenth++) {
		crowd_run(c, CROWD_SECOND / 10);
		for (uint32_t k = 0; k < MEMBERS; k += 4)
			assert_true(k == PUBLIC || crowd_are_connected(c, k, PUBLIC));
	}
	crowd_free(c);
}

static uint32_t count_unreachable_keepers(struct crowd *c, uint32_t member)
{
	struct node_keeping keeping;

	crowd_run(c, 10 * CROWD_SECOND);
	node_keeping(crowd_node(c, member), &keeping);
	assert_int_equal(keeping.keepers, 1);
	return keeping.unreachable;
}

static void test_a_full_cache_dials_the_keeper(void **state)
{
	struct crowd *c = crowd_new(&(struct crowd_config){.members = MEMBERS});
	struct event policy = {.kind = EV_POLICY, .policy.no_relay = true};

	(void)state;
	crowd_run(c, 60 * CROWD_SECOND);
	const uint32_t member = write_far_away(c, "file", HOLDER);

	assert_downloads(c, HOLDER, EV_KEEP);
	assert_int_equal(count_unreachable_keepers(c, member), 0); /* a neighbour forwards */
	for (uint32_t k = 0; k < MEMBERS; k++)
		assert_int_equal(crowd_step(c, k, &policy), ERR_OK);
	assert_int_equal(count_unreachable_keepers(c, member), 1);
	policy.policy.cache = (struct cache_policy){.size = 1000, .usage.stored = 2000};
	assert_int_equal(crowd_step(c, member, &policy), ERR_OK);
	assert_int_equal(count_unreachable_keepers(c, member), 0);
	assert_true(crowd_are_connected(c, member, HOLDER));
	crowd_free(c);
}

int main(void)
{
	static struct team teams[] = {
		{1, true, true}, {1, true, false}, {1, false, true}, {6, false, true}};
	const struct CMUnitTest tests[] = {
		{"one helper", test_team, .initial_state = &teams[0]},
		{"one helper, without circuits", test_team, .initial_state = &teams[1]},
		{"one public writer", test_team, .initial_state = &teams[2]},
		{"six public writers", test_team, .initial_state = &teams[3]},
		cmocka_unit_test(test_a_full_cache_dials_the_keeper),
		cmocka_unit_test_prestate(test_a_relay_keeps_the_sessions_that_members_opened,
					  &teams[0]),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
