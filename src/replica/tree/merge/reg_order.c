// SPDX-License-Identifier: MIT
/* reg_order.c - who saw whom: part of reg.h */
#include "replica/tree/merge/reg.h"
#include "replica/tree/rows.h"

struct where reg_bundle_of(struct view *v, const struct origin *o)
{
	return o->in.seq ? o->in : v->hooks.where(v->hooks.arg, o->dot);
}

/*
 * An incarnation may leave records behind when it ends, that travel in a later one's bundles,
 * under their old dots and with vectors that do not count the log they were meant for.  So among
 * the records of one device it is the clock that tells what had been seen: it rises with every
 * record, over incarnations too.  Where a device's life has forked (a restored store), the other
 * branch's records are in no line with these, and the vector decides as for any other device; also
 * where both had written in one incarnation before one of them learnt of the other.
 */
static bool saw_as(struct view *v, const struct origin *r, const struct origin *s,
		   const struct where at[2])
{
	if (v->hooks.line(v->hooks.arg, at[0], at[1]))
		return r->t > s->t;
	return at[1].seq && vector_get(rows_vector(v, r->vec), at[1].inc) >= at[1].seq;
}

static bool also(struct view *v, const struct origin *o, uint32_t k, struct where *ret)
{
	return !v->bad && v->hooks.also && v->hooks.also(v->hooks.arg, o->dot, k, ret);
}

/* Each may have travelled in several bundles: whoever had seen one of them has seen the record. */
bool reg_saw(struct view *v, const struct origin *r, const struct origin *s)
{
	struct where at[2] = {reg_bundle_of(v, r), reg_bundle_of(v, s)};
	rows_spend(v, WORK_ROW / 4);
	if (r->dot.inc == s->dot.inc && at[0].inc == at[1].inc)
		return r->dot.op > s->dot.op;
	uint32_t i = 0;
	do {
		uint32_t k = 0;
		at[1] = reg_bundle_of(v, s);
		do {
			if (saw_as(v, r, s, at))
				return true;
		} while (also(v, s, k++, &at[1]));
	} while (also(v, r, i++, &at[0]));
	return false;
}

bool reg_concurrent(struct view *v, const struct origin *r, const struct origin *s)
{
	return dot_compare(r->dot, s->dot) != 0 && !reg_saw(v, r, s) && !reg_saw(v, s, r);
}

bool reg_concurrent_with_head(struct view *v, const struct origin *r, const struct inode_row *i,
			      const struct head *h)
{
	return !reg_is_quoted(i, h) && reg_concurrent(v, r, &h->o);
}
