// SPDX-License-Identifier: MIT
/* node_base.c - see node_base.h */
#include "replica/parts/agree/node_base.h"
#include "base/duration.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/peers/node_net.h"

static const struct checkpoint_id no_id;

const struct checkpoint *node_base_get(const struct node *n)
{
	const struct checkpoint *x, *base = NULL;

	for (size_t k = 0; (x = checkpoints_at(n->checkpoints, k)); k++)
		if (x->is_adopted && x->id.number == log_base_number(n->log))
			base = x;
	return base;
}

struct checkpoint_id node_base_id(const struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	return base ? base->id : no_id;
}

bool node_base_precedes_purge(const struct node *n, const struct checkpoint *c)
{
	const struct checkpoint_id base = node_base_id(n);

	return c->head.purged == c->id.number &&
	       checkpoint_format_compare(&c->head.parent, &base) == 0;
}

bool node_base_awaits_editors(const struct node *n)
{
	const struct checkpoint *base = node_base_get(n);

	if (!base || vector_covers(base->head.seen, base->head.cut))
		return false;
	struct vector *stable = stable_vector(n->stable, log_applied(n->log));
	const bool is_stable = vector_covers(stable, log_base_cut(n->log));

	vector_unref(stable);
	return !is_stable;
}

enum err node_base_set(struct node *n, const struct checkpoint *c, int64_t date_ms, bool is_load)
{
	struct checkpoint *x = c ? checkpoints_find(n->checkpoints, &c->id) : NULL;

	if (!x)
		return log_base_set(n->log, 0, NULL, NULL);
	enum err e = x->is_adopted ? ERR_OK : checkpoints_set_adopted(n->checkpoints, x, date_ms);

	if (!e)
		e = log_base_set(n->log, x->id.number, x->head.cut, x->head.seen);
	if (!e && is_load)
		e = log_base_expect_load(n->log);
	outbox_saw(n->outbox, x->head.latest);
	if (!e && !n->step.replaying)
		node_accept_look(n);
	return e ? e : node_purge_adopted(n, x);
}

/* The entry repeats the vectors, because a replay needs them after the checkpoint is dropped. */
enum err node_base_adopt(struct node *n, const struct checkpoint *x)
{
	const bool rebuilds =
		x && node_roster_has_keys(n) && !log_base_fits(n->log, x->id.number, x->head.cut);
	const int64_t date_ms = n->tree->dates.ms ? n->tree->dates.ms : n->step.wall_ms;
	size_t mark;
	struct wr *w = step_entry(&n->step, J_BASE, &mark);

	checkpoint_format_put_id(w, x ? &x->id : &no_id);
	wr_u64(w, (uint64_t)date_ms);
	wr_u8(w, rebuilds);
	vector_encode(w, x ? x->head.cut : NULL);
	vector_encode(w, x ? x->head.seen : NULL);
	ended_encode(w, x ? x->head.cut->ended : NULL);
	step_entry_end(&n->step, mark);
	enum err e = rebuilds ? log_base_reject_tree(n->log) : ERR_OK;

	if (!e)
		e = node_base_set(n, x, date_ms, false);
	node_accept_look_decided(n);
	if (log_waiting(n->log))
		node_net_wake(n);
	stable_stir(n->stable, &n->step, false); /* acknowledgements may wait for its ended logs */
	return e;
}

static enum err replay_dropped_base(struct node *n, uint64_t number, struct rd *r)
{
	struct vector *cut = NULL, *seen = NULL;
	const struct ended *table = NULL;
	enum err e = vector_decode(r, &cut);

	if (!e)
		e = vector_decode(r, &seen);
	if (!e)
		e = ended_decode(r, &table);
	vector_bind(cut, table);
	vector_bind(seen, table);
	if (!e)
		e = log_base_set(n->log, number, cut, seen);
	ended_unref(table);
	vector_unref(cut);
	vector_unref(seen);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

enum err node_base_replay(struct node *n, struct bytes body)
{
	struct rd r = rd_of(body);
	const struct checkpoint_id id = checkpoint_format_get_id(&r), base = node_base_id(n);
	const int64_t date_ms = (int64_t)rd_u64(&r);
	const bool rebuilds = rd_u8(&r);
	const struct checkpoint *x = checkpoints_find(n->checkpoints, &id);

	if (r.bad)
		return fail(ERR_DAMAGED);
	if (node_floor_number(n) && checkpoint_format_compare(&id, &base) <= 0)
		return ERR_OK; /* a new index has started from a later one */
	if (rebuilds)
		log_unsettle(n->log);
	if (id.number && (!x || x->stored < x->parts))
		return replay_dropped_base(n, id.number, &r);
	return node_base_set(n, x, date_ms, false);
}

bool node_base_needs(const struct node *n, struct bytes body)
{
	struct rd r = rd_of(body);

	return rd_u64(&r) >= node_floor_number(n);
}

/* Former bases are kept as places to truncate at, a few for each retention time. */
static bool is_worth_keeping(const struct node *n, const struct checkpoint *x, int64_t *kept_ms)
{
	const int64_t keep_ms = n->config.keep_ms;
	const int64_t spacing_ms = keep_ms ? MIN(DAY_MS, keep_ms / 4) : INT64_MAX;

	if (x->id.number < log_base_number(n->log) && x->id.number != node_floor_number(n) &&
	    x->head.purged != x->id.number && *kept_ms && x->date_ms - *kept_ms < spacing_ms)
		return false;
	*kept_ms = x->date_ms;
	return true;
}

enum err node_base_drop_unused(struct node *n, bool (*is_wanted)(const struct node *n,
								 const struct checkpoint_id *id))
{
	const struct checkpoint_id base = node_base_id(n);
	struct checkpoint *x;
	int64_t kept_ms = 0;

	for (size_t k = 0; (x = checkpoints_at(n->checkpoints, k));) {
		const bool stays = x->is_adopted ? is_worth_keeping(n, x, &kept_ms)
						 : checkpoint_format_compare(&x->id, &base) > 0 &&
							   is_wanted(n, &x->id);
		const enum err e = stays ? ERR_OK : checkpoints_drop(n->checkpoints, x);

		if (e)
			return e;
		k += stays;
	}
	return checkpoints_drop_orphans(n->checkpoints);
}
