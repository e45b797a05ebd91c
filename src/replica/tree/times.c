// SPDX-License-Identifier: MIT
/*
 * times.c - when a change was made: see times.h
 *
 * Each head of a register stores the time of its record next to the timestamp.  Rows of places and
 * directories store only the timestamp, so their time is looked up in the heads.
 */
#include "replica/tree/times.h"
#include "codec/hlc.h"
#include "replica/tree/rows.h"

/*
 * STORED(0.1.0): without a wall time, the timestamp is the best guess.  A timestamp that is just
 * after the wall time is preferred too: it keeps causes before their effects, and the first release
 * showed it.  If its counter is zero, the author read it from its clock when it committed the
 * version.
 */
static int64_t plausible(uint64_t t, int64_t wall_ms)
{
	const int64_t stamp_ms = hlc_ms(t);
	const int64_t near_ms = t == hlc_from_ms(stamp_ms) ? TIMES_TOLERANCE_MS : 1000;

	if (wall_ms < TIMES_EARLIEST_MS || (wall_ms <= stamp_ms && stamp_ms - wall_ms < near_ms))
		return stamp_ms;
	return MIN(wall_ms, INT64_MAX / 1000000);
}

int64_t times_of_record(struct view *v, const struct record *r)
{
	const int64_t arrived_ms =
		r->in.seq && v->hooks.arrived ? v->hooks.arrived(v->hooks.arg) : 0;

	if (arrived_ms >= TIMES_EARLIEST_MS &&
	    (r->wall_ms < TIMES_EARLIEST_MS || r->wall_ms - TIMES_TOLERANCE_MS > arrived_ms))
		return arrived_ms;
	return plausible(r->t, r->wall_ms);
}

int64_t times_of_version(struct view *v, const struct record *r, uint64_t t)
{
	return MIN(hlc_ms(t), times_of_record(v, r));
}

static const struct origin *link_head_at(const struct link_row *l, uint64_t t)
{
	for (uint32_t k = 0; k < l->count; k++)
		if (l->heads[k].o.t == t)
			return &l->heads[k].o;
	return NULL;
}

int64_t times_of_stamp(struct view *v, struct inode_id inode, struct name_id n, uint64_t t)
{
	auto_inode i = {0};
	auto_link l = {0};

	if (!cells_inode(v, inode, &i))
		return hlc_ms(t);
	if (i.type == TYPE_DIR) /* it has one name */
		n = (struct name_id){i.born.t, i.born.inc, 0};
	const struct origin *placed = cells_link(v, inode, n, &l) ? link_head_at(&l, t) : NULL;
	if (placed)
		return placed->time_ms;
	for (uint32_t k = 0; k < i.heads_count; k++)
		if (i.heads[k].o.t == t)
			return i.heads[k].o.time_ms;
	return hlc_ms(t) <= hlc_ms(i.born.t) ? plausible(t, i.made_ms) : hlc_ms(t);
}

uint64_t times_as_stamp(uint64_t t, int64_t time_ms)
{
	return hlc_from_ms(time_ms) | (t & HLC_COUNTER_MAX);
}

void times_touch(struct inode_row *i, uint64_t t, int64_t wall_ms)
{
	if (t < i->changed_t || (t == i->changed_t && wall_ms <= i->wall_ms))
		return;
	i->changed_t = t;
	i->wall_ms = wall_ms;
}
