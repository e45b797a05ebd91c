// SPDX-License-Identifier: MIT
/*
 * test_facts.c - what is told of one inode: times, links, versions, xattrs
 *
 * As POSIX has it for what one device does; where several have written, each copy has a version of
 * its own and shares the rest.
 */
#include "replica/tree/rows.h"
#include "replica/tree/view/facts.h"
#include "viewfix.h"

#define MS INT64_C(1000000) /* in ns */

static struct view_attr stat_of(struct fix *f, struct inode_id i)
{
	struct view_attr a;

	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	return a;
}

/* Let so many ms pass; records are dated by the clock. */
static int64_t later(struct fix *f, uint64_t ms)
{
	f->t += ms << 16;
	return (int64_t)(f->t >> 16) * MS;
}

static void set_time(struct fix *f, struct inode_id i, int64_t ns)
{
	const struct attr_value a = {.field = ATTR_TIMES, .mtime_ns = ns};

	assert_int_equal(local_set(f->v, &f->e, i, &a), ERR_OK);
}

/* A file's time is that of its version, or what was set after it; ctime follows any change. */
static void test_times_of_files(void **state)
{
	struct fix *f = fix_new();
	const struct place from = {INODE_ROOT, bytes_text("f")}, to = {INODE_ROOT, bytes_text("g")};

	(void)state;
	int64_t now = later(f, 10);
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
	assert_int_equal(stat_of(f, i).mtime_ns, now); /* of its birth, as there is no version */
	assert_int_equal(stat_of(f, i).ctime_ns, now);
	now = later(f, 10);
	set_time(f, i, 5);
	assert_int_equal(stat_of(f, i).mtime_ns, 5);
	assert_int_equal(stat_of(f, i).ctime_ns, now);
	now = later(f, 10);
	assert_int_equal(fix_content(f, i, "text"), ERR_OK);
	assert_int_equal(stat_of(f, i).mtime_ns, 77);
	assert_int_equal(stat_of(f, i).ctime_ns, now);
	set_time(f, i, 6);
	assert_int_equal(stat_of(f, i).mtime_ns, 6);
	now = later(f, 10);
	assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);
	assert_int_equal(stat_of(f, i).mtime_ns, 6);
	assert_int_equal(stat_of(f, i).ctime_ns, now);
	now = later(f, 10);
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("h")), ERR_OK);
	assert_int_equal(stat_of(f, i).ctime_ns, now);
	fix_free(f);
}

/* A directory's times are those of the last entry that came or went, or what was set after it. */
static void test_times_of_directories(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	int64_t now = later(f, 10);
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	assert_int_equal(stat_of(f, d).mtime_ns, now);
	assert_int_equal(stat_of(f, d).ctime_ns, now);
	later(f, 10);
	set_time(f, d, 5);
	assert_int_equal(stat_of(f, d).mtime_ns, 5);
	now = later(f, 10);
	fix_make(f, TYPE_FILE, d, "f", "text");
	assert_int_equal(stat_of(f, d).mtime_ns, now);
	assert_int_equal(stat_of(f, d).ctime_ns, now);
	now = later(f, 10);
	assert_int_equal(local_unlink(f->v, &f->e, d, bytes_text("f")), ERR_OK);
	assert_int_equal(stat_of(f, d).mtime_ns, now);
	assert_int_equal(stat_of(f, d).ctime_ns, now);
	now = later(f, 10);
	fix_make(f, TYPE_DIR, d, "below", NULL);
	assert_int_equal(stat_of(f, d).mtime_ns, now);
	now = later(f, 10);
	assert_int_equal(local_rmdir(f->v, &f->e, d, bytes_text("below")), ERR_OK);
	assert_int_equal(stat_of(f, d).mtime_ns, now);
	now = later(f, 10);
	set_time(f, d, 6);
	assert_int_equal(stat_of(f, d).mtime_ns, 6);
	assert_int_equal(stat_of(f, d).ctime_ns, now);
	fix_free(f);
}

/* Wall clocks are hearsay: one that is ages off is told as far as a time can be told. */
static void test_times_have_an_end(void **state)
{
	static const int64_t walls[] = {INT64_MIN, -5, INT64_MAX};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(walls); k++) {
		struct fix *f = fix_new();
		struct record r = {.kind = REC_INODE, .inode = {2, 1}, .wall_ms = walls[k]};
		r.ino.type = TYPE_FIFO;
		assert_int_equal(fix_foreign(f, &r, 2, 1, f->t, NULL), ERR_OK);
		const int64_t ns = stat_of(f, r.inode).mtime_ns;
		if (walls[k] == -5)
			assert_int_equal(ns, -5 * MS);
		else
			assert_true(k ? ns / MS > INT64_MAX / MS - 2
				      : ns / MS < INT64_MIN / MS + 2);
		fix_free(f);
	}
}

static void foreign_version(struct fix *f, uint64_t inc, struct inode_id i, const char *text)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	r.content.content = wr_view(&w);
	r.content.mtime_ns = (int64_t)inc;
	assert_int_equal(fix_foreign(f, &r, inc, 1, f->t + inc, NULL), ERR_OK);
	wr_fini(&w);
}

/* A copy is a file with one name and a version of its own, and the attributes of its file. */
static void test_copies(void **state)
{
	struct fix *f = fix_new();
	const struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "ours");
	struct dot bases[3] = {{9, 9}, {9, 9}, {9, 9}};
	struct version ver;
	struct stamp born, copy_born;
	struct shown s;
	uint32_t count;

	(void)state;
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("g")), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, i, &mode), ERR_OK);
	foreign_version(f, 2, i, "same");
	foreign_version(f, 3, i, "same");
	foreign_version(f, 4, i, "last");
	assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("f"), &s), ERR_OK);
	assert_int_equal(s.kind, SHOWN_COPY);
	const struct view_attr a = stat_of(f, s.id), whole = stat_of(f, i);
	assert_true(whole.nlink == 2 && whole.mode == 0600 && whole.version.inc == 4);
	assert_true(a.nlink == 1 && a.mode == 0600 && inode_equal(a.id, s.id));
	assert_int_equal(dot_compare(a.version, s.version), 0);
	assert_int_equal(view_born(f->v, i, &born), ERR_OK);
	assert_int_equal(view_born(f->v, s.id, &copy_born), ERR_OK);
	assert_int_equal(stamp_compare(born, copy_born), 0);
	/* A new version replaces the one that is shown, and those hidden behind it. */
	assert_int_equal(view_bases(f->v, i, bases, 1, &count), ERR_OK);
	assert_true(count == 1 && bases[0].inc == 4 && bases[1].inc == 9);
	struct inode_id twin = s.id;
	for (struct bytes at = {NULL, 0}; view_next(f->v, INODE_ROOT, at, &s) == ERR_OK;
	     at = (struct bytes){s.name, s.name_len})
		if (s.kind == SHOWN_COPY && s.version.inc != 1)
			twin = s.id;
	assert_int_equal(stat_of(f, twin).mtime_ns, 3);
	assert_int_equal(view_bases(f->v, twin, bases, 1, &count), ERR_FULL);
	assert_int_equal(bases[1].inc, 9);
	assert_int_equal(view_bases(f->v, twin, bases, 2, &count), ERR_OK);
	assert_true(count == 2 && bases[0].inc == 3 && bases[1].inc == 2 && bases[2].inc == 9);
	/* Each version is known by its dot, while it is one. */
	assert_int_equal(facts_version(f->v, i, (struct dot){2, 1}, &ver), ERR_OK);
	assert_true(ver.mtime_ns == 2 && ver.in.inc == 2 && ver.in.seq == 1);
	assert_int_equal(facts_version(f->v, i, (struct dot){2, 2}, &ver), ERR_NOENT);
	assert_int_equal(facts_version(f->v, (struct inode_id){7, 7}, (struct dot){2, 1}, &ver),
			 ERR_NOENT);
	assert_int_equal(view_stat(f->v, (struct inode_id){7, 7}, &(struct view_attr){0}),
			 ERR_NOENT);
	fix_free(f);
}

static struct where in_bundle_5(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, 5};
}

static struct where in_none(void *arg, struct dot dot)
{
	(void)arg;
	(void)dot;
	return (struct where){0, 0};
}

/* An own version is in the bundle that it went out in, once it has. */
static void test_where_versions_are(void **state)
{
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "ours");
	const struct dot dot = stat_of(f, i).version;
	struct version ver;

	(void)state;
	f->v->hooks.where = in_none;
	assert_int_equal(facts_version(f->v, i, dot, &ver), ERR_OK);
	assert_true(ver.in.inc == f->inc && ver.in.seq == 0);
	f->v->hooks.where = in_bundle_5;
	assert_int_equal(facts_version(f->v, i, dot, &ver), ERR_OK);
	assert_true(ver.in.inc == f->inc && ver.in.seq == 5);
	f->v->hooks.where = fix_where;
	fix_free(f);
}

/* Keys of any length there can be; others are asked for in vain. */
static void test_xattrs(void **state)
{
	struct fix *f = fix_new();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");
	struct attr_value x = {.field = ATTR_XATTR, .xattr.value = bytes_text("value")};
	uint8_t key[XATTR_NAME_MAX_BYTES + 1];
	struct bytes got, after = {NULL, 0};

	(void)state;
	memset(key, 'k', sizeof(key));
	for (size_t len = 1; len < sizeof(key); len += 127) {
		x.xattr.key = (struct bytes){key, len};
		assert_int_equal(local_set(f->v, &f->e, i, &x), ERR_OK);
	}
	for (size_t len = 1; len < sizeof(key); len += 127) {
		assert_int_equal(view_xattr(f->v, i, (struct bytes){key, len}, &got), ERR_OK);
		assert_true(bytes_equal(got, x.xattr.value));
		assert_int_equal(view_xattr_next(f->v, i, after, &got), ERR_OK);
		assert_int_equal(got.len, len);
		after = (struct bytes){key, len};
	}
	assert_int_equal(after.len, XATTR_NAME_MAX_BYTES);
	assert_int_equal(view_xattr_next(f->v, i, after, &got), ERR_NODATA);
	assert_int_equal(view_xattr(f->v, i, BYTES_OF(key), &got), ERR_NODATA);
	assert_int_equal(view_xattr_next(f->v, i, BYTES_OF(key), &got), ERR_NODATA);
	assert_int_equal(view_xattr(f->v, i, (struct bytes){key, 0}, &got), ERR_NODATA);
	assert_int_equal(view_xattr(f->v, (struct inode_id){7, 7}, after, &got), ERR_NODATA);
	assert_int_equal(view_xattr_next(f->v, (struct inode_id){7, 7}, after, &got), ERR_NODATA);
	fix_free(f);
}

/* What is unset has the mode of its type; a file without versions shows none, whoever was asked
 * for before. */
static void test_defaults(void **state)
{
	struct fix *f = fix_new();
	struct make what = {.type = TYPE_SYMLINK, .mode = 0777, .target = bytes_text("target")};
	struct inode_id full = fix_make(f, TYPE_FILE, INODE_ROOT, "full", "text"), link;
	struct inode_id none = fix_make(f, TYPE_FILE, INODE_ROOT, "none", NULL);

	(void)state;
	assert_int_equal(local_make(f->v, &f->e, INODE_ROOT, bytes_text("l"), &what, &link),
			 ERR_OK);
	assert_true(stat_of(f, full).content.len > 0);
	assert_true(stat_of(f, none).content.len == 0 && stat_of(f, none).version.inc == 0);
	assert_int_equal(stat_of(f, none).mode, 0644);
	assert_int_equal(stat_of(f, link).mode, 0777);
	assert_true(bytes_equal(stat_of(f, link).target, what.target));
	fix_free(f);
}

/* A reused result costs the same work, and ends with the next change or trial that is undone. */
static void test_repeated_stat(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id a = fix_make(f, TYPE_FILE, INODE_ROOT, "a", "first");
	const struct inode_id b = fix_make(f, TYPE_FILE, INODE_ROOT, "b", "second");
	const uint64_t start = view_work(f->v);
	bool undone;

	(void)state;
	assert_int_equal(manifest_size(stat_of(f, a).content), 5);
	const uint64_t work = view_work(f->v) - start;
	assert_int_equal(manifest_size(stat_of(f, a).content), 5);
	assert_int_equal(view_work(f->v) - start, 2 * work);
	assert_int_equal(manifest_size(stat_of(f, b).content), 6);
	assert_int_equal(fix_content(f, b, "new"), ERR_OK);
	assert_int_equal(manifest_size(stat_of(f, b).content), 3);
	view_try(f->v, 1000000);
	assert_int_equal(fix_content(f, b, "temporary"), ERR_OK);
	assert_int_equal(manifest_size(stat_of(f, b).content), 9);
	view_spend(f->v, 1000000);
	assert_int_equal(view_tried(f->v, &undone), ERR_OK);
	assert_true(undone);
	assert_int_equal(manifest_size(stat_of(f, b).content), 3);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_times_of_files),
		cmocka_unit_test(test_times_of_directories),
		cmocka_unit_test(test_times_have_an_end),
		cmocka_unit_test(test_copies),
		cmocka_unit_test(test_where_versions_are),
		cmocka_unit_test(test_xattrs),
		cmocka_unit_test(test_defaults),
		cmocka_unit_test(test_repeated_stat),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
