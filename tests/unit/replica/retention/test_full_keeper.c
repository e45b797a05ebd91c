// SPDX-License-Identifier: MIT
/* test_full_keeper.c - what a keeper gives up on a disk that it shares.  A's disk is the full one.
 */
#include "codec/features.h"
#include "codec/hlc.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/query/past.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define FILE_BYTES (3 * PAIR_CHUNK)
#define KEEP_FREE (UINT64_C(1) << 30)
#define RESERVE (4 * KEEP_FREE)
#define ROOMY (100 * KEEP_FREE)
#define WAITS(bytes)                                                                               \
	((struct disk_claim){.lacks = (bytes), .room = (bytes), .for_all = {(bytes), (bytes)}})
#define NOBODY ((struct disk_claim){0})

static struct pair p;
static uint64_t before; /* a moment at which "film" existed */

static void pass(int64_t ms)
{
	for (int k = 0; k < 8; k++) {
		pair_run(&p);
		pair_wait(&p, (uint64_t)ms * 1000 / 8);
	}
	pair_run(&p);
}

static void settle(void)
{
	pass(240000);
}

/* Return contents that no earlier call has returned.  They last until the next call. */
static struct bytes fresh(void)
{
	static uint8_t data[FILE_BYTES];
	static uint32_t number;

	for (size_t at = 0; at < sizeof(data); at += PAIR_CHUNK)
		memcpy(data + at, &(uint32_t){++number}, sizeof(number));
	return BYTES_OF(data);
}

static void set_keeps(struct side *s, bool keeps)
{
	OK(pair_step(
		s, &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = keeps}}));
	settle();
}

static void configure(struct cache_policy policy)
{
	policy.keep_free = KEEP_FREE;
	OK(pair_step(&p.a, &(struct event){.kind = EV_POLICY, .policy.cache = policy}));
}

/* Tell A about its disk, and about the other folders on it. */
static void set_disk(uint64_t available, struct disk_claim others)
{
	configure((struct cache_policy){.usage.available = available, .disk.others = others});
}

/* Let A keep the folder, and let B write "film". */
static void begin(bool b_keeps)
{
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	p.a.config.keep_ms = p.b.config.keep_ms = 30 * DAY_MS;
	node_collect_set_retention(p.a.node, 30 * DAY_MS);
	node_collect_set_retention(p.b.node, 30 * DAY_MS);
	pair_link(&p);
	set_keeps(&p.a, true);
	if (b_keeps)
		set_keeps(&p.b, true);
	(void)pair_put(&p.b, "film", fresh());
	pass(2 * DAY_MS);
	OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
	before = hlc_last_of_ms(node_clock_wall_ms(p.a.node));
	settle();
}

/* Return true if a device has the contents that a file had at the moment "before". */
static bool has_old(struct side *s, const char *name)
{
	struct past_version version = {0};
	struct past_entry entry;
	struct past_dir root;
	uint64_t local = 0;

	past_root(&root);
	if (past_lookup(s->node->view, &root, bytes_text(name), before, &entry))
		return false;
	if (past_version(s->node->view, entry.inode, before, &version))
		return false;
	OK(node_local_bytes(s->node, past_bytes(&version), &local));
	past_version_fini(&version);
	return local == FILE_BYTES;
}

static bool has_film(struct side *s)
{
	return has_old(s, "film");
}

static void test_only_own_history_yields_and_only_to_a_waiting_folder(void **state)
{
	enum {
		OTHER_WAITS,
		ITSELF_WAITS,
		NOBODY_WAITS,
		B_DELETES,
		NO_RECEIPT,
		NO_KEEPER,
		BUCKET,
		CASES
	};

	(void)state;
	for (int how = 0; how < CASES; how++) {
		const bool is_low = how == ITSELF_WAITS || how == NOBODY_WAITS;

		begin(how != NO_KEEPER);
		OK(pair_unlink_name(how == B_DELETES ? &p.b : &p.a, "film"));
		settle();
		p.b.hold_reads = how == NO_RECEIPT;
		for (int k = 0; k < 2; k++) { /* A round makes room only after a second look. */
			configure((struct cache_policy){
				.usage.available = is_low ? KEEP_FREE : ROOMY,
				.backlog = how == BUCKET,
				.disk.others = is_low ? NOBODY : WAITS(FILE_BYTES)});
			settle();
		}
		if (how == ITSELF_WAITS)
			(void)pair_put(&p.b, "letter", fresh());
		settle();
		pass(5 * DAY_MS);
		assert_int_equal(has_film(&p.a), how > ITSELF_WAITS);
		assert_true(has_film(&p.b));
		pair_fini(&p);
	}
}

static void test_own_history_yields_only_for_a_real_gain(void **state)
{
	struct collect_report report;
	struct disk_claim served_by_caches = WAITS(FILE_BYTES);

	(void)state;
	begin(true);
	OK(pair_unlink_name(&p.a, "film"));
	set_disk(ROOMY, WAITS(ROOMY));
	settle();
	node_collect_report(p.a.node, &report);
	const uint64_t history = report.last.own_history_bytes;

	assert_in_range(history, FILE_BYTES, 2 * FILE_BYTES);
	set_disk(ROOMY, WAITS(10 * history + 1));
	settle();
	assert_true(has_film(&p.a));
	served_by_caches.goal = ROOMY + FILE_BYTES;
	served_by_caches.cached = FILE_BYTES;
	set_disk(ROOMY, served_by_caches);
	settle();
	assert_true(has_film(&p.a));
	set_disk(ROOMY, WAITS(10 * history));
	settle();
	assert_false(has_film(&p.a));
	assert_int_equal(node_collect_order(p.a.node).wanted, 0);
}

static void test_the_reserve_is_silent_until_a_file_waits(void **state)
{
	struct cache_policy policy = {.reserve = RESERVE, .usage.available = KEEP_FREE + RESERVE};
	struct node_keeping keeping;

	(void)state;
	begin(false);
	configure(policy);
	policy.usage =
		(struct cache_usage){.stored = RESERVE / 2, .available = KEEP_FREE + RESERVE / 2};
	for (int waits = 0; waits < 2; waits++) {
		if (waits) /* Small files may take more, and have done so. */
			policy.usage = (struct cache_usage){.stored = RESERVE / 4 * 3,
							    .available = KEEP_FREE + RESERVE / 4};
		configure(policy);
		if (waits)
			(void)pair_put(&p.b, "letter", fresh());
		for (int k = 0; k < 2; k++) { /* A round makes room only after a second look. */
			settle();
			configure(policy);
		}
		settle();
		node_keeping(p.a.node, &keeping);
		assert_true(cache_keeper_has_stopped(node_cache_limits(p.a.node)));
		assert_int_equal(keeping.no_room, waits);
		assert_int_equal(keeping.streaming, waits ? CACHE_STREAMS_DISK : CACHE_STORES);
		assert_int_equal(keepers_contact(p.b.node->keepers, &p.a.config.device.pub)->store,
				 waits ? STORE_FULL : STORE_WORKS);
	}
}

static void test_only_history_that_has_yielded_is_not_fetched(void **state)
{
	(void)state;
	for (int has_yielded = 0; has_yielded < 2; has_yielded++) {
		begin(true);
		OK(pair_unlink_name(&p.a, "film"));
		if (has_yielded) {
			set_disk(ROOMY, WAITS(FILE_BYTES));
			settle();
			set_disk(ROOMY, NOBODY);
		}
		set_keeps(&p.a, false);
		OK(pair_step(&p.a,
			     &(struct event){.kind = EV_EVICT,
					     .hold = {.inode = INODE_ROOT, .bytes = UINT64_MAX}}));
		settle();
		assert_false(has_film(&p.a));
		set_keeps(&p.a, true);
		assert_int_equal(has_film(&p.a), !has_yielded);
		pair_fini(&p);
	}
}

/* Let B delete the film and never return, so that a hold keeps the film after it has expired. */
static void lose_author(void)
{
	begin(false);
	OK(pair_unlink_name(&p.b, "film"));
	settle();
	pair_unlink(&p);
	pass(40 * DAY_MS);
	assert_int_equal(node_collect_claim(p.a.node).held, FILE_BYTES);
}

static void test_a_lost_device_s_hold_goes_after_two_days_if_it_completes_a_folder(void **state)
{
	(void)state;
	lose_author();
	set_disk(ROOMY, WAITS(FILE_BYTES + 1));
	pass(10 * DAY_MS);
	assert_true(has_film(&p.a));
	set_disk(ROOMY, WAITS(FILE_BYTES));
	settle();
	pass(2 * DAY_MS - HOUR_MS);
	assert_true(has_film(&p.a));
	pass(3 * HOUR_MS);
	assert_false(has_film(&p.a));
}

/* B is lost after it has deleted the film and saved the thesis, whose new contents never arrive. */
static void test_the_last_readable_version_outlasts_the_hold(void **state)
{
	enum { IN_PLACE, BY_RENAME, BY_REMOVAL, WAYS };

	(void)state;
	for (int way = 0; way < WAYS; way++) {
		begin(false);
		(void)pair_put(&p.b, "thesis", fresh());
		pass(2 * DAY_MS);
		OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
		before = hlc_last_of_ms(node_clock_wall_ms(p.a.node));
		settle();
		set_disk(KEEP_FREE, NOBODY); /* A takes changes, but no contents. */
		OK(pair_unlink_name(&p.b, "film"));
		if (way == BY_REMOVAL)
			OK(pair_unlink_name(&p.b, "thesis"));
		if (way == IN_PLACE)
			pair_edit(&p.b, "thesis", fresh());
		else
			(void)pair_put(&p.b, way == BY_RENAME ? "new" : "thesis", fresh());
		if (way == BY_RENAME)
			OK(pair_rename(&p.b, "new", "thesis"));
		settle();
		pair_unlink(&p);
		set_disk(ROOMY, NOBODY);
		pass(40 * DAY_MS);
		assert_true(has_film(&p.a));
		set_disk(ROOMY, WAITS(FILE_BYTES));
		pass(10 * DAY_MS);
		assert_false(has_film(&p.a));
		assert_true(has_old(&p.a, "thesis"));
		pair_fini(&p);
	}
}

static void test_a_folder_that_is_not_kept_here_gives_up_no_hold(void **state)
{
	(void)state;
	lose_author();
	set_keeps(&p.a, false);
	set_disk(ROOMY, WAITS(FILE_BYTES));
	pass(10 * DAY_MS);
	assert_true(has_film(&p.a));
	/* The other folders must not spend their holds in the hope of this one. */
	assert_int_equal(node_collect_claim(p.a.node).held, 0);
}

static void test_the_warning_runs_while_the_author_sleeps(void **state)
{
	(void)state;
	lose_author();
	set_disk(ROOMY, (struct disk_claim){.lacks = 1, .for_all.any = 1});
	pass(10 * DAY_MS);
	assert_true(has_film(&p.a));
	set_disk(ROOMY, WAITS(1));
	settle();
	assert_false(has_film(&p.a));
}

static void test_a_stopped_keeper_claims_what_it_lacks_until_it_has_caught_up(void **state)
{
	(void)state;
	begin(false);
	set_disk(KEEP_FREE, NOBODY);
	(void)pair_put(&p.b, "letter", fresh());
	settle();
	assert_int_equal(node_collect_claim(p.a.node).for_all.supplied, FILE_BYTES);
	set_disk(KEEP_FREE, WAITS(FILE_BYTES - 1));
	assert_int_equal(node_cache_limits(p.a.node)->policy.withheld, FILE_BYTES - 1);
	set_disk(ROOMY, NOBODY);
	assert_int_equal(node_collect_claim(p.a.node).lacks, FILE_BYTES);
	assert_int_equal(node_collect_claim(p.a.node).for_all.any, 0);
	settle();
	assert_int_equal(node_collect_claim(p.a.node).lacks, 0);
}

static void test_a_restart_grants_no_further_reserve(void **state)
{
	const struct cache_policy half_taken = {
		.reserve = RESERVE,
		.usage = {.stored = RESERVE / 2, .available = KEEP_FREE + RESERVE / 2}};

	(void)state;
	begin(false);
	configure(
		(struct cache_policy){.reserve = RESERVE, .usage.available = KEEP_FREE + RESERVE});
	configure(half_taken);
	assert_true(cache_keeper_has_stopped(node_cache_limits(p.a.node)));
	configure(
		(struct cache_policy){0}); /* As at a start, only the index knows what was taken. */
	assert_int_equal(node_cache_limits(p.a.node)->taken, 0);
	configure(half_taken);
	assert_true(cache_keeper_has_stopped(node_cache_limits(p.a.node)));
}

static void test_a_folder_that_lacks_less_gets_half_of_the_rest_once(void **state)
{
	struct cache_policy policy = {.reserve = RESERVE, .usage.available = KEEP_FREE + RESERVE};

	(void)state;
	begin(false);
	configure(policy);
	policy.usage =
		(struct cache_usage){.stored = RESERVE / 3, .available = KEEP_FREE + RESERVE / 3};
	configure(policy); /* Another folder has taken a third, too. */
	assert_true(cache_keeper_has_stopped(node_cache_limits(p.a.node)));
	policy.disk.others = WAITS(ROOMY);
	configure(policy);
	assert_int_equal(cache_keeper_room(node_cache_limits(p.a.node)), RESERVE / 6);
	policy.usage.stored += RESERVE / 6;
	policy.usage.available -= RESERVE / 6;
	configure(policy);
	configure((struct cache_policy){0}); /* as at a start */
	configure(policy);
	assert_true(cache_keeper_has_stopped(node_cache_limits(p.a.node)));
}

static void test_a_keeper_is_outgrown_once_two_others_have_everything(void **state)
{
	(void)state;
	begin(true);
	set_disk(KEEP_FREE, NOBODY);
	assert_false(node_cache_is_outgrown(p.a.node));
	struct side *third = pair_add(&p, "third");

	pair_let_in(&p.a, third, ROLE_WRITER);
	(void)pair_connect(&p.a, &p.b);
	set_keeps(third, true);
	set_disk(KEEP_FREE, NOBODY);
	assert_true(node_cache_is_outgrown(p.a.node));
	(void)pair_put(&p.a, "letter", fresh()); /* A save in transit changes no message. */
	set_disk(KEEP_FREE, NOBODY);
	assert_true(node_cache_is_outgrown(p.a.node));
	pass(10 * DAY_MS);
	assert_true(node_cache_limits(p.a.node)->is_keeper); /* It never resigns by itself. */
	set_keeps(third, false);
	set_disk(KEEP_FREE, NOBODY);
	assert_false(node_cache_is_outgrown(p.a.node));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_own_history_yields_and_only_to_a_waiting_folder),
		PAIR_STEPS_TEST(test_own_history_yields_only_for_a_real_gain, &p),
		PAIR_STEPS_TEST(test_the_reserve_is_silent_until_a_file_waits, &p),
		cmocka_unit_test(test_only_history_that_has_yielded_is_not_fetched),
		PAIR_STEPS_TEST(
			test_a_lost_device_s_hold_goes_after_two_days_if_it_completes_a_folder, &p),
		cmocka_unit_test(test_the_last_readable_version_outlasts_the_hold),
		PAIR_STEPS_TEST(test_a_folder_that_is_not_kept_here_gives_up_no_hold, &p),
		PAIR_STEPS_TEST(test_the_warning_runs_while_the_author_sleeps, &p),
		PAIR_STEPS_TEST(test_a_stopped_keeper_claims_what_it_lacks_until_it_has_caught_up,
				&p),
		PAIR_STEPS_TEST(test_a_restart_grants_no_further_reserve, &p),
		PAIR_STEPS_TEST(test_a_folder_that_lacks_less_gets_half_of_the_rest_once, &p),
		PAIR_STEPS_TEST(test_a_keeper_is_outgrown_once_two_others_have_everything, &p),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
