// SPDX-License-Identifier: MIT
/*
 * test_forget.c - what the view forgets, and when: batch after batch, over a start, bounded
 *
 * Device 9 stands for all that others write: how much of it was applied dates a batch.
 */
#include "replica/tree/cells.h"
#include "replica/tree/rows.h"
#include "viewfix.h"

static struct vector *others(uint64_t seq)
{
	struct vector *v = vector_new(&(struct where){9, seq}, 1);

	assert_non_null(v);
	return v;
}

static struct inode_id removed(struct fix *f, const char *name)
{
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, name, "text");

	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text(name)), ERR_OK);
	return i;
}

static bool is_known(struct fix *f, struct inode_id i)
{
	struct view_attr a;

	return view_stat(f->v, i, &a) == ERR_OK;
}

/* A look at what was listed, when so much is applied; own records before held are in bundles. */
static bool dates(struct fix *f, uint64_t seq, uint64_t held)
{
	struct vector *applied = others(seq);
	const struct forget_below b = {
		.applied = applied, .held = held, .latest = f->t, .date = true, .rows = 9};
	struct forgotten done;

	assert_int_equal(view_forget(f->v, &b, &done), ERR_OK);
	assert_int_equal(done.inodes, 0);
	vector_unref(applied);
	return done.dated;
}

static bool is_busy(void *arg, struct inode_id id)
{
	const struct inode_id *busy = arg;

	return inode_equal(*busy, id);
}

/* So much is stable: what goes in one step. */
static struct forgotten goes(struct fix *f, uint64_t seq, uint32_t rows, struct inode_id *busy)
{
	struct vector *stable = others(seq);
	const struct forget_below b = {.stable = stable,
				       .held = UINT64_MAX,
				       .busy = busy ? is_busy : NULL,
				       .arg = busy,
				       .rows = rows};
	struct forgotten done;

	assert_int_equal(view_forget(f->v, &b, &done), ERR_OK);
	vector_unref(stable);
	view_check(f->v);
	return done;
}

/* The view anew from its rows, as at a start. */
static void starts(struct fix *f)
{
	const struct view_hooks hooks = f->v->hooks;

	view_free(f->v);
	f->v = view_new(f->kv, &hooks);
	assert_non_null(f->v);
}

/* What is removed after a batch was dated waits for another, also if there was a start between. */
static void test_a_dated_batch_is_closed(void **state)
{
	(void)state;
	for (int started = 0; started < 2; started++) {
		struct fix *f = fix_new();
		const struct inode_id x = removed(f, "x");
		assert_true(dates(f, 1, UINT64_MAX));
		if (started)
			starts(f);
		const struct inode_id y = removed(f, "y");
		assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
		assert_false(is_known(f, x));
		assert_true(is_known(f, y));
		assert_true(dates(f, 2, UINT64_MAX));
		assert_int_equal(goes(f, 1, 100, NULL).inodes, 0);
		assert_int_equal(goes(f, 2, 100, NULL).inodes, 1);
		assert_false(is_known(f, y));
		fix_free(f);
	}
}

/* An open batch goes on over a start: what is in it is dated together. */
static void test_an_open_batch_goes_on(void **state)
{
	struct fix *f = fix_new();
	struct forgetting w;

	(void)state;
	removed(f, "x");
	starts(f);
	removed(f, "y");
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_true(w.listed && w.ready && w.inodes == 2);
	assert_true(dates(f, 1, UINT64_MAX));
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_true(w.listed && !w.ready && w.inodes == 2);
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 2);
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_true(!w.listed && !w.ready && w.inodes == 0);
	fix_free(f);
}

/* A batch is dated when all own records from before it was closed are in bundles; those listed
 * later are not held up by that, nor dated with it. */
static void test_own_records_are_waited_for(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	const struct inode_id x = removed(f, "x");
	const uint64_t t = f->t;
	assert_false(dates(f, 1, t));
	const struct inode_id y = removed(f, "y");
	assert_false(dates(f, 1, t));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 0);
	assert_true(dates(f, 1, t + 1));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
	assert_true(!is_known(f, x) && is_known(f, y));
	fix_free(f);
}

/* Also for what is written to a file that has no name any more. */
static void test_later_ones_are_waited_for(void **state)
{
	struct fix *f = fix_new();

	(void)state;
	const struct inode_id x = removed(f, "x");
	const uint64_t t = f->t;
	assert_int_equal(fix_content(f, x, "more"), ERR_OK);
	assert_false(dates(f, 1, t + 1));
	assert_true(dates(f, 1, f->t + 1));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
	fix_free(f);
}

/* Nor is one of a directory that was removed here while a file that is forgotten only then had last
 * been in it: who has not heard of its removal may still put something there. */
static void test_a_directory_is_listed_late(void **state)
{
	struct fix *f = fix_new();
	const struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);

	(void)state;
	fix_make(f, TYPE_FILE, d, "x", "text");
	assert_int_equal(local_unlink(f->v, &f->e, d, bytes_text("x")), ERR_OK);
	assert_true(dates(f, 1, UINT64_MAX));
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("d")), ERR_OK);
	const uint64_t t = f->t; /* in no bundle yet */
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
	assert_false(dates(f, 1, t));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 0);
	assert_true(is_known(f, d));
	assert_true(dates(f, 2, t + 1));
	assert_int_equal(goes(f, 2, 100, NULL).inodes, 1);
	fix_free(f);
}

/* What is in use stays, and is asked for again with the next batch. */
static void test_what_is_in_use_stays(void **state)
{
	struct fix *f = fix_new();
	struct inode_id x = removed(f, "x");

	(void)state;
	removed(f, "y");
	assert_true(dates(f, 1, UINT64_MAX));
	const struct forgotten done = goes(f, 1, 100, &x);
	assert_true(done.busy == 1 && done.inodes == 1 && is_known(f, x));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 0);
	assert_true(dates(f, 1, UINT64_MAX));
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
	assert_false(is_known(f, x));
	fix_free(f);
}

/* A removed directory that is given a place again, by one who had heard of it, is not listed. */
static void test_a_directory_that_comes_back(void **state)
{
	struct fix *f = fix_new();
	const struct place at = {INODE_ROOT, bytes_text("d")};
	struct record r = {.kind = REC_LINK, .inode = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL)};
	struct forgetting w;

	(void)state;
	r.link.name = (struct name_id){f->t, f->inc, 0};
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, at.name), ERR_OK);
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_int_equal(w.inodes, 1);
	r.link.has_place = r.link.has_prev = true;
	r.link.place = r.link.prev = at;
	assert_int_equal(fix_emit(f, &r), ERR_OK);
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_int_equal(w.inodes, 0);
	fix_free(f);
}

/* A file that stays keeps the names that it has, and of the others nothing is left. */
static void test_names_that_went(void **state)
{
	const struct place a = {INODE_ROOT, bytes_text("a")}, c = {INODE_ROOT, bytes_text("c")};
	struct fix *f = fix_new();
	const struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "a", "text");
	struct record r = {.kind = REC_LINK, .inode = i};
	struct walk w = cells_links(i);
	auto_link l = {0};
	struct shown s;

	(void)state;
	assert_int_equal(view_lookup(f->v, INODE_ROOT, a.name, &s), ERR_OK);
	assert_int_equal(local_link(f->v, &f->e, i, INODE_ROOT, bytes_text("b")), ERR_OK);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("b")), ERR_OK);
	assert_int_equal(local_rename(f->v, &f->e, &a, &c, 0), ERR_OK);
	r.link = (struct rec_link){.name = s.n, .has_prev = true, .prev = a};
	assert_int_equal(fix_foreign(f, &r, 2, 1, f->t + 9, NULL), ERR_OK);
	assert_true(dates(f, 1, UINT64_MAX));
	assert_int_equal(goes(f, 1, 100, NULL).heads, 2);
	assert_int_equal(view_lookup(f->v, INODE_ROOT, c.name, &s), ERR_OK);
	assert_true(cells_links_next(f->v, &w, &l));
	assert_true(l.count == 1 && l.heads[0].has_place);
	assert_false(cells_links_next(f->v, &w, &l));
	fix_free(f);
}

/* In however small steps, all of it goes in the end, and each step but the last says so. */
static void test_small_steps(void **state)
{
	(void)state;
	for (uint32_t rows = 2; rows < 12; rows++) {
		struct fix *f = fix_new();
		uint64_t gone = 0;
		char name[8];
		for (int k = 0; k < 10; k++) {
			snprintf(name, sizeof(name), "f%d", k);
			removed(f, name);
		}
		assert_true(dates(f, 1, UINT64_MAX));
		struct forgotten done = {.more = true};
		for (int steps = 0; done.more; steps++) {
			assert_true(steps < 200);
			done = goes(f, 1, rows, NULL);
			assert_true(done.inodes <= rows);
			gone += done.inodes;
		}
		assert_int_equal(gone, 10);
		assert_int_equal(view_inodes(f->v), 1);
		fix_free(f);
	}
}

/* So many batches wait for others, and then one more collects what comes. */
static void test_batches_are_bounded(void **state)
{
	struct fix *f = fix_new();
	struct forgetting w;
	uint64_t dated = 0;
	char name[8];

	(void)state;
	for (int k = 0; k < 70; k++) {
		snprintf(name, sizeof(name), "f%d", k);
		removed(f, name);
		dated += dates(f, 1 + dated, UINT64_MAX);
	}
	assert_int_equal(dated, 64);
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_true(w.listed && !w.ready && w.inodes == 70);
	assert_int_equal(goes(f, 1, 100, NULL).inodes, 1);
	assert_int_equal(view_forgetting(f->v, &w), ERR_OK);
	assert_true(w.ready);
	assert_true(dates(f, 99, UINT64_MAX));
	assert_int_equal(goes(f, 99, 1000, NULL).inodes, 69);
	fix_free(f);
}

static const struct kv_ops *map_ops;
static unsigned from_the_top;

static enum err counted_next(void *self, const struct kv_from *from, struct bytes *key,
			     struct bytes *value)
{
	const uint8_t list[] = {TABLE_VIEW, ROW_LISTED};

	from_the_top += bytes_prefix(from->key, BYTES_OF(list)) && !from->beyond;
	return map_ops->next(self, from, key, value);
}

/* In the index a search from the top of the list passes all that went since its last commit. */
static void test_the_list_is_walked_once(void **state)
{
	struct fix *f = fix_new();
	struct kv_ops ops = *(map_ops = f->kv->ops);

	(void)state;
	for (int k = 0; k < 100; k++)
		removed(f, "x");
	assert_true(dates(f, 1, UINT64_MAX));
	ops.next = counted_next;
	f->kv->ops = &ops;
	assert_int_equal(goes(f, 1, 1000, NULL).inodes, 100);
	f->kv->ops = map_ops;
	assert_in_range(from_the_top, 1, 5);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_dated_batch_is_closed),
		cmocka_unit_test(test_an_open_batch_goes_on),
		cmocka_unit_test(test_own_records_are_waited_for),
		cmocka_unit_test(test_later_ones_are_waited_for),
		cmocka_unit_test(test_a_directory_is_listed_late),
		cmocka_unit_test(test_what_is_in_use_stays),
		cmocka_unit_test(test_a_directory_that_comes_back),
		cmocka_unit_test(test_names_that_went),
		cmocka_unit_test(test_small_steps),
		cmocka_unit_test(test_the_list_is_walked_once),
		cmocka_unit_test(test_batches_are_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
