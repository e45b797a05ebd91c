// SPDX-License-Identifier: MIT
/*
 * discards.c - discard records, and the files on which old and new devices disagree
 *
 * A discard record follows the removal of a file's last name.  The versions that it has seen then
 * keep the file alive against no other removal (peerfs-merge(7), rule 3).  The record is stored in
 * the file's inode row.  A flag of the removal would be lost when a pin replaces that removal.  A
 * flag of the versions would miss one that the record's author is still ingesting.
 *
 * STORED(0.1.0): the first release skips discard records.  A file is disputed if it is gone here
 * and such a device would keep it.  That is the only way in which their trees can differ.
 *
 *	'V' 'x' inode	(empty)
 *	'V' 'X'		(empty)
 *	'V' 'Z'		(empty)
 *
 * I1  A file has a row 'x' exactly if it is disputed.
 * I2  The row 'X' exists if a disputed file was garbage-collected since the last rebuild.
 * I3  The row 'Z' exists if the tree rests on a checkpoint that depends on discard records.
 */
#include "replica/tree/merge/discards.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

bool discards_apply(struct view *v, struct inode_row *file, const struct record *r)
{
	struct origin discard = {.dot = r->dot, .t = r->t, .in = r->in};
	uint32_t left = 0;

	rows_vector_key(v, r->vec, discard.vec);
	for (uint32_t k = 0; k < file->discards_count; k++)
		if (dot_compare(file->discards[k].dot, r->dot) == 0 ||
		    reg_saw(v, &file->discards[k], &discard))
			return false;
	struct origin *all = realloc(file->discards, (file->discards_count + 1ul) * sizeof(*all));

	if (!all) {
		rows_fail(v, fail(ERR_NOMEM));
		return false;
	}
	for (uint32_t k = 0; k < file->discards_count; k++)
		if (!reg_saw(v, &discard, &all[k]))
			all[left++] = all[k];
	all[left] = discard;
	file->discards = all;
	file->discards_count = left + 1;
	cells_put_inode(v, file);
	return true;
}

static struct rkey disputed_key(struct inode_id file)
{
	struct rkey k = rows_key_view(ROW_DISPUTED);

	rows_key_inode(&k, file);
	return k;
}

void discards_set_disputed(struct view *v, struct inode_id file, bool disputed)
{
	const struct rkey k = disputed_key(file);

	if (rows_has(v, &k) == disputed)
		return;
	if (disputed)
		rows_put(v, &k, (struct bytes){NULL, 0});
	else
		rows_del(v, &k);
}

void discards_collect(struct view *v, struct inode_id file)
{
	const struct rkey k = rows_key_view(ROW_DISPUTED_COLLECTED);

	discards_set_disputed(v, file, false);
	rows_put(v, &k, (struct bytes){NULL, 0});
}

static bool next_disputed(struct view *v, struct walk *w, struct inode_id *ret)
{
	if (!rows_each(v, w, NULL))
		return false;
	struct rd r = {.at = w->at.b + w->prefix.len, .end = w->at.b + w->at.len};

	*ret = ids_rd_key_inode(&r);
	return true;
}

void discards_set_needed(struct view *v)
{
	const struct rkey k = rows_key_view(ROW_DISPUTED_PRUNED);

	rows_put(v, &k, (struct bytes){NULL, 0});
}

bool discards_are_needed(struct view *v)
{
	const struct rkey pruned = rows_key_view(ROW_DISPUTED_PRUNED);
	const struct rkey collected = rows_key_view(ROW_DISPUTED_COLLECTED);
	const struct rkey stored = rows_key_view(ROW_DISPUTED);

	return rows_has(v, &pruned) || rows_has(v, &collected) || rows_any(v, &stored);
}

void discards_check(struct view *v, uint64_t disputed_count)
{
	struct walk w = {.prefix = rows_key_view(ROW_DISPUTED)};
	struct inode_id file;
	uint64_t count = 0;

	for (; next_disputed(v, &w, &file); count++) {
		auto_inode i = {0};
		struct place_row place;
		const bool disputed = cells_inode(v, file, &i) && !reg_live_name(v, file, NULL) &&
				      reg_fate(v, &i, &place) == FATE_DISPUTED;

		assert(v->bad || disputed);
	}
	assert(v->bad || count == disputed_count);
}
