// SPDX-License-Identifier: MIT
/*
 * boundary_choice.c - decide where a changed chunk ends: see boundary_choice.h
 *
 * I1  A split leaves at least one page on each side.  A shorter chunk would cost more in the index
 *     than it saves.
 * I2  A split is inside the window that it counts against, or at that window's end.
 */
#include "replica/content/boundary_choice.h"

static_assert(BOUNDARY_WINDOW_PAGES % BOUNDARY_GRID_PAGES == 0, "windows end on the grid");

struct span boundary_choice_window(uint64_t page, uint64_t off)
{
	const uint64_t len = BOUNDARY_WINDOW_PAGES * page, earliest_split = off + page;

	return (struct span){earliest_split - earliest_split % len, len};
}

bool boundary_choice_is_short(uint64_t page, uint64_t len)
{
	return len < CHUNK_BYTES_MIN / BOUNDARY_PAGE * page;
}

bool boundary_choice_is_fragment(uint64_t page, struct span chunk)
{
	if (boundary_choice_is_short(page, chunk.len))
		return true;
	if (chunk.len >
	    BOUNDARY_RUN_PAGES * page) /* Runs of equal bytes give long, aligned chunks. */
		return false;
	return chunk.off % page == 0 && chunk.len % page == 0;
}

static struct boundary_choice split(const struct boundary_facts *f)
{
	const struct span window = boundary_choice_window(f->page, f->off);
	const uint64_t earliest = f->off + f->page, grid = BOUNDARY_GRID_PAGES * f->page; /* I1 */
	uint64_t run_start = f->first_run.off, run_end = f->first_run.off + f->first_run.len;
	struct boundary_choice c = {BOUNDARY_GRID, (earliest + grid - 1) / grid * grid};

	/* I1: a run that only touches an end of the old chunk takes a further page. */
	if (run_start && run_start + f->page > f->old_end)
		run_start -= f->page;
	if (run_end < earliest)
		run_end += f->page;
	if (f->first_run.len && run_start < earliest) /* The chunk is this run. */
		c = (struct boundary_choice){BOUNDARY_RUN_EDGE, run_end};
	else if (f->first_run.len && run_start <= c.end) /* It ends before the run. */
		c = (struct boundary_choice){BOUNDARY_RUN_EDGE, run_start};
	if (c.end > window.off + window.len) /* I2 */
		c = (struct boundary_choice){BOUNDARY_GRID, window.off + window.len};
	assert(c.end >= earliest);
	if (c.end + f->page > f->old_end) /* I1 */
		return (struct boundary_choice){BOUNDARY_LAST_PART, f->old_end};
	return c;
}

struct boundary_choice boundary_choice_make(const struct boundary_facts *f)
{
	/* Documents keep the manifest that any device would compute from their bytes. */
	if (f->base_bytes < BOUNDARY_FILE_PAGES * f->page)
		return (struct boundary_choice){BOUNDARY_SMALL_FILE, 0};
	/* So do files that grow in long steps, and files whose holes are being filled. */
	if (f->old == BOUNDARY_OLD_NONE || f->old == BOUNDARY_OLD_HOLE ||
	    f->old == BOUNDARY_OLD_TAIL)
		return (struct boundary_choice){BOUNDARY_NEW_RANGE, 0};
	assert(f->old_end > f->off);
	assert(f->written <= f->old_end - f->off);
	const bool is_mostly_written = f->written > (f->old_end - f->off) / 2;

	if (f->old != BOUNDARY_OLD_REST) {
		if (f->longest_run > BOUNDARY_RUN_PAGES * f->page) /* This joins fragments. */
			return (struct boundary_choice){BOUNDARY_LONG_RUN, 0};
		if (!f->written) /* An earlier draft of a database has changed it. */
			return (struct boundary_choice){BOUNDARY_UNWRITTEN, f->old_end};
		if (is_mostly_written && f->old == BOUNDARY_OLD_CHUNK) /* A split saves little. */
			return (struct boundary_choice){BOUNDARY_MOSTLY_WRITTEN, 0};
		if (is_mostly_written)
			return (struct boundary_choice){BOUNDARY_HOT_FRAGMENT, f->old_end};
	}
	if (f->window_chunks >= BOUNDARY_WINDOW_CHUNKS)
		return (struct boundary_choice){BOUNDARY_WINDOW_FULL, f->old_end};
	return split(f);
}

enum boundary_tail boundary_choice_tail(const struct boundary_tail_facts *f)
{
	assert(f->appended_bytes > 0);
	if (f->base_bytes < BOUNDARY_FILE_PAGES * f->page) /* as for overwrites */
		return BOUNDARY_TAIL_USUAL;
	if (f->short_chunks >= BOUNDARY_TAIL_CHUNKS)
		return BOUNDARY_TAIL_JOIN;
	/* After a long append, the short chunks would no longer be at the end, and would stay. */
	if (!boundary_choice_is_short(f->page, f->appended_bytes))
		return f->short_chunks ? BOUNDARY_TAIL_JOIN : BOUNDARY_TAIL_USUAL;
	return f->is_last ? BOUNDARY_TAIL_KEEP : BOUNDARY_TAIL_USUAL;
}
