// SPDX-License-Identifier: MIT
/* test_working_set.c - which changed files a device fetches by itself, and when */
#include "base/duration.h"
#include "pair.h"
#include "replica/db/schema.h"
#include "replica/parts/keeping/node_downloads.h"
#include "replica/retention/neighbour.h"
#include "replica/retention/rewritten.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define SIZE 20000
#define LARGE 100000
#define PLENTY (UINT64_C(1) << 40)

static void configure(struct side *s, int64_t days, uint64_t free_bytes)
{
	struct event ev = {.kind = EV_POLICY};

	ev.policy.working_set =
		(struct working_set_policy){days * 86400000, free_bytes, PLENTY, LARGE};
	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static struct inode_id inode_at(struct side *s, const char *name)
{
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	return entry.id;
}

/* Return new contents, which are valid until the next call. */
static struct bytes new_contents(void)
{
	static uint8_t data[SIZE];
	static uint32_t state;

	for (size_t i = 0; i < sizeof(data); i++) {
		state = state * 1664525 + 1013904223;
		data[i] = (uint8_t)(state >> 24);
	}
	return BYTES_OF(data);
}

static void replace(struct side *s, const char *name)
{
	(void)pair_put(s, "temporary", new_contents());
	assert_int_equal(pair_rename(s, "temporary", name), ERR_OK);
}

/* Open a file as the mount does, and return whether that had to be recorded. */
static bool use(struct side *s, const char *name)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = inode_at(s, name)};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
	assert_int_equal(pair_close(s, ev.open.file, false), ERR_OK);
	ev.kind = EV_USE;
	if (ev.open.needs_use)
		assert_int_equal(pair_step(s, &ev), ERR_OK);
	return ev.open.needs_use;
}

static bool is_local(struct side *s, const char *name)
{
	struct node_stat st;
	uint64_t local;

	assert_int_equal(node_stat(s->node, inode_at(s, name), 0, &st), ERR_OK);
	assert_int_equal(node_local_bytes(s->node, st.a.content, &local), ERR_OK);
	return local == st.size;
}

static struct node_keeping keeping(struct side *s)
{
	struct node_keeping k;

	node_keeping(s->node, &k);
	return k;
}

static uint32_t rows(struct side *s)
{
	static const uint8_t table[] = {TABLE_USED};
	struct bytes key = BYTES_OF(table), value;
	uint32_t count = 0;

	while (!kv_next_in(s->kv, key, 1, true, &key, &value))
		count++;
	return count;
}

/* Start with a file "f" of A that B has opened, but not read. */
static void begin(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	configure(&p->b, 14, PLENTY);
	(void)pair_put(&p->a, "f", new_contents());
	pair_run(p);
	assert_true(use(&p->b, "f"));
	assert_false(use(&p->b, "f"));
}

/* Restart B from its journal alone. */
static void restart(struct pair *p)
{
	pair_unlink(p);
	pair_stop(&p->b);
	pair_start(&p->b);
	configure(&p->b, 14, PLENTY);
	pair_link(p);
	pair_run(p);
}

static void test_a_use_expires(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	pair_wait(&p, 14 * DAY_USEC);
	replace(&p.a, "f");
	pair_run(&p);
	assert_true(is_local(&p.b, "f"));
	pair_wait(&p, DAY_USEC / 12); /* the download was no use */
	pair_edit(&p.a, "f", new_contents());
	pair_run(&p);
	assert_false(is_local(&p.b, "f"));
	pair_wait(&p, DAY_USEC);
	assert_true(use(&p.b, "f"));
	pair_run(&p);
	assert_int_equal(rows(&p.b), 4); /* two for the file, and two for its directory */
	configure(&p.b, 0, PLENTY);
	pair_run(&p);
	assert_int_equal(rows(&p.b), 0);
	assert_false(use(&p.b, "f"));
	pair_fini(&p);
}

static void test_a_use_survives_a_jump_of_the_clock(void **state)
{
	(void)state;
	for (int64_t days = -365; days <= 365; days += 730) {
		struct pair p;

		begin(&p);
		for (int back = 0; back < 2; back++) {
			p.b.skew_ms = back ? 0 : days * 86400000;
			restart(&p);
			pair_run(&p);
		}
		pair_link(&p);
		replace(&p.a, "f");
		pair_run(&p);
		assert_true(is_local(&p.b, "f"));
		pair_fini(&p);
	}
}

static void test_renames_and_restarts(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	restart(&p);
	assert_false(is_local(&p.b, "f")); /* it has not changed */
	assert_int_equal(pair_rename(&p.a, "f", "g"), ERR_OK);
	pair_run(&p);
	restart(&p);
	assert_int_equal(pair_unlink_name(&p.a, "g"), ERR_OK);
	pair_run(&p);
	(void)pair_put(&p.a, "g", new_contents());
	(void)pair_put(&p.a, "other", new_contents());
	pair_run(&p);
	assert_true(is_local(&p.b, "g"));
	assert_false(is_local(&p.b, "other"));
	pair_fini(&p);
}

/* The change arrives through a third device that does not have the contents. */
static void test_the_holder_is_away(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = pair_add(&p, "c");

	pair_let_in(&p.a, c, ROLE_WRITER);
	replace(&p.a, "f");
	pair_run(&p);
	pair_meet(c, &p.b);
	pair_run(&p);
	assert_false(keeping(&p.b).fetching);
	assert_int_equal(keeping(&p.b).used_unavailable, 1);
	(void)use(&p.b, "f");
	restart(&p);
	assert_int_equal(keeping(&p.b).used_unavailable, 1);
	pair_meet(&p.a, &p.b);
	pair_run(&p);
	assert_true(is_local(&p.b, "f"));
	assert_int_equal(keeping(&p.b).used_unavailable, 0);
	pair_fini(&p);
}

static void test_an_evicted_import_has_not_changed(void **state)
{
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct event evict = {.kind = EV_EVICT, .hold = {.inode = INODE_ROOT, .bytes = SIZE}};
	struct pair p;

	(void)state;
	begin(&p);
	assert_int_equal(pair_step(&p.a, &keep), ERR_OK);
	(void)pair_put(&p.b, "photo", new_contents());
	for (int seconds = 0; seconds < 10; seconds++) {
		if (seconds == 5)
			assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
		pair_wait(&p, 1000000);
		pair_run(&p);
	}
	assert_false(is_local(&p.b, "photo"));
	pair_unlink(&p);
	configure(&p.b, 15, PLENTY); /* This scans the set, as a restart does. */
	pair_run(&p);
	assert_int_equal(keeping(&p.b).used_unavailable, 0);
	pair_link(&p);
	pair_run(&p);
	assert_false(is_local(&p.b, "photo"));
	pair_edit(&p.a, "photo", new_contents());
	pair_run(&p);
	assert_true(is_local(&p.b, "photo"));
	pair_fini(&p);
}

static void test_downloads_share_the_free_space(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	(void)pair_put(&p.b, "g", new_contents());
	pair_run(&p);
	configure(&p.b, 14, SIZE * 3 / 2);
	replace(&p.a, "f");
	replace(&p.a, "g");
	pair_run(&p);
	pair_wait(&p, DAY_USEC / 24);
	pair_run(&p);
	assert_int_equal(is_local(&p.b, "f") + is_local(&p.b, "g"), 1);
	assert_int_equal(keeping(&p.b).used_no_space, 1);
	configure(&p.b, 14, SIZE * 3 / 2);
	pair_run(&p);
	assert_true(is_local(&p.b, "f") && is_local(&p.b, "g"));
	assert_int_equal(keeping(&p.b).used_no_space, 0);
	pair_fini(&p);
}

static void write_large(struct side *s, const char *name)
{
	const uint64_t file = pair_open(s, inode_at(s, name), true);

	for (uint64_t off = 0; off <= LARGE; off += SIZE)
		assert_int_equal(pair_write(s, file, off, new_contents()), ERR_OK);
	assert_int_equal(pair_close(s, file, true), ERR_OK);
	pair_run(s->pair);
}

static void test_a_large_file_must_have_been_read(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	write_large(&p.a, "f");
	assert_false(is_local(&p.b, "f"));
	(void)use(&p.b, "f");
	struct event fetch = {.kind = EV_FETCH, .hold.inode = inode_at(&p.b, "f")};

	assert_int_equal(pair_step(&p.b, &fetch), ERR_OK);
	pair_run(&p);
	write_large(&p.a, "f");
	assert_true(is_local(&p.b, "f"));
	pair_fini(&p);
}

static void test_downloads_respect_the_rate_limit(void **state)
{
	struct event ev = {.kind = EV_POLICY};
	struct pair p;

	(void)state;
	begin(&p);
	ev.policy.working_set = (struct working_set_policy){86400000, PLENTY, PLENTY, PLENTY};
	for (size_t i = 0; i < ARRAY_LEN(ev.policy.down); i++)
		ev.policy.down[i] = LARGE;
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	write_large(&p.a, "f");
	uint32_t ms = 0;

	for (; !is_local(&p.b, "f") && ms < 5000; ms += 10) {
		pair_wait(&p, 10000);
		pair_run(&p);
	}
	assert_in_range(ms, 800, 1500); /* the file has LARGE + SIZE bytes */
	pair_fini(&p);
}

static void test_each_reason_for_a_neighbour(void **state)
{
#define NEW .missing = 100, .changed_ms = 2, .used_since_ms = 1
	static const struct {
		struct neighbour_facts facts;
		enum neighbour_reason expected;
	} table[] = {
		{{NEW, .fits = true, .size = NEIGHBOUR_FILE_BYTES}, NEIGHBOUR_FETCH},
		{{NEW, .fits = true, .size = NEIGHBOUR_FILE_BYTES + 1}, NEIGHBOUR_TOO_LARGE},
		{{.missing = 1, .fits = true, .changed_ms = 1, .used_since_ms = 1},
		 NEIGHBOUR_OLDER_THAN_USE},
		{{NEW, .fits = true, .is_evicted = true}, NEIGHBOUR_EVICTED},
		{{NEW, .fits = false}, NEIGHBOUR_NO_SPACE},
		{{NEW, .fits = true, .charged_today = NEIGHBOUR_DAILY_BYTES - 100},
		 NEIGHBOUR_FETCH},
		{{NEW, .fits = true, .charged_today = NEIGHBOUR_DAILY_BYTES - 99},
		 NEIGHBOUR_OVER_BUDGET},
		{{NEW, .fits = true, .charged_today = NEIGHBOUR_DAILY_BYTES, .is_charged = true},
		 NEIGHBOUR_FETCH},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(table); i++)
		assert_int_equal(neighbour_judge(&table[i].facts), table[i].expected);
}

/* Let A write a new file a second later, and return whether B fetches it. */
static bool new_file_arrives(struct pair *p, const char *name)
{
	pair_wait(p, SECOND_USEC);
	(void)pair_put(&p->a, name, new_contents());
	pair_run(p);
	return is_local(&p->b, name);
}

static void test_neighbours_arrive_while_the_use_lasts(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	assert_true(new_file_arrives(&p, "first"));
	restart(&p);
	assert_true(new_file_arrives(&p, "second"));
	/* This one is older than the last open, but B was offline. */
	pair_unlink(&p);
	(void)pair_put(&p.a, "late", new_contents());
	pair_wait(&p, DAY_USEC);
	assert_true(use(&p.b, "f"));
	pair_link(&p);
	pair_run(&p);
	assert_true(is_local(&p.b, "late"));
	configure(&p.b, 14, SIZE / 2);
	assert_false(new_file_arrives(&p, "without space"));
	assert_int_equal(keeping(&p.b).used_no_space, 0); /* It asks for no eviction. */
	configure(&p.b, 14, PLENTY);
	pair_wait(&p, 15 * DAY_USEC);
	assert_false(new_file_arrives(&p, "after the use"));
	(void)pair_put(&p.b, "created here", new_contents());
	assert_false(new_file_arrives(&p, "after a creation"));
	pair_unlink(&p);
	(void)pair_put(&p.a, "before the open", new_contents());
	pair_wait(&p, SECOND_USEC);
	assert_true(use(&p.b, "f"));
	pair_link(&p);
	assert_true(new_file_arrives(&p, "after the open"));
	assert_false(is_local(&p.b, "before the open"));
	pair_fini(&p);
}

static void test_a_neighbour_waits_for_an_unmetered_line(void **state)
{
	struct event ev = {.kind = EV_POLICY};
	struct pair p;

	(void)state;
	begin(&p);
	ev.policy.working_set = (struct working_set_policy){14 * DAY_MS, PLENTY, PLENTY, LARGE};
	ev.policy.metered = (struct metered_policy){true, false, LARGE};
	assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	p.b.rtt_usec = 40000;
	p.b.is_far = true;
	pair_meet(&p.a, &p.b);
	assert_false(new_file_arrives(&p, "invitation"));
	configure(&p.b, 14, PLENTY);
	pair_run(&p);
	assert_true(is_local(&p.b, "invitation"));
	pair_fini(&p);
}

static void pass_seconds(struct pair *p, int count)
{
	for (pair_run(p); count--; pair_run(p))
		pair_wait(p, SECOND_USEC);
}

static void test_an_evicted_neighbour_stays_evicted(void **state)
{
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	(void)state;
	begin(&p);
	assert_int_equal(pair_step(&p.a, &keep), ERR_OK);
	assert_true(new_file_arrives(&p, "by the cache"));
	pass_seconds(&p, 5);
	struct event evict = {.kind = EV_EVICT, .hold = {.inode = INODE_ROOT, .bytes = SIZE}};

	assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
	pass_seconds(&p, 5);
	configure(&p.b, 15, PLENTY); /* This scans the set. */
	pass_seconds(&p, 5);
	assert_false(is_local(&p.b, "by the cache"));

	assert_true(new_file_arrives(&p, "by the user"));
	pass_seconds(&p, 5);
	evict.hold.inode = inode_at(&p.b, "by the user");
	evict.hold.bytes = UINT64_MAX;
	assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
	pass_seconds(&p, 5);
	for (int round = 0; round < 2; round++) {
		pair_edit(&p.a, "by the user", new_contents());
		pass_seconds(&p, 1);
		assert_false(is_local(&p.b, "by the user"));
		pair_unlink(&p); /* B never sees this temporary name, which would be a new file. */
		replace(&p.a, "by the user");
		pair_link(&p);
		pass_seconds(&p, 1);
		assert_false(is_local(&p.b, "by the user"));
		restart(&p);
	}
	pair_fini(&p);
}

static void test_an_evicted_file_does_not_return_under_a_temporary_name(void **state)
{
	static const char *const names[] = {"a.txt.new", "a.txt.tmp.4711", ".a.txt.Xy12Zw"};
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	(void)state;
	begin(&p);
	assert_int_equal(pair_step(&p.a, &keep), ERR_OK);
	assert_true(new_file_arrives(&p, "a.txt"));
	pass_seconds(&p, 5);
	struct event evict = {.kind = EV_EVICT,
			      .hold = {.inode = inode_at(&p.b, "a.txt"), .bytes = UINT64_MAX}};

	assert_int_equal(pair_step(&p.b, &evict), ERR_OK);
	pass_seconds(&p, 5);
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		(void)new_file_arrives(&p, names[i]);
		assert_int_equal(pair_rename(&p.a, names[i], "a.txt"), ERR_OK);
		pass_seconds(&p, 1);
		assert_false(is_local(&p.b, "a.txt"));
	}
	assert_true(new_file_arrives(&p, "a.pdf"));
	assert_false(new_file_arrives(&p, names[0]));
	assert_int_equal(pair_rename(&p.a, names[0], "b.txt"), ERR_OK);
	pass_seconds(&p, 1);
	assert_true(is_local(&p.b, "b.txt"));
	pair_fini(&p);
}

static void test_a_directory_has_a_daily_budget(void **state)
{
	static uint8_t data[NEIGHBOUR_FILE_BYTES];
	const uint32_t fitting = NEIGHBOUR_DAILY_BYTES / sizeof(data);
	uint32_t chunks = 0;
	struct pair p;

	(void)state;
	begin(&p);
	pair_wait(&p, DAY_USEC); /* The files below all arrive at this moment. */
	for (uint32_t i = 0; i <= fitting; i++) {
		const char name[] = {(char)('A' + i), 0};

		for (size_t at = 0; at < sizeof(data); at += PAIR_CHUNK)
			memcpy(data + at, &(uint32_t){++chunks}, sizeof(chunks));
		(void)pair_put(&p.a, name, BYTES_OF(data));
		pair_run(&p);
		assert_int_equal(is_local(&p.b, name), i < fitting);
	}
	pair_wait(&p, DAY_USEC);
	assert_true(new_file_arrives(&p, "tomorrow"));
	pair_fini(&p);
}

static void test_a_run_of_directories_ends_with_a_pause(void **state)
{
	struct neighbour_run run = {0};
	uint64_t now = 0;

	(void)state;
	for (uint32_t i = 0; i < 3 * NEIGHBOUR_RUN_DIRECTORIES; i++) {
		now += NEIGHBOUR_PAUSE_USEC - 1;
		assert_int_equal(neighbour_run_admit(&run, now), i < NEIGHBOUR_RUN_DIRECTORIES);
	}
	assert_true(neighbour_run_admit(&run, now + NEIGHBOUR_PAUSE_USEC));
}

static void test_each_reason_for_a_rewritten_file(void **state)
{
	static const struct {
		struct rewritten_facts facts;
		enum rewritten_reason reason;
	} rows[] = {
		{{.cost_bytes = 99, .limit_bytes = 100}, REWRITTEN_BELOW_LIMIT},
		{{.cost_bytes = 99}, REWRITTEN_BELOW_LIMIT},
		{{.cost_bytes = 100, .limit_bytes = 100}, REWRITTEN_WAITS},
		{{.cost_bytes = 100, .limit_bytes = 100, .is_held = true}, REWRITTEN_HELD},
		{{.cost_bytes = 100, .limit_bytes = 100, .command_waits = true}, REWRITTEN_AWAITED},
		{{.cost_bytes = 1, .limit_bytes = 1, .unchanged_ms = HOUR_MS - 1}, REWRITTEN_WAITS},
		{{.cost_bytes = 1, .limit_bytes = 1, .unchanged_ms = HOUR_MS}, REWRITTEN_QUIET},
		{{.cost_bytes = 1, .limit_bytes = 1, .unchanged_ms = -HOUR_MS}, REWRITTEN_WAITS},
		{{.cost_bytes = 1, .limit_bytes = 1, .unchanged_ms = -DAY_MS}, REWRITTEN_MISDATED},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(rewritten_judge(&rows[i].facts), rows[i].reason);
}

/* Let the third download of a file on B reach the limit. */
static void limit_rewrites(struct pair *p, bool command_waits)
{
	struct event ev = {.kind = EV_POLICY};

	ev.policy.working_set = (struct working_set_policy){14 * DAY_MS, PLENTY, PLENTY, LARGE};
	ev.policy.rewritten = (struct rewritten_policy){SIZE * 5 / 2, command_waits};
	assert_int_equal(pair_step(&p->b, &ev), ERR_OK);
	pair_run(p);
}

static bool is_named_as_rewritten(struct side *s)
{
	struct inode_id file = {0, 0};

	return node_downloads_next_rewritten(s->node, &file) && inode_equal(file, inode_at(s, "f"));
}

/* Save "f" on A, and return true if B has downloaded it.  Otherwise B must name it. */
static bool save_arrives(struct pair *p, bool in_place)
{
	if (in_place)
		pair_edit(&p->a, "f", new_contents());
	else
		replace(&p->a, "f");
	pair_run(p);
	assert_int_equal(is_named_as_rewritten(&p->b), !is_local(&p->b, "f"));
	return is_local(&p->b, "f");
}

static void reach_the_limit(struct pair *p, bool in_place)
{
	for (int save = 0; save < 5; save++)
		assert_int_equal(save_arrives(p, in_place), save < 3);
}

static void test_a_rewritten_file_waits_for_a_quiet_hour(void **state)
{
	(void)state;
	for (int in_place = 0; in_place < 2; in_place++) {
		struct pair p;

		begin(&p);
		limit_rewrites(&p, false);
		reach_the_limit(&p, in_place);
		pair_wait(&p, HOUR_MS * 500);
		assert_false(save_arrives(&p, in_place));
		pair_wait(&p, HOUR_MS * 1000 - SECOND_USEC);
		pair_run(&p);
		assert_false(is_local(&p.b, "f"));
		pair_wait(&p, 2 * SECOND_USEC);
		pair_run(&p);
		assert_true(is_local(&p.b, "f"));
		assert_false(is_named_as_rewritten(&p.b));
		assert_false(save_arrives(&p, in_place));
		pair_fini(&p);
	}
}

static void test_an_open_or_a_command_fetches_a_rewritten_file(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	limit_rewrites(&p, false);
	reach_the_limit(&p, false);
	limit_rewrites(&p, true);
	assert_true(is_local(&p.b, "f"));
	limit_rewrites(&p, false);
	assert_true(use(&p.b, "f"));
	reach_the_limit(&p, false);
	assert_true(use(&p.b, "f"));
	pair_run(&p);
	assert_true(is_local(&p.b, "f"));
	assert_true(save_arrives(&p, false));
	pair_fini(&p);
}

/* Otherwise a large download needs most of an earlier version to be here. */
static void test_a_rewritten_file_outlasts_its_last_local_version(void **state)
{
	struct event all_are_large = {
		.kind = EV_POLICY,
		.policy = {.working_set = {14 * DAY_MS, PLENTY, PLENTY, SIZE / 2},
			   .rewritten = {SIZE * 5 / 2, false}}};
	struct event collect = {.kind = EV_COLLECT, .collect.request.trust_clock = true};
	struct event keep = {.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct pair p;

	(void)state;
	begin(&p);
	assert_int_equal(pair_step(&p.a, &keep), ERR_OK);
	limit_rewrites(&p, false);
	reach_the_limit(&p, true);
	assert_int_equal(pair_step(&p.b, &all_are_large), ERR_OK);
	pass_seconds(&p, 120);
	assert_int_equal(pair_step(&p.b, &collect), ERR_OK);
	pass_seconds(&p, 10);
	assert_false(save_arrives(&p, true));
	pair_wait(&p, HOUR_MS * 1000 + SECOND_USEC);
	pair_run(&p);
	assert_true(is_local(&p.b, "f"));
	pair_fini(&p);
}

static void test_a_pinned_file_has_no_limit(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	limit_rewrites(&p, false);
	reach_the_limit(&p, true);
	struct event pin = {.kind = EV_PIN, .hold = {.inode = inode_at(&p.b, "f"), .yes = true}};

	assert_int_equal(pair_step(&p.b, &pin), ERR_OK);
	assert_false(is_named_as_rewritten(&p.b));
	assert_true(save_arrives(&p, true));
	pair_fini(&p);
}

/* The cost of a download counts even if another file has taken the name before it ends. */
static void test_saves_that_outrun_their_downloads_count(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	limit_rewrites(&p, false);
	struct event slow = {.kind = EV_POLICY};

	for (size_t i = 0; i < ARRAY_LEN(slow.policy.up); i++)
		slow.policy.up[i] = SIZE / 10;
	assert_int_equal(pair_step(&p.a, &slow), ERR_OK);
	for (int save = 0; save < 3; save++) {
		replace(&p.a, "f");
		pair_run(&p);
		assert_false(is_local(&p.b, "f"));
	}
	assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_POLICY}), ERR_OK);
	pair_wait(&p, SECOND_USEC);
	pair_run(&p);
	assert_false(save_arrives(&p, false));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_use_expires),
		cmocka_unit_test(test_a_use_survives_a_jump_of_the_clock),
		cmocka_unit_test(test_renames_and_restarts),
		cmocka_unit_test(test_the_holder_is_away),
		cmocka_unit_test(test_an_evicted_import_has_not_changed),
		cmocka_unit_test(test_downloads_share_the_free_space),
		cmocka_unit_test(test_a_large_file_must_have_been_read),
		cmocka_unit_test(test_downloads_respect_the_rate_limit),
		cmocka_unit_test(test_each_reason_for_a_neighbour),
		cmocka_unit_test(test_neighbours_arrive_while_the_use_lasts),
		cmocka_unit_test(test_a_neighbour_waits_for_an_unmetered_line),
		cmocka_unit_test(test_an_evicted_neighbour_stays_evicted),
		cmocka_unit_test(test_an_evicted_file_does_not_return_under_a_temporary_name),
		cmocka_unit_test(test_a_directory_has_a_daily_budget),
		cmocka_unit_test(test_each_reason_for_a_rewritten_file),
		cmocka_unit_test(test_a_rewritten_file_waits_for_a_quiet_hour),
		cmocka_unit_test(test_an_open_or_a_command_fetches_a_rewritten_file),
		cmocka_unit_test(test_a_rewritten_file_outlasts_its_last_local_version),
		cmocka_unit_test(test_a_pinned_file_has_no_limit),
		cmocka_unit_test(test_saves_that_outrun_their_downloads_count),
		cmocka_unit_test(test_a_run_of_directories_ends_with_a_pause),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
