// SPDX-License-Identifier: MIT
/*
 * adopt_originals.c - list and measure the originals that adoptions have left beside a folder
 *
 * The page and the metrics ask often, and there may be millions of originals.  So only a small tree
 * is measured each time.  A larger one has the size that the last run wrote into its record.
 */
#include "cli/adopt/adopt_originals.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_walk.h"
#include "os/fdio.h"
#include "os/field.h"

#define SMALL_TREE_ENTRIES 500

struct sum {
	uint64_t files, bytes;
	uint64_t entries_left; /* that the walk may still visit */
};

static bool add_dir(void *arg, const struct adopt_entry *e)
{
	struct sum *sum = arg;

	(void)e;
	sum->entries_left--;
	return true;
}

static void add_file(void *arg, const struct adopt_entry *e)
{
	struct sum *sum = arg;

	sum->entries_left--;
	sum->files++;
	sum->bytes += adopt_file_data_bytes(&e->st) / MAX(e->st.st_nlink, 1);
}

static bool is_exhausted(void *arg)
{
	const struct sum *sum = arg;

	return sum->entries_left == 0;
}

/* Set the size in a record, unless its source has max_entries or more.  Returns true if it did. */
static bool measure_up_to(struct adopt_record *r, uint64_t max_entries)
{
	struct sum sum = {.entries_left = max_entries};

	adopt_walk(r->source, &(struct adopt_visitor){.arg = &sum,
						      .enter = add_dir,
						      .file = add_file,
						      .should_stop = is_exhausted});
	if (is_exhausted(&sum))
		return false;
	r->files = sum.files;
	r->bytes = sum.bytes;
	return true;
}

void adopt_originals_measure(struct adopt_record *r)
{
	(void)measure_up_to(r, UINT64_MAX);
}

bool adopt_originals_exist(const struct adopt_record *r)
{
	return (r->state == ADOPT_STARTED || r->state == ADOPT_DONE) && adopt_record_has_source(r);
}

/* Measure a large tree whose record has no size.  STORED(0.6.0): an older release may have written
 * it, or an interrupted run.  The lock keeps this from overwriting the record of a run. */
static void complete_record(struct adopt_record *r, bool may_write)
{
	struct adopt_record now;

	adopt_originals_measure(r);
	auto_fd lock = may_write ? adopt_record_open_log(r) : -1;

	if (lock < 0 || !adopt_record_next(r->folder, r->number - 1, &now) ||
	    now.number != r->number)
		return;
	now.files = r->files;
	now.bytes = r->bytes;
	(void)!adopt_record_save(&now);
}

json_t *adopt_originals_list(const char *folder, bool may_write)
{
	struct adopt_record r = {0};
	json_t *list = NULL;

	while (adopt_record_next(folder, r.number, &r)) {
		if (!adopt_originals_exist(&r))
			continue;
		if (!r.files && adopt_record_is_running(&r)) /* the first run has not ended */
			continue;
		if (!measure_up_to(&r, SMALL_TREE_ENTRIES) && !r.files)
			complete_record(&r, may_write);
		json_t *item = json_pack("{s:s}", "source", r.source);

		field_set_number(item, "files", r.files);
		field_set_number(item, "bytes", r.bytes);
		if (r.superseded)
			field_set_number(item, "superseded", r.superseded);
		if (!list)
			list = json_array();
		(void)json_array_append_new(list, item);
	}
	return list;
}
