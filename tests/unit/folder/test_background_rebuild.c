// SPDX-License-Identifier: MIT
/*
 * test_background_rebuild.c - a host goes on stepping while it rebuilds a large tree
 *
 * The tests stop the job before its first slice by holding the mutex of compactions.
 */
#include "folder/jobs/hostjournal.h"
#include "hostfix.h"
#include "replica/node_impl.h"
#include "replica/parts/accept/node_accept_impl.h"
#include "replica/parts/replay/node_rebuild.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include "folder/hostrebuild.h"
#include <cmocka.h>
#undef fail

#define LARGE_TREE 3000
#define DEADLINE_MS 120000

static uint64_t files; /* made so far */

/* FIFOs have no contents, so they do not pile up in the outbox of a host that gets no ticks. */
static void make_files(uint64_t count)
{
	for (const uint64_t end = files + count; files < end; files++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "%llu", (unsigned long long)files);
		struct event ev = {.kind = EV_MAKE,
				   .make = {.dir = INODE_ROOT,
					    .name = bytes_text(name),
					    .what = {.type = TYPE_FIFO, .mode = 0644}}};

		assert_int_equal(host_step(host, &ev), ERR_OK);
	}
}

static void demand_rebuild(void)
{
	host_lock(host);
	log_unsettle(host->node->log);
	host->node->accept->unsettled = true;
	host_unlock(host);
	assert_int_equal(host_step(host, &(struct event){.kind = EV_TICK}), ERR_OK);
}

static bool is_idle(void *unused)
{
	(void)unused;
	host_lock(host);
	const bool is_running = host->rebuild.is_running;

	host_unlock(host);
	return !is_running;
}

static void hold_job(void)
{
	assert_int_equal(pthread_mutex_lock(&host->compacting), 0);
	demand_rebuild();
	assert_false(is_idle(NULL));
}

static void release_job(void)
{
	assert_int_equal(pthread_mutex_unlock(&host->compacting), 0);
}

static void await_job(void)
{
	assert_true(host_wait(host, (struct eventcount_limits){.timeout_ms = DEADLINE_MS}, is_idle,
			      NULL));
}

static void assert_tree(bool is_settled)
{
	host_lock(host);
	assert_false(host->dead);
	assert_int_equal(node_settled(host->node), is_settled);
	assert_int_equal(view_names(node_view(host->node)), files);
	node_check(host->node);
	host_unlock(host);
}

static int set_up(void **state)
{
	files = 0;
	memset(strrchr(top, '-') + 1, 'X', strlen("XXXXXX")); /* for another mkdtemp() */
	return hostfix_open(state);
}

static void a_small_tree_is_rebuilt_within_the_step(void **state)
{
	(void)state;
	make_files(10);
	demand_rebuild();
	assert_null(host->rebuild.thread);
	assert_tree(true);
}

static void steps_go_on_before_and_between_the_slices(void **state)
{
	uint64_t freed;

	(void)state;
	make_files(LARGE_TREE);
	assert_int_equal(hostjournal_compact(host, &freed), ERR_OK);
	make_files(LARGE_TREE);
	hold_job();
	make_files(1);
	assert_tree(false);
	release_job();
	while (!is_idle(NULL))
		make_files(1);
	assert_tree(true);
}

static void forbidden_job(void *unused)
{
	(void)unused;
	abort();
}

static void restarts_end_with_a_rebuild_that_allows_no_steps(void **state)
{
	(void)state;
	make_files(LARGE_TREE);
	host->rebuild.restarts = NODE_REBUILD_RESTARTS - 1;
	hold_job();
	host_lock(host);
	(void)generations_claim(host->node->generations);
	host->rebuild.job = forbidden_job;
	host_unlock(host);
	release_job();
	await_job();
	assert_tree(true);
	assert_int_equal(host->rebuild.restarts, 0);
}

static void the_trees_are_not_swapped_without_a_front(void **state)
{
	(void)state;
	make_files(LARGE_TREE);
	hold_job();
	host_leave_front(host);
	release_job();
	await_job();
	assert_tree(false);
	host_set_front(host, NULL);
	make_files(1);
	await_job();
	assert_tree(true);
}

/* Close the host during a rebuild, and open it again. */
static void interrupt(bool hands_over)
{
	char store[sizeof(top) + 8];
	struct host_config config = host->c;
	struct wr state = {0};

	(void)snprintf(store, sizeof(store), "%s", host->store);
	make_files(LARGE_TREE);
	hold_job();
	host_leave_front(host);
	release_job();
	host_hand_over(host, &state);
	config.store = store;
	config.files = hands_over ? wr_view(&state) : (struct bytes){NULL, 0};
	assert_int_equal(host_open(&config, &host), ERR_OK);
	wr_fini(&state);
}

static void a_successor_rebuilds_in_the_background_too(void **state)
{
	(void)state;
	interrupt(true);
	host_set_front(host, NULL);
	make_files(1);
	assert_non_null(host->rebuild.thread);
	await_job();
	assert_tree(true);
}

static void any_other_start_completes_the_rebuild_first(void **state)
{
	(void)state;
	interrupt(false);
	assert_null(host->rebuild.thread);
	assert_tree(true);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, hostfix_close)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_small_tree_is_rebuilt_within_the_step),
		TEST(steps_go_on_before_and_between_the_slices),
		TEST(restarts_end_with_a_rebuild_that_allows_no_steps),
		TEST(the_trees_are_not_swapped_without_a_front),
		TEST(a_successor_rebuilds_in_the_background_too),
		TEST(any_other_start_completes_the_rebuild_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
