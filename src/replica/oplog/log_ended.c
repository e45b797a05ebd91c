// SPDX-License-Identifier: MIT
/*
 * log_ended.c - see log_ended.h
 *
 * A generation consists of the number of the checkpoint within which its logs had ended, and of 16
 * bits of that checkpoint's label.  Those tell the generations of two sides of a split folder
 * apart.
 */
#include "replica/oplog/log_ended.h"
#include "replica/oplog/log_impl.h"
#include <stdlib.h>

#define LABEL_BITS 16
#define NUMBER_MAX ((ENDED_GENERATION_MAX >> LABEL_BITS) - 1)

static bool has_successor(const struct log *l, const struct log_inc *i, const struct vector *cut)
{
	for (uint32_t k = 0; k < l->incs_count; k++) {
		const struct log_inc *other = &l->incs[k];

		if (other->depth > i->depth && device_equal(&other->device, &i->device) &&
		    vector_get(cut, other->inc))
			return true;
	}
	return false;
}

static bool has_ended(const struct log *l, struct roster *roster,
		      const struct checkpoint_head *parent, struct where last)
{
	const struct log_inc *i = log_inc_of(l, last.inc);

	if (!i || i->inc <= ENDED_MARK || vector_get(parent->seen, last.inc) < last.seq)
		return false;
	return roster_role_at(roster, &parent->roster, &i->device) == ROLE_NONE ||
	       has_successor(l, i, parent->cut);
}

enum err log_ended_next(const struct log *l, struct roster *roster,
			const struct checkpoint_head *parent, const struct ended **ret)
{
	const struct vector *cut = parent->cut;
	const struct ended *old = cut->ended;
	const uint64_t generation =
		parent->number << LABEL_BITS | parent->label >> (64 - LABEL_BITS);
	const bool may_add = parent->number <= NUMBER_MAX && (!old || old->newest < generation);
	struct where *logs = calloc(cut->count, sizeof(*logs));
	uint32_t count = 0;

	if (!logs)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; may_add && k < cut->count; k++)
		if (!ended_find(old, cut->at[k].inc) && has_ended(l, roster, parent, cut->at[k]))
			logs[count++] = cut->at[k];
	*ret = count ? ended_add(old, generation, logs, count) : ended_ref(old);
	free(logs);
	return *ret || !count ? ERR_OK : fail(ERR_NOMEM);
}

const struct vector *log_ended_bind(const struct log *l, const struct vector *v)
{
	vector_bind(v, l->ended);
	return v;
}

/* ---- this device's vectors ---- */

/* Either form is correct, so a vector stays as it is if there is no memory. */
static void fold(const struct log *l, const struct vector **v)
{
	const uint64_t limit = MIN(l->common_floor, NUMBER_MAX + 1) << LABEL_BITS;
	const struct vector *folded = vector_fold(log_ended_bind(l, *v), limit - (limit > 0));

	if (!folded)
		return;
	vector_unref(*v);
	*v = folded;
}

void log_ended_fold(struct log *l)
{
	fold(l, &l->held);
	fold(l, &l->applied);
	fold(l, &l->seen);
}

void log_ended_set_common_floor(struct log *l, uint64_t number)
{
	l->common_floor = MAX(l->common_floor, number);
	log_ended_fold(l);
}

static enum err unfold(const struct vector **v)
{
	const struct vector *whole = vector_unfold(*v);

	if (!whole)
		return *v ? fail(ERR_NOMEM) : ERR_OK;
	vector_unref(*v);
	*v = whole;
	return ERR_OK;
}

/* The base is replaced by a checkpoint that does not descend from it. */
static enum err forget_table(struct log *l)
{
	enum err e = unfold(&l->held);

	if (!e)
		e = unfold(&l->applied);
	l->common_floor = 0;
	return e ? e : unfold(&l->seen);
}

enum err log_ended_set_table(struct log *l, const struct ended *table)
{
	const struct ended *old = l->ended;
	const enum err e = ended_extends(table, old) ? ERR_OK : forget_table(l);

	if (e)
		return e;
	l->ended = ended_ref(table);
	ended_unref(old);
	view_set_ended(l->view, table);
	log_ended_fold(l);
	return ERR_OK;
}

uint64_t log_ended_floor_needed(const struct log *l)
{
	uint64_t generation = 0;

	for (uint32_t k = 0; l->ended && k < l->incs_count; k++)
		generation = MAX(generation, vector_generation(l->incs[k].top));
	return generation ? (generation >> LABEL_BITS) + 1 : 0;
}
