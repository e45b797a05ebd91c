// SPDX-License-Identifier: MIT
/* test_boundary_choice.c - the table of boundaries, and what many overwrites make of a file */
#include "base/rng.h"
#include "replica/content/boundary_choice.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define PAGE UINT64_C(100)

struct row {
	uint64_t off, old_end;
	enum boundary_old old;
	struct span first_run;
	uint64_t longest_run, written;
	uint32_t window_chunks;
	enum boundary_reason reason;
	uint64_t end;
};

/* A page has 100 bytes, the grid 800, and a window 25,600. */
static const struct row table[] = {
	{50, 0, BOUNDARY_OLD_NONE, {0, 0}, 0, 0, 0, BOUNDARY_NEW_RANGE, 0},
	{50, 2450, BOUNDARY_OLD_HOLE, {300, 100}, 100, 100, 0, BOUNDARY_NEW_RANGE, 0},
	{50, 2450, BOUNDARY_OLD_TAIL, {300, 100}, 100, 100, 0, BOUNDARY_NEW_RANGE, 0},
	/* long runs */
	{50, 2450, BOUNDARY_OLD_CHUNK, {2400, 3300}, 3300, 50, 0, BOUNDARY_LONG_RUN, 0},
	{50, 2450, BOUNDARY_OLD_CHUNK, {2400, 3200}, 3200, 50, 0, BOUNDARY_GRID, 800},
	{300, 400, BOUNDARY_OLD_FRAGMENT, {0, 3300}, 3300, 100, 64, BOUNDARY_LONG_RUN, 0},
	/* how much is written */
	{50, 2450, BOUNDARY_OLD_CHUNK, {0, 0}, 0, 0, 0, BOUNDARY_UNWRITTEN, 2450},
	{50, 2450, BOUNDARY_OLD_CHUNK, {300, 1200}, 1200, 1200, 0, BOUNDARY_RUN_EDGE, 300},
	{50, 2450, BOUNDARY_OLD_CHUNK, {300, 1300}, 1300, 1300, 0, BOUNDARY_MOSTLY_WRITTEN, 0},
	{300, 400, BOUNDARY_OLD_FRAGMENT, {300, 100}, 100, 100, 64, BOUNDARY_HOT_FRAGMENT, 400},
	{800, 1600, BOUNDARY_OLD_FRAGMENT, {800, 500}, 500, 500, 0, BOUNDARY_HOT_FRAGMENT, 1600},
	{800, 1600, BOUNDARY_OLD_FRAGMENT, {800, 400}, 400, 400, 0, BOUNDARY_RUN_EDGE, 1200},
	/* the limit of a window */
	{50, 2450, BOUNDARY_OLD_CHUNK, {300, 100}, 100, 100, 63, BOUNDARY_RUN_EDGE, 300},
	{50, 2450, BOUNDARY_OLD_CHUNK, {300, 100}, 100, 100, 64, BOUNDARY_WINDOW_FULL, 2450},
	{300, 2450, BOUNDARY_OLD_REST, {300, 100}, 100, 100, 64, BOUNDARY_WINDOW_FULL, 2450},
	{25400, 27000, BOUNDARY_OLD_REST, {25400, 400}, 400, 400, 0, BOUNDARY_GRID, 25600},
	/* the rest of a chunk */
	{300, 2450, BOUNDARY_OLD_REST, {300, 100}, 100, 100, 0, BOUNDARY_RUN_EDGE, 400},
	{300, 2450, BOUNDARY_OLD_REST, {300, 1200}, 1200, 1200, 0, BOUNDARY_RUN_EDGE, 1500},
	{400, 2450, BOUNDARY_OLD_REST, {0, 0}, 0, 0, 0, BOUNDARY_GRID, 800},
	{800, 2450, BOUNDARY_OLD_REST, {1700, 100}, 100, 100, 0, BOUNDARY_GRID, 1600},
	{800, 2450, BOUNDARY_OLD_REST, {1600, 100}, 100, 100, 0, BOUNDARY_RUN_EDGE, 1600},
	/* no part is shorter than a page */
	{1600, 2450, BOUNDARY_OLD_REST, {0, 0}, 0, 0, 0, BOUNDARY_LAST_PART, 2450},
	{1600, 2500, BOUNDARY_OLD_REST, {0, 0}, 0, 0, 0, BOUNDARY_GRID, 2400},
	{750, 2450, BOUNDARY_OLD_CHUNK, {2000, 100}, 100, 100, 0, BOUNDARY_GRID, 1600},
	{50, 2450, BOUNDARY_OLD_CHUNK, {100, 100}, 100, 100, 0, BOUNDARY_RUN_EDGE, 200},
	{50, 2450, BOUNDARY_OLD_CHUNK, {0, 100}, 100, 50, 0, BOUNDARY_RUN_EDGE, 200},
	{1600, 2450, BOUNDARY_OLD_REST, {2400, 100}, 100, 50, 0, BOUNDARY_RUN_EDGE, 2300},
	{2300, 2450, BOUNDARY_OLD_REST, {2300, 100}, 100, 100, 0, BOUNDARY_LAST_PART, 2450},
};

static void test_table(void **state)
{
	(void)state;
	for (const struct row *r = table; r < table + ARRAY_LEN(table); r++) {
		struct boundary_facts facts = {.page = PAGE,
					       .off = r->off,
					       .base_bytes = BOUNDARY_FILE_PAGES * PAGE,
					       .old = r->old,
					       .old_end = r->old_end,
					       .window_chunks = r->window_chunks,
					       .first_run = r->first_run,
					       .longest_run = r->longest_run,
					       .written = r->written};
		struct boundary_choice c = boundary_choice_make(&facts);

		if (c.reason != r->reason || c.end != r->end)
			fail_msg("row %td: reason %d, end %d", r - table, (int)c.reason,
				 (int)c.end);
		facts.base_bytes--;
		c = boundary_choice_make(&facts);
		assert_int_equal(c.reason, BOUNDARY_SMALL_FILE);
		assert_int_equal(c.end, 0);
	}
}

static void test_fragments(void **state)
{
	(void)state;
	assert_true(boundary_choice_is_fragment(PAGE, (struct span){50, 399}));
	assert_false(boundary_choice_is_fragment(PAGE, (struct span){50, 400}));
	assert_false(boundary_choice_is_fragment(PAGE, (struct span){100, 450}));
	assert_true(boundary_choice_is_fragment(PAGE, (struct span){100, 3200}));
	assert_false(boundary_choice_is_fragment(PAGE, (struct span){100, 3300}));
}

/* ---- a model of a file, whose pages have four bytes ---- */

#define UNIT 4
#define PAGES (4 * BOUNDARY_WINDOW_PAGES)
#define BYTES (PAGES * UNIT)

struct model {
	bool is_boundary[BYTES + 1];
	bool is_written[PAGES + 1];
	struct rng rng;
};

static void model_init(struct model *m, uint8_t seed)
{
	*m = (struct model){0};
	rng_init(&m->rng, (const uint8_t[32]){seed});
	for (uint64_t at = 0; at < BYTES; at += 4 * UNIT + rng_below(&m->rng, 40 * UNIT))
		m->is_boundary[at] = true;
	m->is_boundary[BYTES] = true;
}

static uint32_t count_chunks(const struct model *m, struct span range)
{
	uint32_t count = 0;

	for (uint64_t at = range.off; at < MIN(range.off + range.len, (uint64_t)BYTES); at++)
		count += m->is_boundary[at];
	return count;
}

static struct boundary_facts facts_at(const struct model *m, uint64_t off, enum boundary_old old)
{
	struct boundary_facts f = {
		.page = UNIT, .off = off, .base_bytes = BYTES, .old = old, .old_end = off + 1};

	while (!m->is_boundary[f.old_end])
		f.old_end++;
	for (uint64_t at = off; at < f.old_end; at++) {
		uint64_t first = at / UNIT, end = first;

		if (!m->is_written[first])
			continue;
		while (first && m->is_written[first - 1])
			first--;
		while (m->is_written[end])
			end++;
		if (!f.written++)
			f.first_run = (struct span){first * UNIT, (end - first) * UNIT};
		f.longest_run = MAX(f.longest_run, (end - first) * UNIT);
	}
	if (old == BOUNDARY_OLD_CHUNK &&
	    boundary_choice_is_fragment(UNIT, (struct span){off, f.old_end - off}))
		f.old = BOUNDARY_OLD_FRAGMENT;
	if (f.written || old == BOUNDARY_OLD_REST)
		f.window_chunks = count_chunks(m, boundary_choice_window(UNIT, off));
	return f;
}

/* Make a version, and return its new bytes.  Where the contents decide, the boundary stays. */
static uint64_t commit(struct model *m)
{
	enum boundary_old old = BOUNDARY_OLD_CHUNK;
	uint64_t stored = 0;

	for (uint64_t off = 0, end; off < BYTES; off = end) {
		const struct boundary_facts f = facts_at(m, off, old);

		end = f.old_end;
		if (!f.written && old != BOUNDARY_OLD_REST)
			continue;
		const struct boundary_choice c = boundary_choice_make(&f);

		if (c.end && c.end != f.old_end) {
			assert_in_range(c.end, off + UNIT, f.old_end - UNIT);
			assert_int_equal(c.end % UNIT, 0);
			end = c.end;
		}
		m->is_boundary[end] = true;
		old = end < f.old_end ? BOUNDARY_OLD_REST : BOUNDARY_OLD_CHUNK;
		stored += end - off;
	}
	return stored;
}

static void write_pages(struct model *m, uint32_t runs, uint32_t most_pages)
{
	memset(m->is_written, 0, sizeof(m->is_written));
	while (runs--) {
		const uint64_t len = 1 + rng_below(&m->rng, most_pages);

		memset(&m->is_written[rng_below(&m->rng, PAGES - len + 1)], true, len);
	}
}

static void test_fragmentation_is_bounded(void **state)
{
	static struct model m;
	const uint64_t window = BOUNDARY_WINDOW_PAGES * UNIT;

	(void)state;
	for (uint8_t seed = 0; seed < 40; seed++) {
		model_init(&m, seed);
		for (int version = 0; version < 40; version++) {
			write_pages(&m, 1 + seed * 4U, 1 + seed % 5U);
			(void)commit(&m);
		}
		/* A split at a window's start counts against the previous window. */
		for (uint64_t at = 0; at < BYTES; at += window)
			assert_in_range(count_chunks(&m, (struct span){at, window}), 1,
					BOUNDARY_WINDOW_CHUNKS + 1);
	}
}

static void test_hot_pages_cost_their_size(void **state)
{
	static struct model m;
	uint64_t written = 0, stored = 0;

	(void)state;
	for (uint8_t seed = 0; seed < 200; seed++) {
		uint64_t bytes = 0;

		model_init(&m, seed);
		write_pages(&m, 1 + seed % 16U, 1 + seed % 3U);
		for (uint64_t page = 0; page < PAGES; page++)
			bytes += m.is_written[page] ? UNIT : 0;
		(void)commit(&m);
		const uint32_t chunks = count_chunks(&m, (struct span){0, BYTES});
		const uint64_t second = commit(&m);

		assert_in_range(second, bytes, 3 * bytes);
		assert_in_range(count_chunks(&m, (struct span){0, BYTES}), chunks, chunks + 4);
		written += bytes;
		stored += second;
	}
	assert_in_range(stored, written, written + written / 5);
}

static void test_appends(void **state)
{
	static const struct {
		struct boundary_tail_facts facts;
		enum boundary_tail tail;
	} rows[] = {
		{{PAGE, 25599, 1, true, 0}, BOUNDARY_TAIL_USUAL},
		{{PAGE, 25599, 1, false, 8}, BOUNDARY_TAIL_USUAL},
		{{PAGE, 25600, 1, true, 0}, BOUNDARY_TAIL_KEEP},
		{{PAGE, 25600, 399, true, 1}, BOUNDARY_TAIL_KEEP},
		{{PAGE, 25600, 399, false, 0}, BOUNDARY_TAIL_USUAL},
		{{PAGE, 25600, 399, false, 7}, BOUNDARY_TAIL_USUAL},
		{{PAGE, 25600, 399, false, 8}, BOUNDARY_TAIL_JOIN},
		{{PAGE, 25600, 400, true, 0}, BOUNDARY_TAIL_USUAL},
		{{PAGE, 25600, 400, false, 2}, BOUNDARY_TAIL_JOIN},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (boundary_choice_tail(&rows[k].facts) != rows[k].tail)
			fail_msg("wrong choice in row %zu", k);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_table),
		cmocka_unit_test(test_fragments),
		cmocka_unit_test(test_appends),
		cmocka_unit_test(test_fragmentation_is_bounded),
		cmocka_unit_test(test_hot_pages_cost_their_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
