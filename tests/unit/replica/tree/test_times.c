// SPDX-License-Identifier: MIT
/* test_times.c - history and times in a folder whose timestamps are ahead of the clocks */
#include "base/duration.h"
#include "codec/hlc.h"
#include "historyfix.h"
#include "replica/tree/rows.h"

#define START_MS INT64_C(1793000000000)
#define YEAR_MS (8760 * HOUR_MS)
#define NS(ms) ((START_MS + (ms)) * 1000000)
#define AT(ms) hlc_last_of_ms(START_MS + (ms))

static int64_t wall_ms, arrived_ms;

static int64_t get_wall(void *arg)
{
	(void)arg;
	return wall_ms;
}

static int64_t get_arrived(void *arg)
{
	(void)arg;
	return arrived_ms;
}

static void next(void *arg, struct dot *dot, uint64_t *t)
{
	fix_next(arg, dot, t);
	*t = MAX(*t, hlc_from_ms(wall_ms));
}

static enum err emit(void *arg, struct record *r)
{
	struct fix *f = arg;

	next(f, &r->dot, &r->t);
	f->ops++;
	f->t = r->t;
	r->in = (struct where){f->inc, arrived_ms ? f->ops : 0};
	r->vec = f->vec;
	r->wall_ms = wall_ms;
	return view_apply(f->v, r);
}

static void at(int64_t ms)
{
	wall_ms = START_MS + ms;
}

static struct fix *folder_new(void)
{
	struct fix *f = fix_new();

	f->e.next = next;
	f->e.emit = emit;
	f->v->hooks.wall = get_wall;
	f->v->hooks.arrived = get_arrived;
	arrived_ms = 0;
	at(0);
	return f;
}

static void write_at(struct fix *f, struct inode_id file, int64_t ms, const char *text)
{
	struct record r = {.kind = REC_CONTENT, .inode = file};
	struct dot base;
	auto_wr w = {0};

	at(ms);
	manifest_inline(&w, bytes_text(text));
	r.content = (struct rec_content){.bases = &base, .content = wr_view(&w)};
	assert_int_equal(view_bases(f->v, file, &base, 1, &r.content.bases_count), ERR_OK);
	assert_int_equal(emit(f, &r), ERR_OK);
}

static struct inode_id put(struct fix *f, struct inode_id dir, const char *name, const char *text)
{
	const struct inode_id file = fix_make(f, TYPE_FILE, dir, name, NULL);

	write_at(f, file, wall_ms - START_MS, text);
	return file;
}

/* text is NULL if the name did not exist. */
static void had(struct fix *f, const char *name, uint64_t moment, const char *text)
{
	struct past_version v;
	struct past_entry x;
	struct past_dir root;
	struct manifest m;

	past_root(&root);
	assert_int_equal(past_lookup(f->v, &root, bytes_text(name), moment, &x),
			 text ? ERR_OK : ERR_NOENT);
	if (!text)
		return;
	assert_int_equal(past_version(f->v, x.inode, moment, &v), ERR_OK);
	assert_int_equal(manifest_decode(past_bytes(&v), &m), ERR_OK);
	assert_true(bytes_equal(m.data, bytes_text(text)));
	past_version_fini(&v);
}

static struct view_attr stat_of(struct fix *f, struct inode_id id)
{
	struct view_attr a;

	assert_int_equal(view_stat(f->v, id, &a), ERR_OK);
	return a;
}

static void test_history_after_a_write_from_the_future(void **state)
{
	(void)state;
	struct fix *f = folder_new();
	struct past_versions l = {0};
	struct past_dir root;

	at(YEAR_MS);
	(void)put(f, INODE_ROOT, "future", "x");
	at(1000);
	const struct inode_id file = put(f, INODE_ROOT, "f", "one");
	write_at(f, file, 2000, "two");
	write_at(f, file, 3000, "three");
	at(4000);
	assert_int_equal(unlink_name(f, INODE_ROOT, "f"), ERR_OK);
	had(f, "f", AT(999), NULL);
	had(f, "f", AT(1999), "one");
	had(f, "f", AT(2000), "two");
	had(f, "f", AT(3999), "three");
	had(f, "f", AT(4000), NULL);
	had(f, "f", past_just_before(f->t), "three");
	had(f, "future", past_just_before(f->t), "x");
	past_root(&root);
	assert_int_equal(past_versions(f->v, &root, bytes_text("f"), &l), ERR_OK);
	assert_int_equal(l.count, 3);
	for (int64_t k = 0; k < 3; k++) {
		assert_int_equal(l.at[k].shown_ms, START_MS + 3000 - k * 1000);
		assert_int_equal(l.at[k].until_ms, START_MS + 4000 - k * 1000);
	}
	past_versions_fini(&l);
	fix_free(f);
}

static void test_history_of_a_file_made_in_the_future(void **state)
{
	(void)state;
	struct fix *f = folder_new();

	at(YEAR_MS);
	const struct inode_id file = put(f, INODE_ROOT, "f", "future");
	write_at(f, file, 2000, "good");
	write_at(f, file, 3000, "bad");
	had(f, "f", AT(2500), "good");
	had(f, "f", AT(2 * YEAR_MS), "bad");
	fix_free(f);
}

static void test_impossible_times_become_the_time_of_arrival(void **state)
{
	(void)state;
	static const int64_t wrong[] = {YEAR_MS, 5000 - START_MS, -25 * YEAR_MS};

	for (size_t k = 0; k < ARRAY_LEN(wrong); k++) {
		struct fix *f = folder_new();
		const struct inode_id file = put(f, INODE_ROOT, "f", "one");

		arrived_ms = START_MS + 2000;
		write_at(f, file, wrong[k], "two");
		had(f, "f", AT(1999), "one");
		had(f, "f", AT(2000), "two");
		fix_free(f);
	}
}

static void test_times_follow_each_later_change(void **state)
{
	(void)state;
	struct fix *f = folder_new();
	const struct inode_id dir = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);

	at(YEAR_MS);
	const struct inode_id file = put(f, dir, "x", "x");
	assert_int_equal(stat_of(f, dir).mtime_ns, NS(YEAR_MS));
	at(1000);
	(void)put(f, dir, "y", "y");
	assert_in_range(stat_of(f, dir).mtime_ns, NS(1000), NS(1001) - 1);
	at(2000);
	assert_int_equal(unlink_name(f, dir, "y"), ERR_OK);
	assert_in_range(stat_of(f, dir).mtime_ns, NS(2000), NS(2001) - 1);
	assert_int_equal(stat_of(f, dir).ctime_ns, stat_of(f, dir).mtime_ns);
	write_at(f, file, 3000, "z");
	assert_int_equal(stat_of(f, file).ctime_ns, NS(3000));
	fix_free(f);
}

/* Apply the creation of a name by another device, whose timestamps begin at t. */
static void other_creates(struct fix *f, uint64_t inc, uint64_t t, int64_t ms, const char *name)
{
	struct record make = {.kind = REC_INODE, .inode = {inc, 1}, .wall_ms = START_MS + ms};
	struct record link = {.kind = REC_LINK, .inode = {inc, 1}, .wall_ms = START_MS + ms};

	make.ino = (struct rec_inode){.type = TYPE_FIFO, .born = {t, inc}};
	link.link = (struct rec_link){
		.name = {t, inc, 0}, .has_place = true, .place = {INODE_ROOT, bytes_text(name)}};
	assert_int_equal(fix_foreign(f, &make, inc, 1, t, NULL), ERR_OK);
	assert_int_equal(fix_foreign(f, &link, inc, 2, t + 1, NULL), ERR_OK);
}

/* The later of two concurrent changes has the lower timestamp. */
static void test_concurrent_changes_of_a_directory(void **state)
{
	(void)state;
	struct fix *f = folder_new(), *g = folder_new();
	const uint64_t t = hlc_from_ms(START_MS + YEAR_MS);

	other_creates(f, 2, t + 50, 1000, "early");
	other_creates(g, 3, t + 10, 2000, "late");
	const int64_t before[] = {stat_of(f, INODE_ROOT).mtime_ns, stat_of(g, INODE_ROOT).mtime_ns};
	other_creates(f, 3, t + 10, 2000, "late");
	other_creates(g, 2, t + 50, 1000, "early");
	const int64_t after = stat_of(f, INODE_ROOT).mtime_ns;
	assert_int_equal(stat_of(g, INODE_ROOT).mtime_ns, after);
	assert_true(after != before[0] && after != before[1]);
	fix_free(f);
	fix_free(g);
}

/* An editor renames the old file, writes a new one and removes the old one within a minute. */
static void test_saving_takes_a_minute(void **state)
{
	(void)state;
	const struct place from = {INODE_ROOT, bytes_text("f")},
			   to = {INODE_ROOT, bytes_text("f~")};

	for (int64_t pause = 59999; pause <= 60000; pause++) {
		struct fix *f = folder_new();
		struct shown old, new;

		at(YEAR_MS);
		(void)put(f, INODE_ROOT, "f", "old");
		assert_int_equal(view_lookup(f->v, INODE_ROOT, from.name, &old), ERR_OK);
		at(0);
		assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
		(void)put(f, INODE_ROOT, "f", "new");
		at(pause);
		assert_int_equal(unlink_name(f, INODE_ROOT, "f~"), ERR_OK);
		assert_int_equal(view_lookup(f->v, INODE_ROOT, from.name, &new), ERR_OK);
		assert_int_equal(name_id_compare(old.n, new.n) == 0, pause < 60000);
		fix_free(f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_history_after_a_write_from_the_future),
		cmocka_unit_test(test_history_of_a_file_made_in_the_future),
		cmocka_unit_test(test_impossible_times_become_the_time_of_arrival),
		cmocka_unit_test(test_times_follow_each_later_change),
		cmocka_unit_test(test_concurrent_changes_of_a_directory),
		cmocka_unit_test(test_saving_takes_a_minute),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
