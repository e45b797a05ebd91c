// SPDX-License-Identifier: MIT
/*
 * test_notice.c - what is told of a record: all that changed, once, and nothing else
 *
 * Whoever is told makes the kernel forget, and wakes programs that watch; too much costs each time.
 * In the texts: an entry is its directory and name, with + if nothing was there before, - if
 * something was, ? if that is not known; then the inodes whose attributes, data or links changed.
 */
#include "replica/tree/view_impl.h"
#include "viewfix.h"
#include <stdio.h>

#define B 2u /* another device */
#define TOLD_MAX 16

static char told[TOLD_MAX][NAME_BYTES_MAX + 64];
static size_t told_count;

static void note(void *arg, const struct change *c)
{
	static const char *const kinds[] = {
		[CHANGE_ATTR] = "attr", [CHANGE_DATA] = "data", [CHANGE_LINKS] = "links"};
	const unsigned long long inc = c->inode.inc, op = c->inode.op;

	(void)arg;
	assert_true(told_count < TOLD_MAX);
	char *to = told[told_count++];
	if (c->kind == CHANGE_ENTRY)
		snprintf(to, sizeof(told[0]), "%llu.%llu/%.*s%s", inc, op, c->name_len, c->name,
			 !c->was_known ? "?"
			 : c->was_type ? "-"
				       : "+");
	else
		snprintf(to, sizeof(told[0]), "%s %llu.%llu", kinds[c->kind], inc, op);
}

static int text_compare(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* All that was told since the last time, in the order of bytes. */
static void expect(const char *want)
{
	static char got[sizeof(told) + 2 * TOLD_MAX + 1];

	got[0] = 0;
	qsort(told, told_count, sizeof(told[0]), text_compare);
	for (size_t k = 0; k < told_count; k++)
		snprintf(got + strlen(got), sizeof(got) - strlen(got), "%s%s", k ? ", " : "",
			 told[k]);
	told_count = 0;
	assert_string_equal(got, want);
}

static struct fix *watched(void)
{
	struct fix *f = fix_new();

	f->v->hooks.changed = note;
	view_tell_before(f->v, true);
	told_count = 0;
	return f;
}

static struct place in(struct inode_id dir, const char *name)
{
	return (struct place){dir, bytes_text(name)};
}

static void test_local(void **state)
{
	const struct attr_value mode = {.field = ATTR_MODE, .mode = 0600};
	struct fix *f = watched();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");

	(void)state;
	expect("0.1/f+, attr 1.1, data 1.1, links 1.1");
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	expect("0.1/d+, attr 1.4, links 0.1");
	assert_int_equal(local_set(f->v, &f->e, i, &mode), ERR_OK);
	expect("attr 1.1");
	assert_int_equal(fix_content(f, i, "other"), ERR_OK);
	expect("data 1.1");
	assert_int_equal(local_link(f->v, &f->e, i, d, bytes_text("g")), ERR_OK);
	expect("1.4/g+, links 1.1");
	const struct place from[] = {in(INODE_ROOT, "f"), in(INODE_ROOT, "d")};
	const struct place to[] = {in(INODE_ROOT, "h"), in(INODE_ROOT, "e")};
	assert_int_equal(local_rename(f->v, &f->e, &from[0], &to[0], 0), ERR_OK);
	expect("0.1/f-, 0.1/h+, links 1.1");
	assert_int_equal(local_rename(f->v, &f->e, &from[1], &to[1], 0), ERR_OK);
	expect("0.1/d-, 0.1/e+, links 0.1");
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("h")), ERR_OK);
	expect("0.1/h-, links 1.1");
	fix_free(f);
}

/* A version from elsewhere, a second time, and one that had seen it. */
static void test_versions(void **state)
{
	struct fix *f = watched();
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "text");
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	(void)state;
	manifest_inline(&w, bytes_text("theirs"));
	r.content.content = wr_view(&w);
	told_count = 0;
	assert_int_equal(fix_foreign(f, &r, B, 1, f->t - 2, NULL), ERR_OK);
	expect("0.1/f (conflict B 1970-01-01 000001)+, 0.1/f-"); /* ours stays in front */
	assert_int_equal(fix_foreign(f, &r, B, 1, f->t - 2, NULL), ERR_OK);
	expect("");
	assert_int_equal(fix_foreign(f, &r, 3, 1, f->t + 9, NULL), ERR_OK);
	expect("0.1/f (conflict A 1970-01-01 000001)+, 0.1/f (conflict B 1970-01-01 000001)-, "
	       "0.1/f-, data 1.1");
	wr_fini(&w);
	fix_free(f);
}

/* What was there before is looked up for those alone who ask. */
static void test_before_is_not_told_unasked(void **state)
{
	struct fix *f = watched();

	(void)state;
	view_tell_before(f->v, false);
	fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	expect("0.1/d?, attr 1.1, links 0.1");
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("d")), ERR_OK);
	expect("0.1/d?, links 0.1");
	fix_free(f);
}

/* ---- unions ---- */

static void foreign_inode(struct fix *f, uint64_t op, enum inode_type type)
{
	struct record r = {.kind = REC_INODE, .inode = {B, op}};

	r.ino.type = type;
	r.ino.born = (struct stamp){f->t + op, B};
	r.ino.has_birth = type == TYPE_DIR;
	r.ino.birth = in(INODE_ROOT, "d");
	assert_int_equal(fix_foreign(f, &r, B, op, f->t + op, NULL), ERR_OK);
}

/* The name of inode (B, i) from prev (or NULL) to a place, or (NULL) away. */
static void foreign_place(struct fix *f, uint64_t op, uint64_t i, const struct place *prev,
			  const struct place *to)
{
	struct record r = {.kind = REC_LINK, .inode = {B, i}};

	r.link.name = (struct name_id){f->t + i, B, 0};
	r.link.has_place = to;
	r.link.has_prev = prev;
	if (to)
		r.link.place = *to;
	if (prev)
		r.link.prev = *prev;
	assert_int_equal(fix_foreign(f, &r, B, op, f->t + op, NULL), ERR_OK);
}

/* Two directories come to be shown as one, and part: of their entries exactly those are told that
 * have come or gone. */
static void test_unions(void **state)
{
	const struct inode_id theirs = {B, 1};
	const struct place d = in(INODE_ROOT, "d"), e = in(INODE_ROOT, "e");
	const struct place b = in(theirs, "b"), c = in(theirs, "c");
	struct fix *f = watched();
	struct inode_id ours = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);

	(void)state;
	fix_make(f, TYPE_FILE, ours, "a", "1");
	fix_make(f, TYPE_FILE, ours, "b", "2");
	fix_make(f, TYPE_DIR, INODE_ROOT, "other", NULL);
	told_count = 0;
	foreign_inode(f, 1, TYPE_DIR);
	expect("attr 2.1");
	foreign_inode(f, 2, TYPE_FILE);
	foreign_inode(f, 3, TYPE_FILE);
	expect("attr 2.2, attr 2.3");
	foreign_place(f, 4, 2, NULL, &b); /* what is in it brings it to life, beside ours */
	expect("0.1/d-, 1.1/b (conflict B 1970-01-01 000001)+, 1.1/b-, links 0.1, links 2.2");
	foreign_place(f, 5, 3, NULL, &c);
	expect("1.1/c+, links 2.3");
	foreign_place(f, 6, 1, NULL, &d);
	expect("0.1/d-, links 0.1");
	foreign_place(f, 7, 1, &d, &e);
	expect("0.1/d-, 0.1/e+, 1.1/b (conflict B 1970-01-01 000001)-, 1.1/c-, 2.1/b+, 2.1/c+, "
	       "links 0.1");
	foreign_place(f, 8, 1, &e, &d);
	expect("0.1/d-, 0.1/e-, 1.1/b (conflict B 1970-01-01 000001)+, 1.1/c+, 2.1/b-, 2.1/c-, "
	       "links 0.1");
	foreign_place(f, 9, 3, &c, NULL);
	expect("1.1/c-, links 2.3");
	foreign_place(f, 10, 2, &b, NULL);
	expect("1.1/b (conflict B 1970-01-01 000001)-, 1.1/b-, links 2.2");
	foreign_place(f, 11, 1, &d, NULL); /* gone, and with it the union */
	expect("0.1/d-, links 0.1");
	fix_free(f);
}

/* As they unite, so do those below that share a name; what is in these is told, too. */
static void test_unions_within(void **state)
{
	const struct inode_id theirs = {B, 1}, below = {B, 2};
	const struct place d = in(INODE_ROOT, "d"), e = in(INODE_ROOT, "e");
	const struct place s = in(theirs, "s"), c = in(below, "c");
	struct fix *f = watched();
	struct inode_id ours = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);

	(void)state;
	fix_make(f, TYPE_FILE, fix_make(f, TYPE_DIR, ours, "s", NULL), "a", "1");
	for (uint64_t op = 1; op <= 2; op++)
		foreign_inode(f, op, TYPE_DIR);
	foreign_inode(f, 3, TYPE_FILE);
	view_tell_before(f->v, false);
	told_count = 0;
	foreign_place(f, 4, 1, NULL, &e);
	foreign_place(f, 5, 2, NULL, &s);
	foreign_place(f, 6, 3, NULL, &c);
	told_count = 0;
	foreign_place(f, 7, 1, &e, &d);
	expect("0.1/d?, 0.1/e?, 1.3/c?, 2.1/s?, 2.2/c?, links 0.1");
	foreign_place(f, 8, 1, &d, &e);
	expect("0.1/d?, 0.1/e?, 1.3/c?, 2.1/s?, 2.2/c?, links 0.1");
	fix_free(f);
}

/* A name that both had shows the older file then: another than before, though nothing came there.
 */
static void test_unions_with_one_name(void **state)
{
	const struct place d = in(INODE_ROOT, "d"), e = in(INODE_ROOT, "e");
	const struct place b = in((struct inode_id){B, 1}, "b");
	struct fix *f = watched();
	struct inode_id ours = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	const uint64_t t = f->t;

	(void)state;
	foreign_inode(f, 1, TYPE_DIR);
	foreign_inode(f, 2, TYPE_FILE);
	foreign_place(f, 3, 1, NULL, &e);
	foreign_place(f, 4, 2, NULL, &b);
	f->t += 10;
	fix_make(f, TYPE_FILE, ours, "b", "ours");
	told_count = 0;
	f->t = t;
	foreign_place(f, 5, 1, &e, &d);
	expect("0.1/d-, 0.1/e-, 1.1/b (conflict A 1970-01-01 000001)+, 1.1/b-, 2.1/b-, links 0.1");
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_local),
		cmocka_unit_test(test_versions),
		cmocka_unit_test(test_before_is_not_told_unasked),
		cmocka_unit_test(test_unions),
		cmocka_unit_test(test_unions_within),
		cmocka_unit_test(test_unions_with_one_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
