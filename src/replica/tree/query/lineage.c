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
 */
#include "replica/tree/query/lineage.h"
#include "codec/manifest.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"
#include <stdlib.h>

struct branches {
	uint32_t count, of_side[2];
	struct origin first[ANCESTOR_LINES_MAX], last[ANCESTOR_LINES_MAX];
};

/* Add a version to each branch whose start it has seen, or start a branch.  Returns these branches
 * as bits, or 0 if one of them forks. */
static uint32_t extend(struct view *v, struct branches *b, const struct origin *o)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < b->count; i++) {
		const bool is_last = dot_compare(o->dot, b->last[i].dot) == 0;

		if (!is_last && !reg_saw(v, o, &b->first[i]))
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
	const uint32_t seen = extend(v, b, o);

	for (size_t i = 0; i < 2; i++) {
		if (dot_compare(o->dot, c->sides[i]) == 0)
			b->of_side[i] = seen;
		else if (seen == b->of_side[i] && __builtin_popcount(seen) == 1)
			return false;
	}
	return seen != 0;
}

/* Find a version by its timestamp, because ancestor_version() reads all later ones. */
static bool load(struct view *v, const struct past_version *p, struct history_version *ret)
{
	struct walk w = history_versions(p->inode, p->t);

	return (history_versions_next(v, &w, ret) && dot_compare(ret->h.o.dot, p->dot) == 0) ||
	       ancestor_version(v, p->inode, p->dot, ret);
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

static int oldest_first(const void *a, const void *b)
{
	return u64_compare(((const struct past_version *)a)->t,
			   ((const struct past_version *)b)->t);
}

bool lineage_is_safe(struct view *v, const struct lineage *c)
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
		e = obeys_rules(v, c, &list) ? ERR_OK : ERR_STALE;
	}
	past_versions_fini(&list);
	return !e;
}
