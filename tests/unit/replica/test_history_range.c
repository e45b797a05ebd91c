// SPDX-License-Identifier: MIT
/* test_history_range.c - a member never reports less history than it has */
#include "base/duration.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_history_range.h"
#include "replica/retention/history_gap.h"
#include "replica/retention/purge_plan.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define KEEP_MS (3 * DAY_MS)

static struct pair p;
static struct inode_id secret;

static void pass_hours(unsigned hours)
{
	while (hours--) {
		pair_wait(&p, (uint64_t)HOUR_MS * 1000);
		pair_run(&p);
		pair_steps_pass(&p, 1);
	}
}

static int64_t now_ms(void)
{
	return node_clock_wall_ms(p.a.node);
}

static void set_retention(struct side *s, int64_t keep_ms)
{
	s->config.keep_ms = keep_ms;
	pair_stop(s);
	pair_start(s);
}

/* Share a file that has a block.  B keeps its versions for this time. */
static void begin(int64_t keep_ms)
{
	static const uint8_t contents[PAIR_CHUNK] = {1};

	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_unlink(&p);
	set_retention(&p.a, KEEP_MS);
	set_retention(&p.b, keep_ms);
	pair_link(&p);
	secret = pair_put(&p.a, "f", BYTES_OF(contents));
	pair_steps_pass(&p, 2);
}

/* Remove the file, and return a time shortly afterwards. */
static int64_t remove_secret(void)
{
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 100);
	return now_ms();
}

static void collect(struct side *s, int64_t older_than_ms, bool dry_run)
{
	const struct collect_request request = {
		.older_than_ms = older_than_ms, .trust_clock = true, .dry_run = dry_run};

	OK(pair_step(s, &(struct event){.kind = EV_COLLECT, .collect.request = request}));
	pair_steps_pass(&p, 2);
}

/* Return what A knows of a member. */
static struct checkpoint_member report_of(const struct side *s)
{
	struct checkpoint_member m = {.has_report = false};

	for (uint32_t k = 0; node_checkpoint_next_member(p.a.node, &k, &m);)
		if (memcmp(&m.device, &s->config.device.pub, sizeof(m.device)) == 0)
			break;
	return m;
}

static bool has_before(const struct side *s, int64_t start_ms)
{
	return node_history_range_is_before(report_of(s).history, start_ms, now_ms());
}

/* Request a purge that erases no history, and wait until only the files are left to erase. */
static void begin_purge(void)
{
	auto_wr list = {0};

	purge_list_put(&list, &(struct purge_entry){INODE_ROOT, 0, 0});
	struct purge_request ask = {.what = PURGE_ASK, .list = wr_view(&list)};

	OK(pair_step(&p.a, &(struct event){.kind = EV_PURGE, .purge = &ask}));
	pair_steps_pass(&p, 150);
}

static bool stores_before(int64_t start_ms)
{
	assert_int_equal(report_of(&p.b).erased, node_purge_erased(p.b.node));
	return node_history_range_is_before(report_of(&p.b).stored, start_ms, now_ms());
}

static void test_expiry_alone_changes_no_report(void **state)
{
	(void)state;
	begin(KEEP_MS);
	remove_secret();
	assert_false(report_of(&p.b).has_report);
	assert_int_equal(node_history_range_own_start_ms(p.a.node, now_ms() - KEEP_MS), 0);
	struct history_range first = {0};

	for (unsigned day = 0; day < 8; day++) {
		pair_put(&p.a, "g", bytes_text("g"));
		OK(pair_unlink_name(&p.a, "g"));
		pass_hours(24);
		const struct history_range stated = report_of(&p.b).history;

		if (!first.start_ms)
			first = stated;
		assert_memory_equal(&stated, &first, sizeof(first));
	}
	assert_int_equal(first.keep_ms, KEEP_MS);
	assert_false(has_before(&p.b, now_ms() - KEEP_MS));
	assert_true(has_before(&p.b, now_ms() - KEEP_MS + 1));
}

static void test_a_member_that_keeps_versions_for_ever(void **state)
{
	(void)state;
	begin(0);
	remove_secret();
	pass_hours(4 * 24);
	collect(&p.b, -1, false);
	assert_true(report_of(&p.b).has_report);
	assert_true(has_before(&p.b, now_ms() - KEEP_MS));
	collect(&p.b, 2 * DAY_MS, false);
	assert_false(has_before(&p.b, now_ms() - KEEP_MS));
}

static void test_a_member_that_has_learned_of_a_removal_late(void **state)
{
	(void)state;
	begin(KEEP_MS);
	pair_unlink(&p);
	remove_secret();
	pass_hours(2 * 24);
	pair_link(&p);
	pass_hours(2 * 24 + 2);
	collect(&p.b, -1, false);
	assert_true(report_of(&p.b).has_report);
	assert_true(has_before(&p.b, now_ms() - KEEP_MS));
	pass_hours(2 * 24);
	assert_false(has_before(&p.b, now_ms() - KEEP_MS));
}

static void test_a_new_index_brings_dropped_history_back(void **state)
{
	(void)state;
	begin(KEEP_MS);
	const int64_t start_ms = remove_secret();

	collect(&p.b, 0, true);
	assert_true(has_before(&p.b, start_ms));
	collect(&p.b, 0, false);
	assert_false(has_before(&p.b, start_ms));
	pair_unlink(&p);
	pair_stop(&p.b);
	pair_start(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 40);
	assert_true(has_before(&p.b, start_ms));
}

static void test_a_gc_that_has_to_keep_a_version(void **state)
{
	(void)state;
	begin(KEEP_MS);
	struct side *absent = pair_add(&p, "absent");

	pair_unlink(&p);
	pair_let_in(&p.a, absent, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_meet(&p.a, &p.b);
	const int64_t start_ms = remove_secret();

	collect(&p.b, 0, false);
	assert_true(report_of(&p.b).has_report);
	assert_true(has_before(&p.b, start_ms));
	pair_steps_admit(&p.a, MEMBER_RETIRE, absent);
	pair_steps_pass(&p, 100);
	collect(&p.b, 0, false);
	assert_false(has_before(&p.b, start_ms));
}

static void open_gap(struct side *s)
{
	struct history_gap gap = {.is_open = true, .has_own = true};
	auto_wr encoded = {0};

	history_gap_encode(&encoded, &gap);
	OK(history_gap_put(s->kv, wr_view(&encoded), &gap));
}

static void test_a_member_that_fetches_history_promises_nothing(void **state)
{
	(void)state;
	begin(KEEP_MS);
	const int64_t start_ms = remove_secret();

	pair_steps_checkpoint(&p);
	collect(&p.b, 0, false);
	assert_false(has_before(&p.b, start_ms));
	open_gap(&p.b);
	node_checkpoint_wake(p.b.node);
	pair_steps_pass(&p, 10);
	assert_true(has_before(&p.b, start_ms));
}

static void test_dropped_history_is_stored_until_the_next_purge(void **state)
{
	(void)state;
	begin(KEEP_MS);
	const int64_t start_ms = remove_secret();

	begin_purge();
	collect(&p.b, 0, false);
	pair_steps_erase_files(&p, &p.b);
	assert_false(has_before(&p.b, start_ms));
	assert_true(stores_before(start_ms));
	begin_purge();
	pair_steps_erase_files(&p, &p.b);
	assert_false(stores_before(start_ms));
}

static void test_a_restart_before_the_report_of_a_purge(void **state)
{
	(void)state;
	begin(KEEP_MS);
	const int64_t start_ms = remove_secret();

	collect(&p.b, 0, false);
	begin_purge();
	pair_unlink(&p);
	pair_stop(&p.b);
	pair_start(&p.b);
	pair_steps_pass(&p, 10);
	pair_steps_erase_files(&p, &p.b);
	pair_stop(&p.b);
	pair_start(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 2);
	assert_true(stores_before(start_ms)); /* it has lost what its last round found */
}

/* An editor that saves by renaming gives each version its own inode. */
static void test_thinning_hides_no_inode_from_a_plan(void **state)
{
	const struct purge_plan_config config = {
		.parent = {.at = {INODE_ROOT}, .count = 1}, .name = bytes_text("f"), .path = "f"};
	struct collect_report report;
	struct purge_entry entry;
	struct purge_plan *plan;

	(void)state;
	begin(KEEP_MS);
	for (int k = 0; k <= 10; k++) { /* the last ten are never thinned */
		pair_put(&p.a, "new", bytes_text("clean"));
		OK(pair_rename(&p.a, "new", "f"));
	}
	pass_hours(2 * 24);
	collect(&p.a, -1, false);
	node_collect_answer(p.a.node, &report);
	assert_true(report.freed_bytes > 0);
	OK(purge_plan_new(p.a.node->view, &config, &plan));
	OK(node_purge_plan(p.a.node, plan));
	const struct purge_result *result = purge_plan_result(plan);

	for (uint32_t k = 0; k < result->item_count; k++)
		assert_true(!inode_equal(result->items[k].entry.inode, secret) ||
			    !result->items[k].versions);
	assert_true(result->has_news);
	assert_true(purge_list_find(result->list, secret, &entry));
	assert_int_equal(entry.versions_t, PURGE_DELETED);
	purge_plan_free(plan);
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_expiry_alone_changes_no_report),
		TEST(test_a_member_that_keeps_versions_for_ever),
		TEST(test_a_member_that_has_learned_of_a_removal_late),
		TEST(test_a_new_index_brings_dropped_history_back),
		TEST(test_a_gc_that_has_to_keep_a_version),
		TEST(test_a_member_that_fetches_history_promises_nothing),
		TEST(test_dropped_history_is_stored_until_the_next_purge),
		TEST(test_a_restart_before_the_report_of_a_purge),
		TEST(test_thinning_hides_no_inode_from_a_plan),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
