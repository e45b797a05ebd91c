// SPDX-License-Identifier: MIT
/*
 * link_summary.c - totals over the names of a file: see link_summary.h
 *
 * A summary counts all names except the one that changed last, whose row is read for each query.
 * It is therefore right before and after a record about that name, and if the record is dropped.
 *
 * I1  rows_set.c discards a summary at any other write of a link row, and when a name may gain a
 *     rival
 * I2  no name before first_live is live, and first_live is not after the excluded name
 */
#include "replica/tree/merge/link_summary.h"
#include "replica/tree/merge/dirs.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/merge/stands.h"
#include "replica/tree/rows.h"

#define CACHED_NAMES_MIN 3

static bool may_have_rival(struct view *v, const struct place *at)
{
	auto_parts parts = {0};

	return stands_contested(v, at->parent, at->name) ||
	       (dirs_any_union(v) && (!dirs_parts(v, at->parent, &parts) || parts.count > 1));
}

/* Add a name (sign 1) or subtract it (-1).  Subtraction changes only the counts. */
static void count_name(struct view *v, struct link_totals *sum, const struct link_row *l, int sign)
{
	const int32_t placed = reg_placed(l);

	sum->live += placed >= 0 ? sign : 0;
	if (placed >= 0 && !sum->may_be_hidden)
		sum->may_be_hidden = may_have_rival(v, &l->heads[placed].place);
	for (uint32_t k = 0; k < l->count; k++) {
		const struct link_head *h = &l->heads[k];

		sum->removals += h->has_place ? 0 : sign;
		if (h->o.t > sum->t || (h->o.t == sum->t && h->wall_ms > sum->wall_ms)) {
			sum->t = h->o.t;
			sum->wall_ms = h->wall_ms;
		}
	}
}

/* Read all names of a file, and return their number. */
static uint32_t count_all(struct view *v, struct inode_id file, bool finds_rivals,
			  struct link_totals *ret)
{
	struct walk w = cells_links(file);
	auto_link l = {0};
	uint32_t names = 0;

	*ret = (struct link_totals){.wall_ms = INT64_MIN, .may_be_hidden = !finds_rivals};
	for (; cells_links_next(v, &w, &l); names++)
		count_name(v, ret, &l, 1);
	return names;
}

/* Cache the totals of a file without one name.  l receives the row of that name. */
static void store(struct view *v, struct inode_id file, struct link_totals sum,
		  struct name_id excluded, struct link_row *l)
{
	struct link_summary s = {file, .excluded = excluded, .first_live = excluded};
	struct walk w = cells_live_links(v, file);
	bool found = false;

	while (!found && cells_links_next(v, &w, l))
		found = reg_placed(l) >= 0;
	if (found && name_id_compare(l->n, excluded) < 0)
		s.first_live = l->n; /* I2 */
	if (cells_link(v, file, excluded, l))
		count_name(v, &sum, l, -1);
	s.others = sum;
	s.epoch = v->bad ? 0 : v->links_epoch;
	*rows_link_slot(v, file) = s;
}

struct link_totals link_summary_get(struct view *v, struct inode_id file)
{
	const struct link_summary *s = rows_link_summary(v, file);
	struct link_totals sum;
	auto_link l = {0};

	if (s) {
		sum = s->others;
		if (cells_link(v, file, s->excluded, &l))
			count_name(v, &sum, &l, 1);
	} else if (count_all(v, file, false, &sum) >= CACHED_NAMES_MIN && !v->ws_count) {
		(void)count_all(v, file, true, &sum);
		store(v, file, sum, (struct name_id){.t = UINT64_MAX}, &l);
	}
	return sum;
}

void link_summary_prepare(struct view *v, const struct record *r)
{
	if (v->ws_count || (!r->link.has_prev && !rows_link_summary(v, r->inode)))
		return;
	const struct link_totals sum = link_summary_get(v, r->inode);
	struct link_summary *s = rows_link_summary(v, r->inode);
	auto_link l = {0};

	if (!s)
		return;
	store(v, r->inode, sum, r->link.name, &l);
	s->expects_write = true;
	for (uint32_t k = 0; k < l.count; k++) /* the latest timestamp must not decrease */
		s->expects_write &= l.heads[k].o.t < r->t;
}

void link_summary_check(struct view *v)
{
	for (size_t k = 0; k < ARRAY_LEN(v->links); k++) {
		if (v->links[k].epoch != v->links_epoch)
			continue;
		const struct link_totals cached = link_summary_get(v, v->links[k].file);
		struct link_totals sum;

		(void)count_all(v, v->links[k].file, true, &sum);
		assert(v->bad || (cached.live == sum.live && cached.removals == sum.removals &&
				  cached.t == sum.t && cached.wall_ms == sum.wall_ms &&
				  cached.may_be_hidden >= sum.may_be_hidden));
	}
}
