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
 * 2. No later conflict copy has replaced the file, or was split off while its author edited it.
 * 3. Earlier conflicts did not end after the fork, when each side could have merged them.
 */
#include "daemon/rpc/history/lineage.h"
#include "codec/manifest.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/query/ancestor.h"
#include <stdlib.h>

struct branches {
	uint32_t count;
	struct origin first[ANCESTOR_LINES_MAX], last[ANCESTOR_LINES_MAX];
};

/* Add a version to each branch whose start it has seen.  Returns false if one of them forks. */
static bool extend(struct view *v, struct branches *b, const struct origin *o)
{
	bool found = false;

	for (uint32_t i = 0; i < b->count; i++) {
		const bool is_last = dot_compare(o->dot, b->last[i].dot) == 0;

		if (!is_last && !reg_saw(v, o, &b->first[i]))
			continue;
		if (!is_last && !reg_saw(v, o, &b->last[i]))
			return false;
		b->last[i] = *o;
		found = true;
	}
	if (found || b->count == ANCESTOR_LINES_MAX)
		return found;
	b->first[b->count] = b->last[b->count] = *o;
	b->count++;
	return true;
}

/* Return true if a side began as a conflict copy on top of which a later version was written. */
static bool is_outdated(struct view *v, struct inode_id side, const struct history_version *later)
{
	auto_past source = {0};
	struct inode_id file;
	struct dot dot;

	return inode_derived(side) && history_origin(v, side, &file, &dot) &&
	       inode_equal(file, later->inode) && ancestor_version(v, file, dot, &source) &&
	       ancestor_descends(v, file, &later->h.o, &source.h.o);
}

static bool obeys_rules(struct view *v, const struct past_conflict *c,
			const struct past_versions *l)
{
	int64_t fork_ms = INT64_MAX, ended_ms = 0;
	auto_past base = {0}, later = {0};
	struct branches branches = {0};

	if (!ancestor_version(v, c->base.inode, c->base.dot, &base))
		return false;
	for (const struct past_version *p = l->at; p < l->at + l->count; p++) {
		if (p->t > c->base.t && !ancestor_version(v, p->inode, p->dot, &later))
			return false;
		if (p->t > c->base.t && reg_saw(v, &later.h.o, &base.h.o)) {
			if (!extend(v, &branches, &later.h.o))
				return false;
			fork_ms = MIN(fork_ms, p->written_ms);
			if (inode_equal(hash_copy_id(p->inode, p->dot), c->other.id) ||
			    is_outdated(v, c->mine.inode, &later))
				return false;
		} else if (!manifest_equal(past_bytes(p), past_bytes(&c->base))) {
			ended_ms = MAX(ended_ms, p->until_ms);
		}
	}
	return ended_ms < fork_ms;
}

static int oldest_first(const void *a, const void *b)
{
	return u64_compare(((const struct past_version *)a)->t,
			   ((const struct past_version *)b)->t);
}

enum err lineage_check(struct view *v, const struct past_conflict *c)
{
	const struct past_dir dir = {1, {c->other.at}};
	const struct bytes name = {c->other.name, c->other.name_len};
	struct past_versions list = {0};
	uint8_t copy[NAME_BYTES_MAX];
	enum err e = ERR_OK;

	/* A version is listed once, and a losing side has ended under its conflict name. */
	for (size_t len = 0;
	     (!e || e == ERR_NOENT) && !past_next_conflict_name(v, &dir, name, copy, &len);)
		e = past_versions(v, &dir, (struct bytes){copy, len}, &list);
	if (!e || e == ERR_NOENT)
		e = past_versions(v, &dir, name, &list);
	if (!e) {
		qsort(list.at, list.count, sizeof(*list.at), oldest_first);
		e = list.at[0].t <= c->base.t && obeys_rules(v, c, &list) ? ERR_OK : ERR_STALE;
	}
	past_versions_fini(&list);
	return e;
}
