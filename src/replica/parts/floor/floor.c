// SPDX-License-Identifier: MIT
/* floor.c - see floor.h */
#include "replica/parts/floor/floor.h"

#define ALL_FLAGS (FLOOR_PENDING | FLOOR_PURGED | FLOOR_BOUNDED)

void floor_encode(struct wr *w, const struct floor *f)
{
	checkpoint_format_put_id(w, &f->id);
	wr_u64(w, (uint64_t)f->date_ms);
	wr_u64(w, f->history_from);
	wr_u64(w, f->lives_from);
	wr_u64(w, f->brakes_from);
	wr_u64(w, f->op);
	wr_u64(w, f->t);
	wr_u8(w, f->flags);
	vector_encode(w, f->dropped);
	vector_encode(w, f->held);
}

static bool is_valid(const struct floor *f)
{
	return f->id.number && !(f->flags & ~ALL_FLAGS) && f->history_from <= f->at &&
	       f->lives_from <= f->at && f->brakes_from <= f->at;
}

enum err floor_decode(struct bytes body, uint64_t at, struct floor *ret)
{
	struct rd r = rd_of(body);
	struct floor f = {.at = at, .id = checkpoint_format_get_id(&r)};

	f.date_ms = (int64_t)rd_u64(&r);
	f.history_from = rd_u64(&r);
	f.lives_from = rd_u64(&r);
	f.brakes_from = rd_u64(&r);
	f.op = rd_u64(&r);
	f.t = rd_u64(&r);
	f.flags = rd_u8(&r);
	enum err e = vector_decode(&r, &f.dropped);

	if (!e)
		e = vector_decode(&r, &f.held);
	if (e || !rd_done(&r) || !is_valid(&f)) {
		floor_fini(&f);
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	}
	*ret = f;
	return ERR_OK;
}

static struct vector *copy_vector(const struct vector *v)
{
	return v ? vector_new(v->at, v->count) : vector_new(NULL, 0);
}

enum err floor_copy(const struct floor *f, struct floor *ret)
{
	struct floor copy = *f;

	copy.dropped = copy_vector(f->dropped);
	copy.held = copy_vector(f->held);
	if (!copy.dropped || !copy.held) {
		floor_fini(&copy);
		return fail(ERR_NOMEM);
	}
	*ret = copy;
	return ERR_OK;
}

void floor_fini(struct floor *f)
{
	vector_unref(f->dropped);
	vector_unref(f->held);
	*f = (struct floor){0};
}

static bool replaces_bundle(const struct floor *f, struct bytes raw)
{
	struct bundle_head head;

	if (bundle_decode(raw, &head))
		return false;
	const struct where in = {head.inc, head.seq};

	bundle_head_fini(&head);
	return in.seq <= vector_get(f->dropped, in.inc) ||
	       (f->flags & FLOOR_BOUNDED && in.seq > vector_get(f->held, in.inc));
}

bool floor_replaces(const struct floor *f, enum journal_kind kind, struct bytes body, uint64_t at)
{
	if (at >= f->at)
		return false;
	if (kind == J_PUBLISHED || kind == J_BUNDLE || kind == J_HELD)
		return replaces_bundle(f, body);
	if (kind == J_HISTORY || kind == J_USED)
		return at < f->history_from;
	if (kind == J_LIFE)
		return at < f->lives_from;
	if (kind == J_BRAKE)
		return at < f->brakes_from;
	return kind == J_FLOOR || kind == J_LOADED;
}

struct where floor_root(const struct log *log, const struct log_inc *branch)
{
	struct where root = {branch->inc, 0};

	for (uint32_t hops = 0; branch && branch->trunk.inc && hops < log_incs(log); hops++) {
		root = (struct where){branch->trunk.inc, root.seq + branch->trunk.seq};
		branch = log_find(log, branch->trunk.inc);
	}
	return root;
}
