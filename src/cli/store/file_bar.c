// SPDX-License-Identifier: MIT
/* file_bar.c - a progress bar for a pass over all regular files of an open store */
#include "cli/store/file_bar.h"

uint64_t file_bar_add(uint64_t sum, uint64_t size)
{
	return sum + MIN(size, INT64_MAX - sum);
}

static void on_entry(void *arg, const struct tour_item *entry)
{
	struct progress *bar = arg;

	if (entry->a.type != TYPE_FILE)
		return;
	bar->total_files++;
	bar->total_bytes = file_bar_add(bar->total_bytes, entry->size);
}

static void on_skipped(void *arg, const char *path)
{
	(void)arg, (void)path;
}

enum err file_bar_start(struct host *h, const char *label, struct progress *ret)
{
	const struct tour_visitor visitor = {.arg = ret, .entry = on_entry, .skipped = on_skipped};
	uint64_t skipped = 0;

	*ret = progress_start(label);
	const enum err e = ret->visible ? tour(h, &visitor, &skipped) : ERR_OK;

	progress_draw(ret);
	return e;
}

void file_bar_advance(struct progress *bar, const struct tour_item *entry, uint64_t bytes_before)
{
	if (entry->a.type != TYPE_FILE)
		return;
	bar->files++;
	bar->bytes = file_bar_add(bytes_before, entry->size);
	progress_draw(bar);
}
