// SPDX-License-Identifier: MIT
/* test_history_sweep.c - when what is remembered is forgotten */
#include "historyfix.h"

/* A row goes when its time is over, not a millisecond before, and a step looks at so many. */
static void test_history_sweep(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct history_sweep s = {0};
	const int64_t day = 86400000, keep = 30 * day;
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "0");
	char text[16];

	for (uint32_t n = 1; n <= HISTORY_SWEEP_ROWS + 10; n++) {
		(void)snprintf(text, sizeof(text), "%u", n);
		f->now_ms = 1000 * day + (n > 5); /* the first five end a millisecond earlier */
		assert_int_equal(fix_content(f, i, text), ERR_OK);
	}
	const uint32_t all = HISTORY_SWEEP_ROWS + 10;
	assert_int_equal(count_rows(f, bytes_text("H")), all);
	assert_int_equal(history_sweep(f->v, &s, 0, 1030 * day, keep), ERR_OK);
	assert_int_equal(s.due_usec, HISTORY_SWEEP_USEC); /* there is more to look at */
	assert_int_equal(count_rows(f, bytes_text("H")), all);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec - 1, 1031 * day, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), all); /* it was not due */
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1030 * day, keep), ERR_OK);
	assert_true(s.due_usec >= HISTORY_PASS_USEC);
	assert_int_equal(count_rows(f, bytes_text("H")), all);
	/* A sweep later, and a millisecond. */
	for (int step = 0; step < 2; step++)
		assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1030 * day + 1, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), all - 5);
	/* Kept for ever. */
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 9000 * day, 0), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), all - 5);
	for (int step = 0; step < 2; step++)
		assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1040 * day, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), 0);
	fix_free(f);
}

/* A date that lies ahead of the clock does not keep a row for ever. */
static void test_history_sweep_dates_ahead(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct history_sweep s = {0};
	const int64_t day = 86400000, keep = 30 * day;
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "0");
	auto_past h = {0};

	f->now_ms = 1000 * day + HISTORY_AHEAD_MS; /* so much is an honest clock's */
	assert_int_equal(fix_content(f, i, "honest"), ERR_OK);
	assert_int_equal(history_sweep(f->v, &s, 0, 1000 * day, keep), ERR_OK);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, f->now_ms + keep, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), 1);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, f->now_ms + keep + 1, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), 0);
	s = (struct history_sweep){0};
	f->now_ms = INT64_MAX / 2; /* a clock that is wrong by ages */
	assert_int_equal(fix_content(f, i, "1"), ERR_OK);
	assert_int_equal(history_sweep(f->v, &s, 0, 1000 * day, keep), ERR_OK);
	struct walk w = history_versions(i, UINT64_MAX);
	assert_true(history_versions_next(f->v, &w, &h));
	assert_int_equal(h.since_ms, 1000 * day);
	assert_true(bytes_equal(text_of(&h), bytes_text("honest")));
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1030 * day, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), 1);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1030 * day + 1, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("H")), 0);
	fix_free(f);
}

/* Which version one follows is known as long as others stand beside it, and then for its time. */
static void test_history_sweep_in_conflict(void **state)
{
	(void)state;
	struct fix *f = fix_new();
	struct history_sweep s = {0};
	const int64_t day = 86400000, keep = 30 * day;
	struct inode_id i = fix_make(f, TYPE_FILE, INODE_ROOT, "f", "0");
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct view_attr a;
	struct origin before[HISTORY_FOLLOWS_MAX];
	struct shown copy;
	struct wr w = {0};

	assert_int_equal(view_stat(f->v, i, &a), ERR_OK);
	const struct dot first = a.version;
	f->now_ms = 1000 * day;
	assert_int_equal(fix_content(f, i, "1"), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("Hf")), 0);
	manifest_inline(&w, bytes_text("beside"));
	r.content = (struct rec_content){.bases = &first, .bases_count = 1, .content = wr_view(&w)};
	assert_int_equal(fix_foreign(f, &r, 2, 1, f->t + 1, NULL), ERR_OK);
	wr_fini(&w);
	const struct origin o = {.dot = r.dot, .t = r.t};
	assert_int_equal(history_follows(f->v, i, &o, before), 1);
	assert_int_equal(dot_compare(before[0].dot, first), 0);
	for (int64_t now = 1000; now <= 1100; now += 20)
		assert_int_equal(history_sweep(f->v, &s, s.due_usec, now * day, keep), ERR_OK);
	assert_int_equal(count_rows(f, bytes_text("Hv")), 0);
	assert_int_equal(history_follows(f->v, i, &o, before), 1);
	assert_int_equal(view_next(f->v, INODE_ROOT, bytes_text("f"), &copy), ERR_OK);
	assert_int_equal(copy.kind, SHOWN_COPY);
	assert_int_equal(unlink_name(f, INODE_ROOT, (const char *)copy.name), ERR_OK);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1130 * day, keep), ERR_OK);
	assert_int_equal(history_follows(f->v, i, &o, before), 1);
	assert_int_equal(history_sweep(f->v, &s, s.due_usec, 1130 * day + 1, keep), ERR_OK);
	assert_int_equal(history_follows(f->v, i, &o, before), 0);
	fix_free(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_history_sweep),
		cmocka_unit_test(test_history_sweep_dates_ahead),
		cmocka_unit_test(test_history_sweep_in_conflict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
