// SPDX-License-Identifier: MIT
/* test_metered.c - what a laptop downloads on a metered connection, and what it says meanwhile */
#include "base/duration.h"
#include "pair.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_complete.h"
#include "replica/parts/keeping/node_downloads.h"
#include "replica/transfer/metered.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define LARGE (4 * PAIR_CHUNK) /* the largest file that comes through a tunnel */
#define SMALL (PAIR_CHUNK / 2)
#define PLENTY (UINT64_C(1) << 40)

static struct pair pair;
static struct side *const nas = &pair.a, *const laptop = &pair.b;

static void the_table(void **state)
{
	/* For each request, the paths are near, far and tunnel. */
	static const struct {
		enum metered_purpose purpose;
		uint64_t file_bytes;
		bool allowed[2][3]; /* if no other keeper has the file, and if one has */
		bool allowed_for_command[3];
	} rows[] = {
		{METERED_NEEDED, PLENTY, {{1, 1, 1}, {1, 1, 1}}, {1, 1, 1}},
		{METERED_HELD, LARGE, {{1, 1, 1}, {1, 1, 1}}, {1, 1, 1}},
		{METERED_HELD, LARGE + 1, {{1, 1, 0}, {1, 0, 0}}, {1, 1, 1}},
		{METERED_PREFETCH, 1, {{1, 0, 0}, {1, 0, 0}}, {1, 0, 0}},
	};
	const struct metered_policy off = {false, false, LARGE}, on = {true, false, LARGE},
				    awaited = {true, true, LARGE};

	(void)state;
	for (size_t cell = 0; cell < ARRAY_LEN(rows) * 6; cell++) {
		const size_t k = cell / 6;
		const enum metered_path path = cell % 3;
		const bool is_copied = cell / 3 % 2;
		const struct metered_request request = {rows[k].purpose, rows[k].file_bytes, {0}};
		const bool allowed = rows[k].allowed[is_copied][path];

		assert_true(metered_allows(&off, request, path, is_copied));
		assert_int_equal(metered_allows(&on, request, path, is_copied), allowed);
		assert_int_equal(metered_allows(&awaited, request, path, is_copied),
				 rows[k].allowed_for_command[path]);
		for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
			const struct metered_request both = metered_combine(
				request,
				(struct metered_request){rows[i].purpose, rows[i].file_bytes, {0}});

			assert_int_equal(metered_allows(&on, both, path, is_copied),
					 allowed || rows[i].allowed[is_copied][path]);
		}
	}
}

static void a_current_file_decides_for_a_shared_block(void **state)
{
	const struct metered_request old = {METERED_HELD, LARGE + 1, {0, 0}},
				     current = {METERED_HELD, PLENTY, {1, 2}};

	(void)state;
	assert_true(inode_equal(metered_combine(old, current).file, current.file));
	assert_true(inode_equal(metered_combine(current, old).file, current.file));
}

/* Run until nothing is due at once. */
static void run(void)
{
	pair_run(&pair);
	for (unsigned ticks = 0; node_deadline(laptop->node) <= pair.now; ticks++) {
		assert_true(ticks < 100);
		pair_wait(&pair, 1);
		pair_run(&pair);
	}
}

static void pass(unsigned seconds)
{
	while (seconds--) {
		pair_wait(&pair, SECOND_USEC);
		run();
	}
}

static void set_policy_of(struct side *side, bool is_metered, bool command_waits)
{
	struct event ev = {.kind = EV_POLICY};

	ev.policy.working_set = (struct working_set_policy){14 * DAY_MS, PLENTY, PLENTY, PLENTY};
	ev.policy.metered = (struct metered_policy){is_metered, command_waits, LARGE};
	OK(pair_step(side, &ev));
	run();
}

static void set_policy(bool is_metered, bool command_waits)
{
	set_policy_of(laptop, is_metered, command_waits);
}

static void connect_over(enum metered_path path)
{
	laptop->rtt_usec = path == METERED_NEAR ? 1000 : 40000;
	laptop->is_far = path != METERED_NEAR;
	laptop->has_tunnel = path == METERED_TUNNEL;
	pair_meet(nas, laptop);
	run();
}

static int set_up(void **state)
{
	(void)state;
	pair_init_checkpoints(&pair, ROLE_WRITER, 1U << 30);
	connect_over(METERED_TUNNEL);
	set_policy(true, false);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	pair_fini(&pair);
	return 0;
}

static struct bytes new_contents(uint32_t size)
{
	static uint8_t data[LARGE + 1];
	static uint32_t chunks;

	for (uint32_t at = 0; at + 4 <= size; at += PAIR_CHUNK)
		bytes_put_u32(data + at, ++chunks);
	return (struct bytes){data, size};
}

static struct inode_id save(struct side *side, const char *name, uint32_t size)
{
	const struct inode_id file = pair_put(side, name, new_contents(size));

	run();
	return file;
}

static void hold(struct side *side, enum event_kind kind, struct inode_id id, bool yes)
{
	OK(pair_step(side, &(struct event){.kind = kind, .hold = {.inode = id, .yes = yes}}));
	run();
}

static bool has(struct side *side, struct inode_id file)
{
	struct node_stat st;
	uint64_t local;

	OK(node_stat(side->node, file, 0, &st));
	OK(node_local_bytes(side->node, st.a.content, &local));
	return local == st.size;
}

static struct node_keeping keeping(struct side *side)
{
	struct node_keeping k;

	node_keeping(side->node, &k);
	return k;
}

static bool is_confirmed(struct inode_id file)
{
	return node_holds(nas->node, file, &laptop->config.device.pub) == COPY_PROMISED;
}

/* Check that a kept or pinned file waits, and that only the metered connection is blamed. */
static void check_waiting(struct inode_id file)
{
	const struct node_keeping k = keeping(laptop);

	assert_false(has(laptop, file) || is_confirmed(file));
	assert_true(node_downloads_is_postponed(laptop->node, file));
	assert_true(node_downloads_is_postponed(laptop->node, INODE_ROOT));
	assert_int_equal(node_downloads_count_postponed(laptop->node), 1);
	assert_true(k.has_postponed && !k.fetching && !k.lacking && !k.wants);
	assert_false(node_downloads_has_everything(laptop->node));
	assert_false(node_complete_is_current(laptop->node, DUTY_KEEPS)); /* for the next start */
	assert_false(node_misses(laptop->node, file, &laptop->config.device.pub));
	assert_false(node_misses(nas->node, file, &laptop->config.device.pub));
	assert_int_equal(keeping(nas).complete, 0);
}

static void check_arrived(struct inode_id file)
{
	assert_true(has(laptop, file));
	assert_false(node_downloads_is_postponed(laptop->node, INODE_ROOT));
}

static void read_all(struct inode_id file, uint32_t size)
{
	const uint64_t open = pair_open(laptop, file, false);
	struct wr bytes = {0};

	for (unsigned tries = 0; pair_read(laptop, open, 0, size, 1, &bytes) == ERR_AGAIN;
	     tries++) {
		assert_true(tries < 8);
		run();
		laptop->woken_count = 0;
	}
	assert_int_equal(bytes.len, size);
	wr_fini(&bytes);
	OK(pair_close(laptop, open, false));
}

static void a_waiting_file_is_no_copy(void **state)
{
	(void)state;
	hold(laptop, EV_KEEP, INODE_ROOT, true);
	hold(laptop, EV_PIN, INODE_ROOT, true);
	const struct inode_id film = save(nas, "film", LARGE + 1);
	const struct inode_id text = save(nas, "text", LARGE);

	pass(30);
	check_waiting(film);
	assert_true(has(laptop, text) && is_confirmed(text));
	set_policy(false, false);
	check_arrived(film);
	pass(2);
	assert_true(is_confirmed(film));
	assert_int_equal(keeping(nas).complete, 1);
}

static void a_restart_does_not_forget_it(void **state)
{
	(void)state;
	for (unsigned k = 0; k < 2; k++) {
		const enum event_kind kind = k ? EV_KEEP : EV_PIN;

		set_policy(true, false);
		hold(laptop, kind, INODE_ROOT, true);
		const struct inode_id film = save(nas, k ? "kept" : "pinned", LARGE + 1);

		pass(3);
		check_waiting(film);
		pair_unlink(&pair);
		pair_stop(laptop);
		pair_start(laptop);
		connect_over(METERED_TUNNEL);
		check_arrived(film);
		hold(laptop, kind, INODE_ROOT, false);
	}
}

static void each_reason_ends_the_wait_at_once(void **state)
{
	enum { COMMAND, FETCH, READ, OTHER_PATH, UNPIN, REMOVAL, OFFLINE, REASONS };

	(void)state;
	for (unsigned reason = 0; reason < REASONS; reason++) {
		const char name[] = {(char)('a' + reason), 0};

		set_policy(true, false);
		connect_over(METERED_TUNNEL);
		const struct inode_id film = save(nas, name, LARGE + 1);

		hold(laptop, EV_PIN, film, true);
		pass(20);
		check_waiting(film);
		if (reason == COMMAND)
			set_policy(true, true);
		if (reason == FETCH)
			hold(laptop, EV_FETCH, film, true);
		if (reason == READ)
			read_all(film, LARGE + 1);
		if (reason == OTHER_PATH)
			connect_over(METERED_FAR);
		if (reason == UNPIN)
			hold(laptop, EV_PIN, film, false);
		if (reason == REMOVAL)
			OK(pair_unlink_name(nas, name));
		if (reason == OFFLINE)
			pair_unlink(&pair);
		run();
		assert_false(keeping(laptop).has_postponed);
		if (reason != REMOVAL)
			assert_int_equal(has(laptop, film), reason <= OTHER_PATH);
	}
}

static struct inode_id change_used_file(struct side *writer, const char *name)
{
	const struct inode_id file = save(writer, name, SMALL);

	pass(5);
	OK(pair_step(laptop, &(struct event){.kind = EV_USE, .open.inode = file}));
	pair_edit(writer, name, new_contents(SMALL));
	pass(5);
	return file;
}

static void used_files_come_only_from_nearby(void **state)
{
	(void)state;
	connect_over(METERED_FAR);
	const struct inode_id file = change_used_file(nas, "used");

	set_policy(true, true);
	pass(5);
	const struct node_keeping k = keeping(laptop);

	assert_true(!has(laptop, file) && node_downloads_is_postponed(laptop->node, file));
	assert_true(k.used_postponed == 1 && !k.used_unavailable && !k.used_no_space);
	assert_false(k.fetching || k.has_postponed);
	connect_over(METERED_NEAR);
	check_arrived(file);
}

/* The nearby device lacks the file at first, and could forward it from the NAS. */
static void a_neighbour_on_the_hotspot_is_no_way_around(void **state)
{
	struct side *tablet = pair_add(&pair, "tablet");

	(void)state;
	pair_let_in(nas, tablet, ROLE_WRITER);
	pair_meet(nas, tablet);
	run();
	(void)pair_connect(laptop, tablet);
	run();
	const struct inode_id file = change_used_file(nas, "used");

	pass(5);
	assert_false(has(laptop, file));
	assert_int_equal(keeping(laptop).used_postponed, 1);
	hold(tablet, EV_FETCH, file, true);
	pass(10);
	check_arrived(file);
}

static void reading_fetches_no_other_files(void **state)
{
	(void)state;
	for (unsigned is_metered = 0; is_metered < 2; is_metered++) {
		struct inode_id files[16];
		char name[16];

		set_policy(is_metered, false);
		for (unsigned k = 0; k < ARRAY_LEN(files); k++) {
			(void)snprintf(name, sizeof(name), "%u-%02u", is_metered, k);
			files[k] = save(nas, name, SMALL);
		}
		for (unsigned k = 0; k < 8; k++)
			read_all(files[k], SMALL);
		run();
		assert_int_equal(has(laptop, files[8]), !is_metered);
	}
}

static void changes_are_sent(void **state)
{
	(void)state;
	hold(nas, EV_KEEP, INODE_ROOT, true);
	assert_true(has(nas, save(laptop, "film", LARGE + 1)));
}

static void large_old_versions_follow_later(void **state)
{
	struct node_counts counts[3];

	(void)state;
	(void)save(nas, "film", LARGE + 1);
	pass(5);
	OK(pair_unlink_name(nas, "film"));
	pass(5);
	node_counts(laptop->node, &counts[0]);
	hold(laptop, EV_KEEP, INODE_ROOT, true);
	pass(3);
	node_counts(laptop->node, &counts[1]);
	assert_int_equal(counts[1].piece_bytes, counts[0].piece_bytes);
	assert_false(keeping(laptop).fetching);
	set_policy(false, false);
	node_counts(laptop->node, &counts[2]);
	assert_true(counts[2].piece_bytes - counts[1].piece_bytes > LARGE);
}

/* ---- paths other than a tunnel ---- */

static void keep_on_both(void)
{
	connect_over(METERED_FAR);
	hold(nas, EV_KEEP, INODE_ROOT, true);
	hold(laptop, EV_KEEP, INODE_ROOT, true);
	pass(5);
}

static uint64_t stored_bytes(struct side *side)
{
	struct node_counts counts;

	node_counts(side->node, &counts);
	return counts.piece_bytes;
}

static struct side *add_desktop(void)
{
	struct side *desktop = pair_add(&pair, "desktop");

	pair_let_in(nas, desktop, ROLE_WRITER);
	desktop->rtt_usec = nas->rtt_usec = laptop->rtt_usec;
	desktop->is_far = nas->is_far = true;
	return desktop;
}

static void a_file_of_another_keeper_waits(void **state)
{
	enum { COMMAND, HOME, MORE_COPIES, KEEPER_STOPS, REASONS };

	(void)state;
	for (unsigned reason = 0; reason < REASONS; reason++) {
		const char name[] = {(char)('a' + reason), 0};

		set_policy(true, false);
		keep_on_both();
		const uint64_t before = stored_bytes(laptop);
		const struct inode_id film = save(nas, name, LARGE + 1);

		pass(20);
		check_waiting(film);
		assert_int_equal(stored_bytes(laptop), before);
		if (reason == COMMAND)
			set_policy(true, true);
		if (reason == HOME)
			connect_over(METERED_NEAR);
		if (reason == MORE_COPIES)
			OK(pair_step(nas, &(struct event){.kind = EV_COPIES, .hold.copies = 2}));
		if (reason == KEEPER_STOPS)
			hold(nas, EV_KEEP, INODE_ROOT, false);
		run();
		check_arrived(film);
		OK(pair_step(nas, &(struct event){.kind = EV_COPIES, .hold.copies = 1}));
	}
}

static void the_only_keeper_does_not_wait(void **state)
{
	(void)state;
	connect_over(METERED_FAR);
	hold(laptop, EV_KEEP, INODE_ROOT, true);
	check_arrived(save(nas, "film", LARGE + 1));
}

/* The NAS is connected, and keeps the folder too, but hears nothing. */
static void a_file_that_no_keeper_has_does_not_wait(void **state)
{
	(void)state;
	keep_on_both();
	struct side *desktop = add_desktop();

	(void)pair_connect(laptop, desktop);
	connect_over(METERED_FAR);
	nas->deaf = true;
	const struct inode_id film = save(desktop, "film", LARGE + 1);

	pass(5);
	check_arrived(film);
}

/* The laptop begins to download before the NAS has the file. */
static struct inode_id download_before_promise(bool forwards)
{
	struct event slow = {.kind = EV_POLICY, .policy.metered = {true, false, LARGE}};

	keep_on_both();
	struct side *desktop = add_desktop();

	(void)pair_connect(laptop, desktop);
	connect_over(METERED_FAR);
	slow.policy.down[RATELIMIT_WAN] = PAIR_CHUNK / 4;
	slow.policy.no_relay = !forwards;
	OK(pair_step(laptop, &slow));
	const struct inode_id film = save(desktop, "film", LARGE + 1);

	assert_true(keeping(laptop).fetching);
	(void)pair_connect(nas, desktop);
	pass(60);
	return film;
}

static void a_promise_stops_the_download(void **state)
{
	(void)state;
	check_waiting(download_before_promise(false));
}

/* The NAS asks the laptop to forward the blocks before it meets the desktop. */
static void a_promise_stops_a_forwarded_download(void **state)
{
	(void)state;
	const struct inode_id film = download_before_promise(true);

	pass(FETCH_GUESSED_BYTES / (PAIR_CHUNK / 4)); /* The rate limit charges that for a block. */
	check_waiting(film);
}

static void a_keeper_counts_as_the_author_before_its_promise(void **state)
{
	(void)state;
	keep_on_both();
	(void)save(nas, "first", LARGE + 1);
	const struct inode_id film = save(nas, "film", LARGE + 1);

	assert_int_equal(node_holds(laptop->node, film, &nas->config.device.pub), COPY_ASSIGNED);
	assert_true(node_downloads_is_postponed(laptop->node, film));
}

/* The desktop has a copy, and the NAS is gone before it has confirmed its own file. */
static void an_absent_author_does_not_count(void **state)
{
	(void)state;
	keep_on_both();
	struct side *desktop = add_desktop();

	hold(desktop, EV_PIN, INODE_ROOT, true);
	pass(5);
	(void)save(nas, "first", SMALL); /* The next promise has to wait. */
	const struct inode_id film = save(nas, "film", LARGE + 1);

	assert_true(has(desktop, film));
	pair_meet(desktop, laptop);
	pass(5);
	assert_int_equal(node_holds(laptop->node, film, &nas->config.device.pub), COPY_ASSIGNED);
	check_arrived(film);
}

static void two_keepers_do_not_wait_for_each_other(void **state)
{
	(void)state;
	keep_on_both();
	struct side *desktop = add_desktop();

	pair_meet(nas, desktop);
	(void)pair_connect(laptop, desktop);
	connect_over(METERED_FAR);
	set_policy_of(nas, true, false);
	pass(5);
	const struct inode_id film = save(desktop, "film", LARGE + 1);

	pass(5);
	assert_true(has(laptop, film) || has(nas, film));
}

static void a_removed_file_is_not_fetched_as_an_old_version(void **state)
{
	(void)state;
	keep_on_both();
	const uint64_t before = stored_bytes(laptop);

	(void)save(nas, "film", LARGE + 1);
	pass(5);
	OK(pair_unlink_name(nas, "film"));
	pass(5);
	assert_int_equal(stored_bytes(laptop), before);
	set_policy(false, false);
	assert_true(stored_bytes(laptop) - before > LARGE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_table),
		cmocka_unit_test(a_current_file_decides_for_a_shared_block),
		TEST(a_waiting_file_is_no_copy),
		TEST(a_restart_does_not_forget_it),
		TEST(each_reason_ends_the_wait_at_once),
		TEST(used_files_come_only_from_nearby),
		TEST(a_neighbour_on_the_hotspot_is_no_way_around),
		TEST(reading_fetches_no_other_files),
		TEST(changes_are_sent),
		TEST(large_old_versions_follow_later),
		TEST(a_file_of_another_keeper_waits),
		TEST(the_only_keeper_does_not_wait),
		TEST(a_file_that_no_keeper_has_does_not_wait),
		TEST(a_promise_stops_the_download),
		TEST(a_promise_stops_a_forwarded_download),
		TEST(a_keeper_counts_as_the_author_before_its_promise),
		TEST(an_absent_author_does_not_count),
		TEST(two_keepers_do_not_wait_for_each_other),
		TEST(a_removed_file_is_not_fetched_as_an_old_version),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
