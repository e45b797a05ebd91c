// SPDX-License-Identifier: MIT
/*
 * lineage.c - whether the base of a conflict is safe for a three-way merge
 *
 * The history does not record the second parent of a merge.  Suppose that B adds a line, and that A
 * merges it while B deletes it again.  The base of the next conflict lacks the line, so a merge
 * would bring it back.  Text can only come from a version that its author had seen, however.  The
 * base is therefore accepted under these rules, which also cover merges made in an editor:
 *
 * 1. The history forks only at the base: no later version was seen by two concurrent ones.
 * 2. No later conflict copy has replaced the file.
 * 3. Earlier conflicts did not end after the fork, when each side could have merged them.
 * 4. No side is a version that remains although its author has saved over it.
 * 5. The base is not itself a side.  The merge would drop that side's edit.
 *
 * A version that was written directly on the base through an old descriptor has seen nothing of the
 * other devices' versions, even if they had arrived.  Neither has a stale save: one that has turned
 * the version before it into a conflict copy (stale_base.c).  For rule 3, the fork is then that
 * save, because its side had no way to merge anything earlier.
 */
#include "replica/tree/query/lineage.h"
#include "base/text.h"
#include "codec/manifest.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/stale_base.h"
#include "replica/tree/rows.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

#define SAVE_MS 60000 /* how long a save may leave the name without a file */
#define SEARCHED_MAX 100 /* the latest versions, among which a missing base is sought */

struct branches {
	uint32_t count, of_side[2], of_stale_save;
	struct origin first[ANCESTOR_LINES_MAX], last[ANCESTOR_LINES_MAX];
};

/* Start a branch.  Returns its bit, or 0 if there are too many. */
static uint32_t start_branch(struct branches *b, const struct origin *o)
{
	if (b->count == ANCESTOR_LINES_MAX)
		return 0;
	b->first[b->count] = b->last[b->count] = *o;
	return 1u << b->count++;
}

/* Add a version of a stale save, which has a branch of its own.  Returns its bit, or 0. */
static uint32_t extend_stale_save(struct branches *b, const struct origin *o)
{
	if (b->of_stale_save)
		b->last[__builtin_ctz(b->of_stale_save)] = *o;
	else
		b->of_stale_save = start_branch(b, o);
	return b->of_stale_save;
}

/* Add a version to each branch whose start it has seen, or start a branch.  Returns these branches
 * as bits, or 0 if one of them forks. */
static uint32_t extend(struct view *v, struct branches *b, const struct origin *o, bool is_on_base)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < b->count; i++) {
		const bool is_last = dot_compare(o->dot, b->last[i].dot) == 0;

		if (!is_last && (!reg_saw(v, o, &b->first[i]) ||
				 (is_on_base && o->dot.inc != b->first[i].dot.inc)))
			continue;
		if (!is_last && !reg_saw(v, o, &b->last[i]))
			return 0;
		b->last[i] = *o;
		found |= 1u << i;
	}
	return found ? found : start_branch(b, o);
}

/* Add a version after the base.  Returns false if it breaks rule 1 or 4. */
static bool add(struct view *v, const struct lineage *c, struct branches *b, const struct origin *o,
		bool is_stale)
{
	struct origin before[HISTORY_FOLLOWS_MAX];
	const bool is_on_base = history_follows(v, c->base_file, o, before) == 1 &&
				dot_compare(before[0].dot, c->base) == 0;
	const uint32_t seen = is_stale ? extend_stale_save(b, o) : extend(v, b, o, is_on_base);

	for (size_t i = 0; i < 2; i++) {
		if (dot_compare(o->dot, c->sides[i]) == 0)
			b->of_side[i] = seen;
		else if (seen == b->of_side[i] && __builtin_popcount(seen) == 1)
			return false;
	}
	return seen != 0;
}

static bool load(struct view *v, const struct past_version *p, struct history_version *ret)
{
	return ancestor_version_at(v, p->inode, p->dot, p->t, ret);
}

static enum lineage_verdict check_rules(struct view *v, const struct lineage *c,
					const struct stale_base *stale,
					const struct past_versions *l)
{
	int64_t fork_ms = INT64_MAX, ended_ms = 0;
	auto_past base = {0}, later = {0};
	struct branches branches = {0};

	if (!ancestor_version(v, c->base_file, c->base, &base) || l->at[0].t > base.h.o.t)
		return LINEAGE_NO_BASE;
	for (const struct past_version *p = l->at; p < l->at + l->count; p++) {
		if (p->t <= base.h.o.t || !load(v, p, &later) ||
		    !reg_saw(v, &later.h.o, &base.h.o)) {
			if (!manifest_equal(past_bytes(p), base.h.content))
				ended_ms = MAX(ended_ms, p->until_ms);
			continue;
		}
		if (inode_equal(hash_copy_id(p->inode, p->dot), c->file->id)) /* rule 2 */
			return LINEAGE_EARLIER_CONFLICT;
		if (!add(v, c, &branches, &later.h.o, stale_base_has_version(stale, p)))
			return LINEAGE_SHARED_EDIT;
		fork_ms = MIN(fork_ms, p->written_ms);
	}
	if (v->bad)
		return LINEAGE_NO_BASE;
	if (ended_ms >= MAX(fork_ms, stale->saved_ms)) /* rule 3 */
		return LINEAGE_EARLIER_CONFLICT;
	return LINEAGE_SAFE;
}

/* Find the version that a device put under the name right after it took the base away.  Returns the
 * sides that follow that version, as bits.  The later versions are between base and end. */
static uint32_t sides_after(struct view *v, const struct lineage *c,
			    const struct history_name *left, const struct past_version *base,
			    const struct past_version *end)
{
	auto_past old = {0}, saved = {0}, side = {0};
	const struct past_version *p = base;
	uint32_t sides = 0;

	while (p < end && (p->dot.inc != left->until.inc || inode_equal(p->inode, base->inode)))
		p++;
	if (p == end || p->shown_ms - SAVE_MS > left->until_ms || !load(v, base, &old) ||
	    !load(v, p, &saved) || !reg_saw(v, &saved.h.o, &old.h.o) || history_was_copy(v, &old))
		return 0;
	struct walk w = history_names(left->parent, (struct bytes){left->name, left->name_len});

	for (struct history_name h; history_names_next(v, &w, &h) && h.until.t > left->until.t;)
		if (h.until.inc == p->dot.inc && h.until.t < p->t &&
		    !inode_equal(h.inode, p->inode))
			return 0; /* another file had the name in between */
	for (const struct past_version *q = p; q < end; q++)
		for (uint32_t i = 0; i < 2; i++)
			if (dot_compare(q->dot, c->sides[i]) == 0 &&
			    (q == p || (load(v, q, &side) && reg_saw(v, &side.h.o, &saved.h.o))))
				sides |= 1u << i;
	return sides;
}

/* Some programs save by moving or removing the old file, so that only the name relates it to the
 * new one.  It is the base if two devices did that to it, and both sides come from these saves. */
static void find_base(struct view *v, struct lineage *c, const struct past_versions *l)
{
	const struct bytes name = {c->file->name, c->file->name_len};

	for (uint32_t k = l->count; k > 0 && l->count - k < SEARCHED_MAX; k--) {
		const struct past_version *p = &l->at[k - 1];
		struct walk w = history_names(c->file->at, name);
		struct history_name left;
		uint64_t first = 0;
		uint32_t all = 0;

		while (history_names_next(v, &w, &left) && left.until.t > p->t) {
			yield_point(v, 1);
			if (!inode_equal(left.inode, p->inode) || left.until.inc == first)
				continue;
			const uint32_t sides = sides_after(v, c, &left, p, l->at + l->count);

			all |= sides;
			if (sides && !first) {
				first = left.until.inc;
			} else if (sides && all == 3) {
				c->base_file = p->inode;
				c->base = p->dot;
				return;
			}
		}
	}
}

static int oldest_first(const void *a, const void *b)
{
	return u64_compare(((const struct past_version *)a)->t,
			   ((const struct past_version *)b)->t);
}

/* Add the versions at the conflict names of a file to a list. */
static enum err list_copies(struct view *v, const struct shown *file, struct past_versions *list)
{
	const struct past_dir dir = {1, {file->at}};
	const struct bytes name = {file->name, file->name_len};
	uint8_t copy[NAME_BYTES_MAX];

	for (size_t len = 0; !past_next_conflict_name(v, &dir, name, copy, &len);) {
		const enum err e = past_versions(v, &dir, (struct bytes){copy, len}, list);

		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

/* List all versions of a file, oldest first.  A version is listed once, and a losing side has ended
 * under its conflict name. */
static enum err list_all(struct view *v, const struct shown *file, struct past_versions *list)
{
	const struct past_dir dir = {1, {file->at}};
	enum err e = list_copies(v, file, list);

	if (!e)
		e = past_versions(v, &dir, (struct bytes){file->name, file->name_len}, list);
	if (!e)
		qsort(list->at, list->count, sizeof(*list->at), oldest_first);
	return e;
}

static enum lineage_verdict choose_and_check(struct view *v, struct lineage *c,
					     const struct stale_conflict *conflict)
{
	struct stale_base stale = {0};
	const enum stale_record record = stale_base_read(v, conflict, &stale);

	if (record == STALE_RECORD_UNSHARED)
		stale = (struct stale_base){0};
	if (!stale.dot.inc && inode_none(c->base_file))
		find_base(v, c, conflict->all);
	if (record == STALE_RECORD_NONE && inode_none(c->base_file))
		(void)stale_base_guess(v, conflict, &stale);
	if (stale.dot.inc) {
		c->base_file = stale.inode;
		c->base = stale.dot;
	}
	if (record == STALE_RECORD_DOUBTFUL)
		return LINEAGE_NO_BASE;
	if (dot_compare(c->base, c->sides[0]) == 0 || dot_compare(c->base, c->sides[1]) == 0)
		return LINEAGE_NO_BASE; /* rule 5 */
	return check_rules(v, c, &stale, conflict->all);
}

enum lineage_verdict lineage_check(struct view *v, struct lineage *c)
{
	struct past_versions copies = {0}, all = {0};
	const struct stale_conflict conflict = {c->copy, c->file, c->sides[0], &copies, &all};
	enum lineage_verdict verdict = LINEAGE_NO_BASE;

	if (!v->bad && !list_copies(v, c->file, &copies) && !list_all(v, c->file, &all))
		verdict = choose_and_check(v, c, &conflict);
	past_versions_fini(&copies);
	past_versions_fini(&all);
	return verdict;
}

/* Return true if an entry has the name that an editor gives to the backup of a file. */
static bool is_backup_of(const struct shown *entry, const struct shown *file)
{
	const struct bytes name = {entry->name, entry->name_len};

	return bytes_prefix(name, (struct bytes){file->name, file->name_len}) &&
	       text_is_one_of(text_after(name, file->name_len), "~ .bak");
}

static bool are_saves(struct view *v, const struct conflict *c, const struct past_conflict *sides)
{
	struct lineage l = {.copy = &c->s,
			    .file = &sides->other,
			    .sides = {sides->mine.dot, sides->theirs.dot}};

	if (!sides->mine.content_len || !sides->theirs.content_len)
		return false;
	if (inode_equal(sides->other.id, c->s.id)) /* one file was given two places */
		return false;
	if (c->kind == CONFLICT_RENAMED && !is_backup_of(&c->s, &sides->other))
		return false;
	if (sides->base.content_len)
		return true;
	(void)lineage_check(v, &l); /* the base need not be safe for a merge */
	return !inode_none(l.base_file);
}

bool lineage_is_edited_twice(struct view *v, const struct conflict *c)
{
	struct past_conflict sides;

	if (c->kind == CONFLICT_CONTENT)
		return true;
	if (c->kind != CONFLICT_NAME && c->kind != CONFLICT_KEPT && c->kind != CONFLICT_RENAMED)
		return false;
	if (past_conflict(v, &c->s, &sides))
		return false;
	const bool is_edited_twice = are_saves(v, c, &sides);

	past_conflict_fini(&sides);
	return is_edited_twice;
}
