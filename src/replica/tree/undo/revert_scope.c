// SPDX-License-Identifier: MIT
/* revert_scope.c - tell a mass change from the other work of its author: see revert_scope.h */
#include "replica/tree/undo/revert_scope.h"
#include "base/map.h"
#include "base/room.h"
#include <stdlib.h>

#define CONTINUES_MS 1000 /* a removal goes on in another directory within this time */

struct scope_run {
	uint32_t start, end; /* its items */
	uint32_t files; /* that count towards the limit */
	enum scope_effect
		effect; /* SCOPE_REMOVES or SCOPE_OVERWRITES, whichever it does to more files */
};

void scope_fini(struct scope *s)
{
	free(s->items);
	free(s->runs);
}

enum err scope_add(struct scope *s, const struct scope_item *item)
{
	struct scope_item *items = room_for_one(s->items, s->count, &s->room, sizeof(*items));

	if (!items)
		return fail(ERR_NOMEM);
	s->items = items;
	items[s->count++] = *item;
	return ERR_OK;
}

static struct map *new_set(struct scope *s)
{
	struct map *set = map_new();

	if (!set)
		s->bad = fail(ERR_NOMEM);
	return set;
}

static bool has_inode(struct map *set, const struct inode_id *id)
{
	struct bytes value;

	return map_get(set, (struct bytes){(const uint8_t *)id, sizeof(*id)}, &value);
}

/* Add an inode to a set.  Returns true if it is new. */
static bool add_inode(struct scope *s, struct map *set, const struct inode_id *id)
{
	if (s->bad || has_inode(set, id))
		return false;
	s->bad = map_put(set, (struct bytes){(const uint8_t *)id, sizeof(*id)}, bytes_text(""));
	return !s->bad;
}

/* Return true if an item is about another file than the item before it. */
static bool is_next_file(const struct scope *s, uint32_t k)
{
	return k == s->run_start || !inode_equal(s->items[k].inode, s->items[k - 1].inode);
}

/* Count the files on which the current run has one of these effects. */
static uint32_t count_files(const struct scope *s, uint32_t end, unsigned effects)
{
	const struct scope_item *last = NULL;
	uint32_t files = 0;

	for (uint32_t k = s->run_start; k < end; k++) {
		if (!(s->items[k].effect & effects))
			continue;
		files += !last || !inode_equal(last->inode, s->items[k].inode);
		last = &s->items[k];
	}
	return files;
}

/* Return true if an item may be cut off, as one of so many files at an end of a run. */
static bool is_fringe(const struct scope *s, const struct scope_run *run, uint32_t k,
		      uint32_t files)
{
	return !scope_are_many(s, files) ||
	       (run->effect == SCOPE_REMOVES && s->items[k].effect == SCOPE_OVERWRITES);
}

/* Mark the other work in a run of many files (rule 3). */
static void mark_strays(struct scope *s, const struct scope_run *run)
{
	const enum scope_effect other =
		run->effect == SCOPE_REMOVES ? SCOPE_OVERWRITES : SCOPE_REMOVES;
	const bool is_rare = !scope_are_many(s, count_files(s, run->end, other)) &&
			     scope_are_many(s, count_files(s, run->end, run->effect));
	uint32_t from = run->start;
	uint32_t to = run->end;

	for (uint32_t k = run->start, files = 0; k + 1 < run->end; k++) {
		files += is_next_file(s, k);
		if (!is_fringe(s, run, k, files))
			break;
		if (s->items[k + 1].after_break)
			from = k + 1;
	}
	for (uint32_t k = run->end - 1, files = 1; k > from && is_fringe(s, run, k, files); k--) {
		if (s->items[k].after_break)
			to = k;
		files += is_next_file(s, k);
	}
	for (uint32_t k = run->start; k < run->end; k++) {
		struct scope_item *item = &s->items[k];

		item->is_stray =
			k < from || k >= to ||
			(is_rare && item->effect == other && !item->is_dir && !item->is_git_state);
	}
}

/* Note the files that a run overwrites.  In a short run, mark the second saves (rule 4). */
static void note_rewrites(struct scope *s, const struct scope_run *run, bool is_short,
			  struct map *rewritten)
{
	for (uint32_t k = run->start; k < run->end; k++) {
		struct scope_item *item = &s->items[k];

		if (item->effect == SCOPE_OVERWRITES && !add_inode(s, rewritten, &item->inode))
			item->is_stray |= is_short;
	}
}

/* Return true if a run goes on with the removals of the run before it. */
static bool continues(const struct scope *s, const struct scope_run *before,
		      const struct scope_run *run)
{
	const struct scope_item *last = &s->items[before->end - 1];
	const struct scope_item *first = &s->items[run->start];

	return before->effect == SCOPE_REMOVES && run->effect == SCOPE_REMOVES &&
	       scope_are_many(s, before->files) && scope_are_many(s, run->files) &&
	       (inode_equal(last->dir, first->dir) ||
		author_clock_within(last->wall_ms, first->wall_ms, CONTINUES_MS));
}

static void add_run(struct scope *s, const struct scope_run *run)
{
	struct scope_run *before = s->runs_count ? &s->runs[s->runs_count - 1] : NULL;

	if (before && continues(s, before, run)) {
		before->end = run->end;
		before->files += run->files;
		return;
	}
	struct scope_run *runs = room_for_one(s->runs, s->runs_count, &s->runs_room, sizeof(*runs));

	if (!runs) {
		s->bad = fail(ERR_NOMEM);
		return;
	}
	s->runs = runs;
	runs[s->runs_count++] = *run;
}

/* Judge the items from run_start up to end, which are one run. */
static void end_run(struct scope *s, uint32_t end, struct map *rewritten)
{
	const bool removes =
		count_files(s, end, SCOPE_REMOVES) > count_files(s, end, SCOPE_OVERWRITES);
	const bool is_short = !scope_are_many(
		s, count_files(s, end, SCOPE_REMOVES | SCOPE_OVERWRITES | SCOPE_MOVES));
	struct scope_run run = {s->run_start, end, 0, removes ? SCOPE_REMOVES : SCOPE_OVERWRITES};

	for (uint32_t k = run.start; k < run.end; k++)
		run.files += s->items[k].is_counted && is_next_file(s, k);
	if (!is_short)
		mark_strays(s, &run);
	note_rewrites(s, &run, is_short, rewritten);
	add_run(s, &run);
	s->run_start = end;
}

/* Return true if so many files are a mass change.  Other work may have added the last twentieth. */
static bool is_mass(const struct scope *s, uint64_t files)
{
	return files > s->limit - s->limit / 20;
}

/* Add the counted files of a run to a set.  Returns the number of new ones. */
static uint32_t add_files(struct scope *s, struct map *set, const struct scope_run *run)
{
	uint32_t added = 0;

	for (uint32_t k = run->start; k < run->end; k++)
		added += s->items[k].is_counted && add_inode(s, set, &s->items[k].inode);
	return added;
}

/* Count the different files in the runs that have one of these effects. */
static uint64_t count_all_files(struct scope *s, unsigned effects)
{
	struct map *seen = new_set(s);
	uint64_t files = 0;

	if (!seen)
		return 0;
	for (uint32_t k = 0; k < s->runs_count; k++)
		if (s->runs[k].effect & effects)
			files += add_files(s, seen, &s->runs[k]);
	map_free(seen);
	return files;
}

/* Choose among the sorted runs that have one of these effects, and so many files (rule 2). */
static void choose_runs(struct scope *s, unsigned effects, uint64_t files)
{
	struct map *seen = new_set(s);
	uint64_t chosen = 0;
	uint32_t previous = 0;

	if (!seen)
		return;
	for (const struct scope_run *run = s->runs; run < s->runs + s->runs_count && run->files;
	     run++) {
		if (!(run->effect & effects))
			continue;
		const bool is_similar = !is_mass(s, previous) && run->files >= (previous + 1) / 2;

		if (is_mass(s, chosen) && !is_mass(s, MAX(files - chosen, run->files)) &&
		    !is_similar)
			break;
		chosen += add_files(s, seen, run);
		previous = run->files;
		for (uint32_t k = run->start; k < run->end; k++)
			s->items[k].is_chosen = !s->items[k].is_stray;
	}
	map_free(seen);
}

static int larger_first(const void *a, const void *b)
{
	const struct scope_run *x = a;
	const struct scope_run *y = b;

	return x->files == y->files ? u64_compare(x->start, y->start)
				    : u64_compare(y->files, x->files);
}

static void find_runs(struct scope *s)
{
	struct map *rewritten = new_set(s);

	for (uint32_t end = 1; end <= s->count && !s->bad; end++)
		if (end == s->count || s->items[end].run != s->items[end - 1].run)
			end_run(s, end, rewritten);
	map_free(rewritten);
}

/* Return true if the counted files that suffer an effect are a mass change. */
static bool is_mass_effect(struct scope *s, enum scope_effect effect, bool with_git)
{
	struct map *seen = new_set(s);
	uint64_t files = 0;

	for (const struct scope_item *item = s->items; item < s->items + s->count; item++)
		if (item->effect == effect && item->is_counted && (with_git || !item->is_in_git))
			files += add_inode(s, seen, &item->inode);
	map_free(seen);
	return is_mass(s, files);
}

/*
 * Leave the git directories in which git has worked since the first chosen run began.  When git
 * removes files it also rewrites some, such as refs or reflogs.  Removals alone come from an
 * interrupted rm, and the repository needs those files.  Even "git status" rewrites the index.
 */
static void leave_git_work(struct scope *s)
{
	struct map *used = new_set(s);
	uint64_t start = UINT64_MAX;

	for (uint32_t k = 0; k < s->count; k++)
		if (s->items[k].is_chosen)
			start = MIN(start, s->items[k].run);
	for (const struct scope_item *item = s->items; item < s->items + s->count; item++)
		if (item->is_in_git && item->effect == SCOPE_OVERWRITES && !item->is_git_state &&
		    item->position >= start)
			(void)add_inode(s, used, &item->repo);
	for (struct scope_item *item = s->items; item < s->items + s->count && !s->bad; item++)
		if (item->is_in_git && has_inode(used, &item->repo))
			item->is_chosen = false;
	map_free(used);
}

/* Narrow the choice if the change is a mass removal (rule 5). */
static void narrow_to_removal(struct scope *s)
{
	if (!is_mass_effect(s, SCOPE_REMOVES, true) || is_mass_effect(s, SCOPE_OVERWRITES, true))
		return;
	for (uint32_t k = 0; k < s->count; k++)
		s->items[k].is_chosen &= s->items[k].effect == SCOPE_REMOVES;
	if (is_mass_effect(s, SCOPE_REMOVES, false))
		leave_git_work(s);
}

/* Apply rules 6 and 7. */
static void choose_by_weight(struct scope *s)
{
	uint64_t all = 0, overwritten = 0;

	for (uint32_t k = 0; k < s->count; k++) {
		all += s->items[k].weight;
		overwritten += s->items[k].effect == SCOPE_OVERWRITES ? s->items[k].weight : 0;
	}
	const bool only_removes = s->is_accident && overwritten * 4 < all;

	for (struct scope_item *item = s->items; item < s->items + s->count; item++) {
		item->is_chosen |= scope_are_many(s, item->weight);
		item->is_chosen &= !only_removes || item->effect == SCOPE_REMOVES;
	}
}

enum err scope_choose(struct scope *s)
{
	find_runs(s);
	if (!s->runs_count)
		return s->bad;
	const uint64_t removed = count_all_files(s, SCOPE_REMOVES);
	const uint64_t overwritten = count_all_files(s, SCOPE_OVERWRITES);

	qsort(s->runs, s->runs_count, sizeof(*s->runs), larger_first);
	if (is_mass(s, removed))
		choose_runs(s, SCOPE_REMOVES, removed);
	if (is_mass(s, overwritten))
		choose_runs(s, SCOPE_OVERWRITES, overwritten);
	if (!is_mass(s, removed) && !is_mass(s, overwritten))
		choose_runs(s, SCOPE_REMOVES | SCOPE_OVERWRITES,
			    count_all_files(s, SCOPE_REMOVES | SCOPE_OVERWRITES));
	narrow_to_removal(s);
	choose_by_weight(s);
	return s->bad;
}
