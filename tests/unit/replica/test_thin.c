// SPDX-License-Identifier: MIT
/* test_thin.c - old versions are thinned to instants that are common to the whole tree */
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "pair.h"
#include "replica/tree/query/past.h"
#include "replica/tree/view/thin.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define START INT64_C(1793000000000) /* the wall time of a pair's time 0 */
#define MINUTE INT64_C(60000)
#define HOUR HOUR_MS
#define DAY DAY_MS
#define MIDNIGHT (START - START % DAY + DAY)
#define GONE (-1)

static int64_t now(const struct pair *p)
{
	return START + (int64_t)(p->now / 1000);
}

static void wait_until(struct pair *p, int64_t ms)
{
	while (now(p) < ms) {
		pair_wait(p, (uint64_t)MIN(ms - now(p), HOUR / 2) * 1000);
		pair_run(p);
	}
}

static void restart(struct side *s, int64_t keep_ms)
{
	pair_stop(s);
	s->config.keep_ms = keep_ms;
	pair_start(s);
}

static void begin(struct pair *p, enum role second, int64_t keep_ms)
{
	pair_init(p, second);
	restart(&p->a, keep_ms);
	if (second) {
		restart(&p->b, keep_ms);
		pair_link(p);
	}
	wait_until(p, MIDNIGHT - 5 * MINUTE);
}

/* A version holds the time of its save. */
static void edit(struct side *s, const char *name)
{
	const int64_t ms = now(s->pair);
	const struct bytes content = {(const uint8_t *)&ms, sizeof(ms)};
	struct shown entry;

	if (pair_lookup(s, name, &entry))
		(void)pair_put(s, name, content);
	else
		pair_edit(s, name, content);
}

static void save_by_rename(struct side *s, const char *name)
{
	edit(s, "tmp");
	assert_int_equal(pair_rename(s, "tmp", name), ERR_OK);
}

static int64_t time_in(const struct past_version *v)
{
	struct manifest m;
	int64_t ms;

	assert_int_equal(manifest_decode(past_bytes(v), &m), ERR_OK);
	assert_int_equal(m.size, sizeof(ms));
	memcpy(&ms, m.data.at, sizeof(ms));
	return ms;
}

/* Return the version that a name showed at a time, or GONE. */
static int64_t version_at(struct side *s, const char *name, int64_t ms)
{
	struct view *v = node_view(s->node);
	const uint64_t at = hlc_last_of_ms(ms);
	struct past_version version;
	struct past_entry entry;
	struct past_dir root;

	past_root(&root);
	assert_int_equal(past_lookup(v, &root, bytes_text(name), at, &entry), ERR_OK);
	const enum err e = past_version(v, entry.inode, at, &version);
	assert_int_equal(past_is_thinned(v, entry.inode, at), e != ERR_OK);
	if (e) {
		assert_int_equal(e, ERR_NODATA);
		return GONE;
	}
	const int64_t saved = time_in(&version);
	past_version_fini(&version);
	return saved;
}

static uint32_t count_versions(struct side *s, const char *name)
{
	struct past_versions l = {0};
	struct past_dir root;

	past_root(&root);
	assert_int_equal(past_versions(node_view(s->node), &root, bytes_text(name), &l), ERR_OK);
	const uint32_t count = l.count;
	past_versions_fini(&l);
	return count;
}

/* Save count times, at intervals of ten minutes. */
static void save_often(struct side *s, const char *name, void (*save)(struct side *, const char *),
		       int count)
{
	for (int k = 0; k < count; k++) {
		save(s, name);
		wait_until(s->pair, now(s->pair) + 10 * MINUTE);
	}
}

static void (*const ways[])(struct side *, const char *) = {edit, save_by_rename};

/* Save ten times within seconds, so that the earlier versions are not among the last ten. */
static void save_ten(struct side *s, const char *name, void (*save)(struct side *, const char *))
{
	for (int k = 0; k < 10; k++) {
		save(s, name);
		wait_until(s->pair, now(s->pair) + 1000);
	}
}

#define SAVES 160 /* from 23:55 to 02:25 of the day after next */

static void check_schedule(struct side *s, int64_t period_ms)
{
	uint32_t kept = 0;

	for (int k = 0; k < SAVES; k++) {
		const int64_t saved = MIDNIGHT - 5 * MINUTE + k * 10 * MINUTE;
		const int64_t middle = saved + 5 * MINUTE;
		const bool stays = middle % period_ms == 0 || k >= SAVES - 1 - 10;

		assert_int_equal(version_at(s, "f", middle), stays ? saved : GONE);
		assert_int_equal(version_at(s, "f", saved), stays ? saved : GONE);
		kept += stays;
	}
	assert_int_equal(count_versions(s, "f"), kept);
}

/* A restart of a pair's device rebuilds its index. */
static void test_schedule(void **state)
{
	(void)state;
	for (size_t way = 0; way < ARRAY_LEN(ways); way++) {
		struct pair p;

		begin(&p, ROLE_WRITER, 30 * DAY);
		save_often(&p.a, "f", ways[way], SAVES);
		for (int64_t ms = now(&p) - DAY; ms < now(&p); ms += 10 * MINUTE)
			assert_int_equal(version_at(&p.a, "f", ms), ms);
		wait_until(&p, MIDNIGHT + 4 * DAY);
		check_schedule(&p.a, HOUR);
		check_schedule(&p.b, HOUR);
		wait_until(&p, MIDNIGHT + 10 * DAY);
		check_schedule(&p.a, DAY);
		check_schedule(&p.b, DAY);
		restart(&p.a, 30 * DAY);
		check_schedule(&p.a, DAY);
		pair_fini(&p);
	}
}

static void test_older_versions_and_deletions_stay(void **state)
{
	(void)state;
	for (size_t way = 0; way < ARRAY_LEN(ways); way++) {
		struct pair p;

		begin(&p, ROLE_NONE, 0); /* the store gets no state, as from an older program */
		edit(&p.a, "moved");
		wait_until(&p, MIDNIGHT + MINUTE);
		save_often(&p.a, "old", ways[way], 3);
		restart(&p.a, 30 * DAY);
		save_often(&p.a, "old", ways[way], 2);
		save_ten(&p.a, "old", ways[way]);
		wait_until(&p, MIDNIGHT + HOUR + MINUTE);
		save_often(&p.a, "deleted", ways[way], 2);
		save_ten(&p.a, "deleted", ways[way]);
		assert_int_equal(pair_unlink_name(&p.a, "deleted"), ERR_OK);
		edit(&p.a, "deleted");
		save_ten(&p.a, "deleted", ways[way]);
		save_often(&p.a, "overwritten", ways[way], 2);
		save_ten(&p.a, "overwritten", ways[way]);
		assert_int_equal(pair_rename(&p.a, "moved", "overwritten"), ERR_OK);
		restart(&p.a, 30 * DAY);
		wait_until(&p, MIDNIGHT + 10 * DAY);
		assert_int_equal(count_versions(&p.a, "old"), 14);
		assert_int_equal(version_at(&p.a, "old", MIDNIGHT + 31 * MINUTE), GONE);
		assert_int_equal(count_versions(&p.a, "deleted"), 22);
		assert_int_equal(count_versions(&p.a, "overwritten"), 12);
		pair_fini(&p);
	}
}

static void save_with_backup(struct side *s, const char *name)
{
	assert_int_equal(pair_rename(s, name, "backup~"), ERR_OK);
	edit(s, name);
	assert_int_equal(pair_unlink_name(s, "backup~"), ERR_OK);
}

static void test_the_last_ten_stay(void **state)
{
	static void (*const saves[])(struct side *, const char *) = {edit, save_by_rename,
								     save_with_backup};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(saves); k++) {
		struct pair p;

		begin(&p, ROLE_NONE, 30 * DAY);
		edit(&p.a, "f");
		save_ten(&p.a, "f", saves[k]);
		save_ten(&p.a, "f", saves[k]);
		wait_until(&p, MIDNIGHT + 29 * DAY);
		assert_int_equal(count_versions(&p.a, "f"), 11);
		wait_until(&p, MIDNIGHT + 31 * DAY);
		assert_int_equal(count_versions(&p.a, "f"), 1);
		pair_fini(&p);
	}
}

/* A save of B lives at no full hour, and A saves over it many times. */
static void test_a_version_that_another_device_replaced_stays(void **state)
{
	(void)state;
	for (size_t k = 0; k < 2 * ARRAY_LEN(ways); k++) {
		struct pair p;

		begin(&p, ROLE_WRITER, 30 * DAY);
		wait_until(&p, MIDNIGHT + MINUTE);
		save_often(&p.b, "f", ways[k % 2], 1);
		const int64_t saved = now(&p);

		save_often(&p.b, "f", ways[k % 2], 1);
		save_often(&p.a, "f", ways[k / 2], 1);
		restart(&p.a, 30 * DAY); /* It is still the same device. */
		pair_link(&p);
		save_often(&p.a, "f", ways[k / 2], 1);
		save_ten(&p.a, "f", ways[k / 2]);
		wait_until(&p, MIDNIGHT + 29 * DAY);
		assert_int_equal(version_at(&p.a, "f", saved), saved);
		assert_int_equal(version_at(&p.b, "f", saved), saved);
		assert_int_equal(count_versions(&p.a, "f"), 1 + THIN_LAST_VERSIONS + 1);
		pair_fini(&p);
	}
}

static uint64_t turn_size;

/* Replace the contents by a hole, which is cheap at any size. */
static void edit_with_size(struct side *s, const char *name)
{
	const uint64_t size = ++turn_size; /* Each version differs from the previous one. */
	const struct manifest hole = {
		.size = size, .holes = size, .count = 1, .at = {{.kind = ENTRY_HOLE, .len = size}}};
	struct wr contents = {0};

	manifest_encode(&contents, &hole);
	const struct make what = {.type = TYPE_FILE,
				  .mode = 0644,
				  .content = wr_view(&contents),
				  .mtime_ns = now(s->pair) * 1000000};
	struct event ev = {.kind = EV_RESTORE, .restore = {INODE_ROOT, bytes_text(name), what}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
	wr_fini(&contents);
}

/* Return how many versions remain of some turns on each of two days, without the current one. */
static uint32_t count_kept_turns(void (*save)(struct side *, const char *), int turns)
{
	struct pair p;

	begin(&p, ROLE_WRITER, 30 * DAY);
	for (int turn = 0; turn < 2 * turns; turn++) {
		wait_until(&p, MIDNIGHT + turn / turns * DAY + (1 + turn % turns) * MINUTE / 4);
		save(turn % 2 ? &p.a : &p.b, "f");
		pair_run(&p);
	}
	wait_until(&p, MIDNIGHT + 3 * DAY);
	const uint32_t count = count_versions(&p.a, "f");

	restart(&p.b, 30 * DAY);
	assert_int_equal(count_versions(&p.b, "f"), count);
	pair_fini(&p);
	return count - 1;
}

static void test_many_turns_are_bounded(void **state)
{
	(void)state;
	assert_int_equal(count_kept_turns(edit, 110), 2 * THIN_TURNS_MAX);
	assert_int_equal(count_kept_turns(save_by_rename, 110), 2 * THIN_TURNS_MAX);
	turn_size = THIN_TURNS_BYTES / 16;
	assert_int_equal(count_kept_turns(edit_with_size, 20), 2 * 16);
	turn_size = THIN_TURNS_BYTES;
	assert_int_equal(count_kept_turns(edit_with_size, 20), 2 * THIN_TURNS_MIN);
}

static void test_a_wrong_clock_thins_nothing(void **state)
{
	(void)state;
	struct pair p;

	begin(&p, ROLE_NONE, 30 * DAY);
	save_often(&p.a, "f", edit, 20);
	p.a.skew_ms = 20 * DAY;
	assert_int_equal(pair_step(&p.a, &(struct event){.kind = EV_CLOCK}), ERR_OK);
	edit(&p.a, "g");
	wait_until(&p, MIDNIGHT + 20 * HOUR);
	assert_int_equal(count_versions(&p.a, "f"), 20);
	pair_fini(&p);
}

static void remove_file(struct side *s, const char *name)
{
	assert_int_equal(pair_unlink_name(s, name), ERR_OK);
}

/* Describe the only conflict. */
static struct past_conflict sides_on(struct side *s)
{
	struct view *v = node_view(s->node);
	struct conflicts *all = conflicts_new();
	struct past_conflict sides;
	struct conflict found;
	enum err e;

	do
		e = conflicts_next(v, all, &found);
	while (e == ERR_AGAIN);
	conflicts_free(all);
	assert_int_equal(e, ERR_OK);
	assert_int_equal(past_conflict(v, &found.s, &sides), ERR_OK);
	return sides;
}

static int64_t base_on(struct side *s)
{
	struct past_conflict sides = sides_on(s);
	const int64_t base = sides.base.content ? time_in(&sides.base) : GONE;
	past_conflict_fini(&sides);
	return base;
}

static void test_conflict_bases_stay(void **state)
{
	(void)state;
	static void (*const changes[][2])(struct side *,
					  const char *) = {{edit, edit},
							   {save_by_rename, save_by_rename},
							   {edit, save_by_rename},
							   {edit, remove_file}};

	for (size_t k = 0; k < ARRAY_LEN(changes); k++) {
		struct pair p;

		begin(&p, ROLE_WRITER, 30 * DAY);
		wait_until(&p, MIDNIGHT + MINUTE);
		save_often(&p.a, "f", changes[k][0], 3);
		const int64_t base = now(&p) - 10 * MINUTE;
		pair_unlink(&p);
		save_often(&p.a, "f", changes[k][0], 3);
		save_ten(&p.a, "f", changes[k][0]);
		save_often(&p.b, "f", changes[k][1], changes[k][1] == remove_file ? 1 : 3);
		if (changes[k][1] != remove_file)
			save_ten(&p.b, "f", changes[k][1]);
		wait_until(&p, MIDNIGHT + (k % 2 ? 3 * DAY : 3 * HOUR));
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(base_on(&p.a), base);
		wait_until(&p, MIDNIGHT + 10 * DAY);
		assert_int_equal(base_on(&p.a), base);
		assert_int_equal(base_on(&p.b), base);
		assert_int_equal(version_at(&p.a, "f", base - MINUTE), GONE);
		pair_fini(&p);
	}
}

/* To keep the loser, a resolution renames it over the winner.  That is not a save. */
static void test_a_version_that_a_resolution_replaced_stays(void **state)
{
	(void)state;
	struct shown loser;
	struct pair p;

	begin(&p, ROLE_WRITER, 30 * DAY);
	wait_until(&p, MIDNIGHT + MINUTE);
	pair_unlink(&p);
	const int64_t first = now(&p);
	save_often(&p.a, "f", edit, 1);
	save_often(&p.b, "f", edit, 1);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(view_next(node_view(p.a.node), INODE_ROOT, bytes_text("f"), &loser),
			 ERR_OK);
	assert_true(loser.suffixed);
	assert_int_equal(pair_rename(&p.a, (const char *)loser.name, "f"), ERR_OK);
	save_ten(&p.a, "f", edit);
	wait_until(&p, MIDNIGHT + 3 * DAY);
	assert_int_equal(version_at(&p.a, "f", first + MINUTE), first);
	assert_int_equal(version_at(&p.b, "f", first + MINUTE), first);
	pair_fini(&p);
}

static void keep_copy(struct side *s, const struct shown *copy)
{
	assert_int_equal(pair_rename(s, (const char *)copy->name, "f"), ERR_OK);
}

static void keep_base(struct side *s, const struct past_version *base, const struct shown *copy)
{
	const struct bytes names[] = {bytes_text("f"), bytes_text((const char *)copy->name)};
	const struct make what = {.type = TYPE_FILE,
				  .mode = 0644,
				  .content = past_bytes(base),
				  .mtime_ns = base->mtime_ns};
	struct event settle = {
		.kind = EV_SETTLE,
		.settle = {INODE_ROOT, names[0], names, ARRAY_LEN(names), .base = &what}};

	assert_int_equal(pair_step(s, &settle), ERR_OK);
}

/* The save is concurrent with nothing, and it is current at no full hour. */
static void test_a_save_during_a_conflict_outlasts_its_resolution(void **state)
{
	(void)state;
	for (size_t k = 0; k < 2 * ARRAY_LEN(ways); k++) {
		struct shown copy;
		struct pair p;

		begin(&p, ROLE_WRITER, 30 * DAY);
		wait_until(&p, MIDNIGHT + MINUTE);
		save_often(&p.a, "f", ways[k / 2], 1);
		pair_unlink(&p);
		save_often(&p.a, "f", ways[k / 2], 1);
		save_often(&p.b, "f", ways[k / 2], 1);
		pair_link(&p);
		pair_run(&p);
		struct past_conflict sides = sides_on(&p.a);
		const int64_t saved = now(&p);

		save_often(&p.a, "f", ways[k / 2], 1);
		assert_int_equal(view_next(node_view(p.a.node), INODE_ROOT, bytes_text("f"), &copy),
				 ERR_OK);
		if (k % 2)
			keep_base(&p.a, &sides.base, &copy);
		else
			keep_copy(&p.a, &copy);
		past_conflict_fini(&sides);
		save_ten(&p.a, "f", ways[k / 2]);
		wait_until(&p, MIDNIGHT + 3 * DAY);
		assert_int_equal(version_at(&p.a, "f", saved + MINUTE), saved);
		assert_int_equal(version_at(&p.b, "f", saved + MINUTE), saved);
		pair_fini(&p);
	}
}

/* Such a member lists every version, and restores one without checking that its blocks exist. */
static void test_a_member_of_the_first_release_stops_thinning(void **state)
{
	(void)state;
	struct pair p;

	pair_init(&p, ROLE_NONE);
	p.b.config.rules = 0;
	restart(&p.b, 30 * DAY);
	restart(&p.a, 30 * DAY);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	save_often(&p.a, "f", edit, 22);
	wait_until(&p, now(&p) + 3 * DAY);
	assert_int_equal(count_versions(&p.a, "f"), 22);
	pair_unlink(&p);
	p.b.config.rules = RULES_SUPPORTED;
	restart(&p.b, 30 * DAY);
	pair_link(&p);
	wait_until(&p, now(&p) + 2 * DAY);
	assert_int_equal(count_versions(&p.a, "f"), 13);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_schedule),
		cmocka_unit_test(test_older_versions_and_deletions_stay),
		cmocka_unit_test(test_the_last_ten_stay),
		cmocka_unit_test(test_a_version_that_another_device_replaced_stays),
		cmocka_unit_test(test_many_turns_are_bounded),
		cmocka_unit_test(test_a_wrong_clock_thins_nothing),
		cmocka_unit_test(test_conflict_bases_stay),
		cmocka_unit_test(test_a_version_that_a_resolution_replaced_stays),
		cmocka_unit_test(test_a_save_during_a_conflict_outlasts_its_resolution),
		cmocka_unit_test(test_a_member_of_the_first_release_stops_thinning),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
