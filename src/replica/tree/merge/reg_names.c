// SPDX-License-Identifier: MIT
/*
 * reg_names.c - where the registers say that a file is
 *
 * Part of reg.h.  A name stands where its latest head puts it.  A pin is nobody's wish: it gives
 * way to any head beside it.  A file that has no name by that is kept where a removal had not seen
 * an edit, or where what it stood beside was removed meanwhile, for each removal had counted on the
 * other file.  An edit that a discard record has seen keeps nothing (discards.c).
 */
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

int32_t reg_placed(const struct link_row *l)
{
	int32_t best = -1;
	bool removed = false;

	for (uint32_t k = 0; k < l->count; k++) {
		const struct link_head *h = &l->heads[k];
		removed |= !h->has_place;
		if (!h->has_place)
			continue;
		const struct link_head *b = best < 0 ? NULL : &l->heads[best];
		if (!b || (b->pinned && !h->pinned) ||
		    (b->pinned == h->pinned &&
		     stamp_compare(reg_stamp(&b->o), reg_stamp(&h->o)) < 0))
			best = (int32_t)k;
	}
	return removed && best >= 0 && l->heads[best].pinned ? -1 : best;
}

void reg_name(struct view *v, const struct link_head *h, int32_t by)
{
	if (h->has_place)
		cells_name(v, &h->place, by);
	if (h->has_prev)
		cells_name(v, &h->prev, by);
}

bool reg_asked_twice(const struct link_row *l)
{
	const struct place *first = NULL;

	for (uint32_t k = 0; k < l->count; k++) {
		const struct link_head *h = &l->heads[k];
		if (!h->has_place || h->pinned)
			continue;
		if (first && !reg_same_place(first, &h->place))
			return true;
		first = &h->place;
	}
	return false;
}

bool reg_live_name(struct view *v, struct inode_id i, const struct name_id *but)
{
	struct walk w = cells_live_links(v, i);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		if (reg_placed(&l) >= 0 && !(but && name_id_compare(l.n, *but) == 0))
			return true;
	return false;
}

uint32_t reg_unaware(struct view *v, const struct inode_row *i, const struct link_head *h,
		     uint32_t from)
{
	while (from < i->heads_count && !(h->has_prev && !h->pinned &&
					  reg_concurrent_with_head(v, &h->o, i, &i->heads[from])))
		from++;
	return from;
}

static void place_fill(struct place_row *p, const struct place *at, struct name_id n,
		       const struct inode_row *i)
{
	p->parent = at->parent;
	p->name_len = (uint16_t)at->name.len;
	memcpy(p->name, at->name.at, at->name.len);
	p->n = n;
	p->i = i->id;
	p->type = i->type;
	p->flags = i->heads_count > 1 ? PLACE_MULTI : 0;
}

bool reg_live_place(struct view *v, const struct link_row *l, const struct inode_row *i,
		    struct place_row *ret)
{
	int32_t k = reg_placed(l);

	if (k < 0)
		return false;
	place_fill(ret, &l->heads[k].place, l->n, i);
	ret->at = reg_stamp(&l->heads[k].o);
	if (l->heads[k].pinned || (l->count > 1 && reg_asked_twice(l)))
		ret->flags |= PLACE_ODD;
	if (reg_unaware(v, i, &l->heads[k], 0) < i->heads_count)
		ret->flags |= PLACE_UNAWARE;
	return true;
}

struct removal {
	struct origin o;
	struct name_id n;
	bool has_prev;
	bool firm; /* a firm pin is beside it */
	struct place_row at;
};

static bool has_firm_pin(const struct link_row *l)
{
	for (uint32_t k = 0; k < l->count; k++)
		if (l->heads[k].has_place && !l->heads[k].has_prev)
			return true;
	return false;
}

/* Of all names of an inode without live names: the other heads are pins, which count for nothing.
 */
static struct removal *removals(struct view *v, const struct inode_row *i, uint32_t *count)
{
	struct walk w = cells_links(i->id);
	auto_link l = {0};
	struct removal *all = NULL;
	uint32_t room = 0;

	*count = 0;
	while (cells_links_next(v, &w, &l)) {
		const bool firm = has_firm_pin(&l);
		for (uint32_t k = 0; k < l.count; k++) {
			if (l.heads[k].has_place)
				continue;
			struct removal *p = rows_grow(v, all, *count, &room, sizeof(*all));
			if (!p)
				return all;
			all = p;
			struct removal *r = &all[(*count)++];
			*r = (struct removal){.o = l.heads[k].o, .n = l.n, .firm = firm};
			r->has_prev = l.heads[k].has_prev;
			if (r->has_prev)
				place_fill(&r->at, &l.heads[k].prev, l.n, i);
		}
	}
	return all;
}

static bool seen_by_any(struct view *v, const struct removal *all, uint32_t count,
			const struct origin *o)
{
	for (uint32_t k = 0; k < count; k++)
		if (reg_saw(v, &all[k].o, o))
			return true;
	return false;
}

static bool is_discarded(struct view *v, const struct inode_row *i, const struct origin *version)
{
	for (uint32_t k = 0; k < i->discards_count; k++)
		if (reg_saw(v, &i->discards[k], version))
			return true;
	return false;
}

/* Return what the versions that are concurrent with one removal make of the file. */
static enum fate fate_by_versions(struct view *v, const struct inode_row *i,
				  const struct origin *removal)
{
	enum fate fate = FATE_GONE;

	for (uint32_t n = 0; n < i->heads_count; n++) {
		if (!reg_concurrent_with_head(v, removal, i, &i->heads[n]))
			continue;
		if (!is_discarded(v, i, &i->heads[n].o))
			return FATE_KEPT;
		fate = FATE_DISPUTED;
	}
	return fate;
}

enum fate reg_fate_with(struct view *v, const struct inode_row *i, const struct origin *removal)
{
	struct walk w = cells_links(i->id);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		if (has_firm_pin(&l))
			return FATE_KEPT;
	return fate_by_versions(v, i, removal);
}

bool reg_overtaken(struct view *v, const struct inode_row *i, const struct origin *removal)
{
	uint32_t count;
	struct removal *all = removals(v, i, &count);
	bool seen = seen_by_any(v, all, count, removal);

	free(all);
	return seen;
}

bool reg_removed_by(struct view *v, const struct inode_row *i, bool (*is)(void *arg, uint64_t life),
		    void *arg)
{
	uint32_t count, k = 0;
	struct removal *all = removals(v, i, &count);

	while (k < count && (is(arg, all[k].o.dot.inc) || seen_by_any(v, all, count, &all[k].o)))
		k++;
	free(all);
	return count && k == count;
}

/* anyway: as if it had a version that no removal has seen. */
static enum fate kept_at(struct view *v, const struct inode_row *i, bool anyway,
			 struct place_row *ret)
{
	uint32_t count;
	int64_t best = -1;
	bool kept = false;

	if (i->heads_count == 0 && i->type == TYPE_FILE)
		return FATE_GONE;
	struct removal *all = removals(v, i, &count);
	for (uint32_t k = 0; k < count; k++) {
		if (!all[k].has_prev)
			continue;
		const enum fate fate =
			anyway || all[k].firm ? FATE_KEPT : fate_by_versions(v, i, &all[k].o);
		if (fate == FATE_GONE || seen_by_any(v, all, count, &all[k].o))
			continue;
		kept |= fate == FATE_KEPT;
		if (best < 0 || stamp_compare(reg_stamp(&all[best].o), reg_stamp(&all[k].o)) < 0)
			best = k;
	}
	if (best >= 0 && !v->bad) {
		*ret = all[best].at;
		ret->flags |= PLACE_KEPT;
		ret->at = i->heads_count ? reg_stamp(&i->heads[0].o) : i->born;
	}
	free(all);
	if (best < 0 || v->bad)
		return FATE_GONE;
	return kept ? FATE_KEPT : FATE_DISPUTED;
}

enum fate reg_fate(struct view *v, const struct inode_row *i, struct place_row *ret)
{
	return kept_at(v, i, false, ret);
}

bool reg_kept(struct view *v, const struct inode_row *i, struct place_row *ret)
{
	return kept_at(v, i, false, ret) == FATE_KEPT;
}

bool reg_last_name(struct view *v, const struct inode_row *i, struct place_row *ret)
{
	return kept_at(v, i, true, ret) == FATE_KEPT;
}

bool reg_current(struct view *v, const struct inode_row *i, struct name_id n, struct place_row *ret)
{
	auto_link l = {0};

	if (cells_link(v, i->id, n, &l) && reg_live_place(v, &l, i, ret))
		return true;
	return !reg_live_name(v, i->id, NULL) && reg_kept(v, i, ret);
}

bool reg_next_place(struct view *v, struct walk *w, const struct inode_row *i,
		    struct place_row *ret)
{
	auto_link l = {0};

	while (cells_links_next(v, w, &l))
		if (reg_live_place(v, &l, i, ret))
			return true;
	return false;
}

bool reg_anchor(struct view *v, const struct inode_row *i, struct place_row *ret)
{
	struct walk w = cells_live_links(v, i->id);

	return reg_next_place(v, &w, i, ret) || reg_kept(v, i, ret);
}
