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
 *
 * A version that was written directly on the base through an old descriptor has seen nothing of the
 * other devices' versions, even if they had arrived.  Neither has a stale save: one that has turned
 * the version before it into a conflict copy (content/overtaken.c).
 */
#include "replica/tree/query/lineage.h"
#include "base/text.h"
#include "codec/manifest.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

#define SAVE_MS 60000 /* how long a save may leave the name without a file */
#define SEARCHED_MAX 100 /* the latest versions, among which a missing base is sought */

struct branches {
	uint32_t count, of_side[2];
	struct origin first[ANCESTOR_LINES_MAX], last[ANCESTOR_LINES_MAX];
};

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
	if (found || b->count == ANCESTOR_LINES_MAX)
		return found;
	b->first[b->count] = b->last[b->count] = *o;
	return 1u << b->count++;
}

/* Add a version after the base.  Returns false if it breaks rule 1 or 4. */
static bool add(struct view *v, const struct lineage *c, struct branches *b, const struct origin *o)
{
	struct origin before[HISTORY_FOLLOWS_MAX];
	const bool is_on_base = history_follows(v, c->base_file, o, before) == 1 &&
				dot_compare(before[0].dot, c->base) == 0;
	const bool is_stale = o->dot.inc == c->stale_save.inc && o->dot.op <= c->stale_save.op;
	const uint32_t seen = extend(v, b, o, is_on_base || is_stale);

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

static bool obeys_rules(struct view *v, const struct lineage *c, const struct past_versions *l)
{
	int64_t fork_ms = INT64_MAX, ended_ms = 0;
	auto_past base = {0}, later = {0};
	struct branches branches = {0};
	bool obeys = ancestor_version(v, c->base_file, c->base, &base) && l->at[0].t <= base.h.o.t;

	for (const struct past_version *p = l->at; p < l->at + l->count; p++) {
		if (p->t > base.h.o.t && load(v, p, &later) && reg_saw(v, &later.h.o, &base.h.o)) {
			obeys = obeys && add(v, c, &branches, &later.h.o) &&
				!inode_equal(hash_copy_id(p->inode, p->dot), c->file->id);
			fork_ms = MIN(fork_ms, p->written_ms);
		} else if (!manifest_equal(past_bytes(p), base.h.content)) {
			ended_ms = MAX(ended_ms, p->until_ms);
		}
	}
	return !v->bad && obeys && ended_ms < fork_ms;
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

/* Return the only version that a device can have loaded before it saved, or NULL if there are
 * several.  The list is newest first.  An own save has replaced all versions before it. */
static const struct past_version *only_loadable(const struct past_version *first,
						const struct past_version *end, uint64_t saver)
{
	for (const struct past_version *p = first; p < end; p++) {
		if (!manifest_equal(past_bytes(p), past_bytes(first)))
			return NULL;
		if (p->dot.inc == saver)
			break;
	}
	return first < end ? first : NULL;
}

/* Return true if each of three versions, oldest first, has seen the one before it, and the last two
 * are from different devices. */
static bool is_stale_save(struct view *v, const struct past_version *base,
			  const struct past_version *middle, const struct past_version *last)
{
	auto_past old = {0}, overtaken = {0}, saved = {0};

	if (!load(v, base, &old) || !load(v, middle, &overtaken) || !load(v, last, &saved))
		return false;
	if (saved.h.o.dot.inc == overtaken.h.o.dot.inc)
		return false;
	if (!reg_saw(v, &overtaken.h.o, &old.h.o))
		return false;
	return reg_saw(v, &saved.h.o, &overtaken.h.o);
}

/* The records of a stale save do not name the version that its program had loaded, unless both are
 * in one inode.  A guess could drop an edit, so take a base only if there is no other. */
static void find_base_of_stale_save(struct view *v, struct lineage *c)
{
	const struct past_dir dir = {1, {c->file->at}};
	struct past_versions l = {0};
	uint32_t k = 1;

	if (past_shown_versions(v, &dir, (struct bytes){c->file->name, c->file->name_len}, &l))
		past_versions_fini(&l);
	while (k < l.count && dot_compare(l.at[k].dot, c->sides[0]) != 0)
		k++;
	const struct past_version *base =
		k < l.count ? only_loadable(&l.at[k + 1], l.at + l.count, l.at[k - 1].dot.inc)
			    : NULL;

	if (base && is_stale_save(v, base, &l.at[k], &l.at[k - 1])) {
		c->base_file = base->inode;
		c->base = base->dot;
		c->stale_save = l.at[k - 1].dot;
	}
	past_versions_fini(&l);
}

static int oldest_first(const void *a, const void *b)
{
	return u64_compare(((const struct past_version *)a)->t,
			   ((const struct past_version *)b)->t);
}

bool lineage_check(struct view *v, struct lineage *c)
{
	const struct past_dir dir = {1, {c->file->at}};
	const struct bytes name = {c->file->name, c->file->name_len};
	struct past_versions list = {0};
	uint8_t copy[NAME_BYTES_MAX];
	enum err e = v->bad;

	/* A version is listed once, and a losing side has ended under its conflict name. */
	for (size_t len = 0;
	     (!e || e == ERR_NOENT) && !past_next_conflict_name(v, &dir, name, copy, &len);)
		e = past_versions(v, &dir, (struct bytes){copy, len}, &list);
	if (!e || e == ERR_NOENT)
		e = past_versions(v, &dir, name, &list);
	if (!e) {
		qsort(list.at, list.count, sizeof(*list.at), oldest_first);
		if (inode_none(c->base_file))
			find_base(v, c, &list);
		if (inode_none(c->base_file))
			find_base_of_stale_save(v, c);
		e = obeys_rules(v, c, &list) ? ERR_OK : ERR_STALE;
	}
	past_versions_fini(&list);
	return !e;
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
	struct lineage l = {.file = &sides->other, .sides = {sides->mine.dot, sides->theirs.dot}};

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
