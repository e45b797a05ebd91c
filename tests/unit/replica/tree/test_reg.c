// SPDX-License-Identifier: MIT
/* test_reg.c - the registers' own rules: who has seen whom, which place counts, what is contested
 */
#include "base/hash.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"
#include "viewfix.h"

/* ---- who saw whom ---- */

/* Own records that are in a bundle by now: op + 100 tells which. */
static struct where where_of(void *arg, struct dot dot)
{
	(void)arg;
	return (struct where){dot.inc, dot.op > 100 ? dot.op - 100 : 0};
}

/* Incarnations 1 and 11 are one line of a device's life. */
static bool in_line(void *arg, struct where a, struct where b)
{
	(void)arg;
	return a.inc % 10 == b.inc % 10;
}

/* Records (3, 7) and (3, 8) travelled in further bundles. */
static bool travelled(void *arg, struct dot dot, uint32_t k, struct where *ret)
{
	static const struct where more[] = {{4, 9}, {5, 9}};

	(void)arg;
	if (dot.inc != 3 || dot.op < 7 || dot.op > 8 || k >= ARRAY_LEN(more))
		return false;
	*ret = more[k];
	return true;
}

static void test_saw(void **state)
{
	static const struct where seen_by[] = {{2, 5}, {5, 9}, {7, 1}};
	struct fix *f = fix_new();
	struct vector *vec = vector_new(seen_by, ARRAY_LEN(seen_by));
	struct origin r = {.dot = {1, 50}, .t = 100, .in = {1, 3}};

	(void)state;
	f->v->hooks.where = where_of;
	f->v->hooks.line = in_line;
	f->v->hooks.also = travelled;
	rows_vector_key(f->v, vec, r.vec);
	const struct {
		struct origin s;
		bool saw;
	} cases[] = {
		/* of one incarnation: in the order in which they were made */
		{{.dot = {1, 49}, .t = 200, .in = {1, 9}}, true},
		{{.dot = {1, 50}, .t = 100, .in = {1, 3}}, false},
		{{.dot = {1, 51}, .t = 1, .in = {1, 1}}, false},
		/* of one device: by its clock, also where it travelled in a later one's bundle */
		{{.dot = {11, 60}, .t = 99, .in = {11, 9}}, true},
		{{.dot = {11, 40}, .t = 100, .in = {11, 1}}, false},
		{{.dot = {1, 40}, .t = 101, .in = {11, 1}}, false},
		{{.dot = {1, 60}, .t = 99, .in = {11, 1}}, true},
		/* of others: if the bundle was seen */
		{{.dot = {2, 1}, .t = 200, .in = {2, 5}}, true},
		{{.dot = {2, 1}, .t = 1, .in = {2, 6}}, false},
		{{.dot = {6, 1}, .t = 1, .in = {6, 1}}, false},
		/* not in a bundle when it was written down */
		{{.dot = {2, 105}, .t = 200, .in = {2, 0}}, true},
		{{.dot = {2, 106}, .t = 200, .in = {2, 0}}, false},
		{{.dot = {2, 1}, .t = 1, .in = {2, 0}}, false}, /* nor now */
		/* in any of several bundles */
		{{.dot = {3, 7}, .t = 200, .in = {3, 1}}, true},
		{{.dot = {3, 6}, .t = 200, .in = {3, 1}}, false},
	};
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		const struct origin *s = &cases[k].s;
		const bool same = dot_compare(s->dot, r.dot) == 0;
		assert_int_equal(reg_saw(f->v, &r, s), cases[k].saw);
		assert_int_equal(reg_concurrent(f->v, &r, s),
				 !same && !cases[k].saw && !reg_saw(f->v, s, &r));
		assert_int_equal(reg_concurrent(f->v, s, &r), reg_concurrent(f->v, &r, s));
	}
	/* Whoever wrote down one record in several bundles had seen what any of them had. */
	const struct origin twice = {.dot = {3, 8}, .t = 50, .in = {3, 1}};
	const struct origin old = {.dot = {15, 1}, .t = 49, .in = {15, 1}};
	const struct origin new = {.dot = {15, 2}, .t = 51, .in = {15, 1}};
	assert_true(reg_saw(f->v, &twice, &old));
	assert_false(reg_saw(f->v, &twice, &new));
	assert_true(reg_concurrent(f->v, &new, &r));
	assert_int_equal(f->v->bad, ERR_OK);
	vector_unref(vec);
	rows_drop(f->v);
	fix_free(f);
}

/* ---- places ---- */

/* A head of a name, as text: its clock, then ! if pinned, and where it places it, or - for away. */
static struct link_row link_of(const char *const *heads, struct link_head *at)
{
	struct link_row l = {.heads = at};

	for (; heads[l.count]; l.count++) {
		const char *t = heads[l.count];
		struct link_head *h = &at[l.count];
		*h = (struct link_head){.o = {.t = (uint64_t)(t[0] - '0')}};
		h->pinned = t[1] == '!';
		h->has_place = t[1 + h->pinned] != '-';
		h->place = (struct place){INODE_ROOT, bytes_text(t + 1 + h->pinned)};
	}
	return l;
}

/* The latest place counts, a pinned one only if there is no other; places differ if two that were
 * asked for do. */
static void test_placed(void **state)
{
	static const struct {
		const char *heads[4];
		int32_t placed;
		bool twice;
	} cases[] = {
		{{NULL}, -1, false},
		{{"5-"}, -1, false},
		{{"5a"}, 0, false},
		{{"5!a"}, 0, false},
		{{"5a", "6b"}, 1, true},
		{{"6a", "5b"}, 0, true},
		{{"5a", "6a"}, 1, false},
		{{"5a", "6a", "7b"}, 2, true},
		{{"5a", "6-"}, 0, false},
		{{"6-", "5a"}, 1, false},
		{{"5a", "6!b"}, 0, false},
		{{"6!b", "5a"}, 1, false},
		{{"5!a", "6!b"}, 1, false},
		{{"6!a", "5!b"}, 0, false},
		{{"5a", "7!c", "6b"}, 2, true},
		{{"7!c", "6b", "5a"}, 1, true},
	};
	struct link_head at[4];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		const struct link_row l = link_of(cases[k].heads, at);
		assert_int_equal(reg_placed(&l), cases[k].placed);
		assert_int_equal(reg_asked_twice(&l), cases[k].twice);
	}
	at[0].place = (struct place){INODE_ROOT, bytes_text("a")};
	at[1].place = (struct place){{1, 1}, bytes_text("a")}; /* another directory */
	at[0].has_place = at[1].has_place = true;
	at[0].pinned = at[1].pinned = false;
	assert_true(reg_asked_twice(&(struct link_row){.count = 2, .heads = at}));
}

/* ---- what is contested ---- */

static void foreign(struct fix *f, struct record *r, uint64_t op, const char *text)
{
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	if (r->kind == REC_CONTENT)
		r->content.content = wr_view(&w);
	assert_int_equal(fix_foreign(f, r, 2, op, f->t + 10 + op, NULL), ERR_OK);
	wr_fini(&w);
}

/* Who had seen whom decides about versions and places that stand beside each other, and about a
 * file that an unseen edit keeps; nowhere else. */
static void test_contested(void **state)
{
	struct fix *f = fix_new();
	struct inode_id plain = fix_make(f, TYPE_FILE, INODE_ROOT, "plain", "1");
	const uint64_t born = f->t + 2;
	struct inode_id moved = fix_make(f, TYPE_FILE, INODE_ROOT, "moved", "1");
	struct inode_id edited = fix_make(f, TYPE_FILE, INODE_ROOT, "edited", "1");
	struct inode_id kept = fix_make(f, TYPE_FILE, INODE_ROOT, "kept", NULL);
	struct inode_id gone = fix_make(f, TYPE_FILE, INODE_ROOT, "gone", "1");
	struct record r = {.kind = REC_CONTENT};

	(void)state;
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("kept")), ERR_OK);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("gone")), ERR_OK);
	assert_int_equal(local_link(f->v, &f->e, plain, INODE_ROOT, bytes_text("plain2")), ERR_OK);
	r.inode = edited;
	foreign(f, &r, 1, "2");
	r.inode = kept;
	foreign(f, &r, 2, "2");
	assert_true(view_is_shown(f->v, kept));
	r = (struct record){.kind = REC_LINK, .inode = moved};
	r.link.name = (struct name_id){born - 1, 1, 0};
	r.link.has_place = true;
	r.link.place = (struct place){INODE_ROOT, bytes_text("elsewhere")};
	foreign(f, &r, 3, "");
	const struct {
		struct inode_id i;
		bool is;
	} cases[] = {{plain, false}, {moved, true}, {edited, true},
		     {kept, true},   {gone, false}, {{9, 9}, false}};
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		struct record of = {.kind = REC_ATTR, .inode = cases[k].i};
		assert_int_equal(view_contested(f->v, &of), cases[k].is);
		of = (struct record){.kind = REC_INODE, .inode = {9, 9}}; /* a copy of it */
		of.ino.origin_inode = cases[k].i;
		assert_false(view_contested(f->v, &of));
		of.ino.has_origin = true;
		assert_int_equal(view_contested(f->v, &of), cases[k].is);
		of.kind = REC_LINK;
		assert_false(view_contested(f->v, &of));
	}
	fix_free(f);
}

/* A file that an edit keeps stands where the latest removal took it from.  Where an older one has
 * that name it is a conflict copy, of who wrote the edit and when. */
static void test_kept(void **state)
{
	const struct bytes name[] = {bytes_text("a"), bytes_text("b")};
	const struct inode_id i = {3, 1}, older = {3, 2};
	struct wr w = {0};

	(void)state;
	manifest_inline(&w, bytes_text("edit"));
	for (size_t last = 0; last < 2; last++) {
		struct fix *f = fix_new();
		struct record r = {.kind = REC_INODE, .inode = i, .ino.type = TYPE_FILE};
		struct shown s;
		assert_int_equal(fix_foreign(f, &r, 3, 1, 1, NULL), ERR_OK);
		r.inode = older;
		assert_int_equal(fix_foreign(f, &r, 3, 2, 2, NULL), ERR_OK);
		r = (struct record){.kind = REC_LINK, .inode = i, .link.has_place = true};
		for (uint64_t k = 0; k < 2; k++) {
			r.link.name = (struct name_id){3 + k, 3, 0};
			r.link.place = (struct place){INODE_ROOT, name[k]};
			assert_int_equal(fix_foreign(f, &r, 3, 3 + k, 3 + k, NULL), ERR_OK);
		}
		f->vec = vector_new(&(struct where){3, 4}, 1); /* all have seen that */
		assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, name[0]), ERR_OK);
		r.link.has_place = false;
		r.link.has_prev = true;
		r.link.prev = r.link.place;
		assert_int_equal(fix_foreign(f, &r, 2, 1, last ? f->t + 1 : 9, f->vec), ERR_OK);
		r = (struct record){.kind = REC_CONTENT, .inode = i};
		r.content.content = wr_view(&w);
		r.wall_ms = 7000;
		assert_int_equal(fix_foreign(f, &r, 4, 1, UINT64_C(7000) << 16, f->vec), ERR_OK);
		assert_int_equal(view_next(f->v, INODE_ROOT, (struct bytes){NULL, 0}, &s), ERR_OK);
		assert_true(s.kept && bytes_equal((struct bytes){s.name, s.name_len}, name[last]));
		assert_int_equal(view_next(f->v, INODE_ROOT, name[last], &s), ERR_NOENT);
		r = (struct record){.kind = REC_LINK, .inode = older, .link.has_place = true};
		r.link.name = (struct name_id){2, 3, 0};
		r.link.place = (struct place){INODE_ROOT, name[last]};
		assert_int_equal(fix_foreign(f, &r, 3, 5, f->t, NULL), ERR_OK);
		assert_int_equal(view_next(f->v, INODE_ROOT, name[last], &s), ERR_OK);
		assert_true(inode_equal(s.id, i));
		assert_string_equal((const char *)s.name + 1, " (conflict D 1970-01-01 000007)");
		fix_free(f);
	}
	wr_fini(&w);
}

/* A version that came as a promoted copy alone is as its author wrote it: if that one had seen an
 * equal file at the place, both are shown.  Of one that is here nobody else can say what it saw. */
static void test_promoted(void **state)
{
	const struct inode_id other = {3, 1};

	(void)state;
	for (int how = 0; how < 3; how++) {
		const bool saw = how > 0, here = how > 1;
		struct fix *f = fix_new();
		struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "1");
		struct vector *vec = saw ? vector_new(&(struct where){3, 3}, 1) : NULL;
		struct record made = {.kind = REC_INODE, .inode = other};
		struct record copy = {.kind = REC_INODE,
				      .inode = hash_copy_id(i, (struct dot){4, 1})};
		struct record text = {.kind = REC_CONTENT, .inode = other};
		struct record at = {.kind = REC_LINK, .inode = other};
		struct wr w = {0};
		struct shown s;

		manifest_inline(&w, bytes_text("same"));
		text.content.content = wr_view(&w);
		made.ino.type = copy.ino.type = TYPE_FILE;
		at.link.name = (struct name_id){5, 3, 0};
		at.link.has_place = true;
		at.link.place = (struct place){INODE_ROOT, bytes_text("n")};
		assert_int_equal(fix_foreign(f, &made, 3, 1, f->t + 1, NULL), ERR_OK);
		assert_int_equal(fix_foreign(f, &at, 3, 2, f->t + 2, NULL), ERR_OK);
		assert_int_equal(fix_foreign(f, &text, 3, 3, f->t + 3, NULL), ERR_OK);
		text.inode = i;
		if (here)
			assert_int_equal(fix_foreign(f, &text, 4, 1, f->t + 4, NULL), ERR_OK);
		copy.ino.has_origin = true;
		copy.ino.origin_inode = i;
		copy.ino.origin = (struct version){.dot = {4, 1},
						   .t = f->t + 4,
						   .in = {4, 1},
						   .vec = vec,
						   .content = wr_view(&w)};
		assert_int_equal(fix_foreign(f, &copy, 2, 1, f->t + 5, NULL), ERR_OK);
		at.inode = copy.inode;
		at.link.name = (struct name_id){6, 2, 0};
		assert_int_equal(fix_foreign(f, &at, 2, 2, f->t + 6, NULL), ERR_OK);
		assert_int_equal(view_lookup(f->v, INODE_ROOT, bytes_text("n"), &s), ERR_OK);
		assert_true(inode_equal(s.id, other));
		assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("n"), &s),
				 saw && !here ? ERR_OK : ERR_NOENT);
		vector_unref(vec);
		wr_fini(&w);
		fix_free(f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_saw),       cmocka_unit_test(test_placed),
		cmocka_unit_test(test_contested), cmocka_unit_test(test_kept),
		cmocka_unit_test(test_promoted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
