// SPDX-License-Identifier: MIT
/*
 * content_replay.c - works from their rows and from the journal, after a start
 *
 * Part of content.c (content_impl.h).  The entries are those of peerfs-store(5).
 */
#include "replica/content/content_replay.h"
#include "base/map.h"
#include "replica/content/barrier.h"
#include "replica/content/content_impl.h"

static enum err replay_work(void *arg, struct work *take)
{
	struct content *c = arg;
	struct file *f = take->over ? content_file_of_work(c, take->over) : NULL;

	if (content_file_of_work(c, take->no)) { /* two works, one number */
		work_free(take);
		return fail(ERR_DAMAGED);
	}
	c->next_work = MAX(c->next_work, take->no / CONTENT_BUCKETS + 1);
	if (!f) {
		f = content_file_new(c, take->inode);
		if (!f || content_file_base(f, wr_view(&take->base), take->base_version)) {
			work_free(take);
			return fail(ERR_NOMEM);
		}
	}
	if ((take->cut && f->sealing) || (!take->cut && f->active)) {
		work_free(take);
		return fail(ERR_DAMAGED);
	}
	*(take->cut ? &f->sealing : &f->active) = take;
	c->works++;
	if (!sidecars_is_id(take->inode))
		outbox_begins_again(c->k.outbox, take->seen);
	if (take->at.vec)
		outbox_begins_again(c->k.outbox, take->at.vec);
	return extents_sum_of(c->extents, take->no, &take->sum);
}

static enum err load_work(void *arg, struct work *take)
{
	struct content *c = arg;
	const struct inode_id inode = take->inode;
	struct sidecar_state is;
	enum err e = replay_work(c, take);

	if (e || !sidecars_is_id(inode) || take->cut)
		return e;
	struct file *f = content_current(c, inode);
	e = f->active ? work_get_sidecar(c->k.kv, f->active, &is) : ERR_NOENT;
	if (!e)
		e = content_put_sidecar(c, f, &is);
	return e == ERR_NOENT || e == ERR_EXIST ? fail(ERR_DAMAGED) : e;
}

enum err content_load(struct content *c)
{
	enum err e = extents_load(c->extents);

	return e ? e : work_load(c->k.kv, load_work, c);
}

static enum err replay_new(struct content *c, const struct step *s, struct bytes body)
{
	struct work *w;
	enum err e = work_read_new(body, &w);

	if (e)
		return e;
	w->journal_at = s->journal_at;
	e = work_store_static(c->k.kv, w);
	if (!e)
		e = work_store(c->k.kv, w);
	if (!e)
		return replay_work(c, w);
	work_free(w);
	return e;
}

/* w is one of the file's works. */
static enum err replay_cut(struct content *c, struct file *f, struct work *w, struct rd *r)
{
	uint64_t op, t;
	const bool again = w == f->sealing;
	const uint64_t had = again ? w->at.dot.inc : 0;

	if (f->sealing && !again)
		return fail(ERR_DAMAGED);
	enum err e = work_read_cut(r, w);
	if (!e && w->at.dot.inc == had && (again || (!w->held && !f->sidecar)))
		e = fail(ERR_DAMAGED); /* once in each life */
	if (e)
		return e;
	outbox_clock(c->k.outbox, &op, &t); /* the dot is given: the next one is another */
	outbox_set_clock(c->k.outbox, MAX(op, w->at.dot.op + 1), MAX(t, w->at.t));
	if (w->at.vec)
		outbox_begins_again(c->k.outbox, w->at.vec);
	f->sealing = w;
	f->active = again ? f->active : NULL;
	return work_store(c->k.kv, w);
}

/* To the end of the entry. */
static enum err replay_pieces(struct content *c, struct rd *r)
{
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(r); count && !e && !r->bad; count--) {
		struct entry x;
		e = entry_decode(r, &x);
		if (!e)
			e = content_note_piece(c, &x, rd_bytes(r, rd_u32(r)));
	}
	return e == ERR_MALFORMED || (!e && !rd_done(r)) ? fail(ERR_DAMAGED) : e;
}

static enum err replay_sealed(struct content *c, struct file *f, bool staged, struct rd *r)
{
	if (!f->sealing)
		return fail(ERR_DAMAGED);
	enum err e = content_file_base(f, rd_bytes(r, rd_u32(r)),
				       staged ? f->version : f->sealing->at.dot);
	if (!e)
		e = replay_pieces(c, r);
	if (e)
		return e;
	e = content_finish(c, f);
	content_settle(c, f);
	return e;
}

static enum err replay_beside(struct content *c, struct work *w, struct rd *r)
{
	struct place at = {.parent = {rd_u64(r), 0}};

	at.parent.op = rd_u64(r);
	at.name = rd_bytes(r, rd_left(r));
	if (r->bad || !name_ok(at.name))
		return fail(ERR_DAMAGED);
	return work_put_beside(c->k.kv, w, &at);
}

/* Replay J_SIDECAR, J_HOLD or J_IMAGE. */
static enum err replay_sqlite(struct content *c, struct file *f, uint64_t no, uint8_t kind,
			      struct rd *r)
{
	struct sidecar_state is;

	if (!f->active || f->active->no != no || (kind == J_SIDECAR) != sidecars_is_id(f->inode))
		return fail(ERR_DAMAGED);
	if (kind == J_HOLD)
		return content_mark_held(c, f);
	if (kind == J_IMAGE) {
		struct dot version = {rd_u64(r), 0};
		version.op = rd_u64(r);
		return content_set_version(c, f, version);
	}
	enum err e = sidecars_decode(r, &is);
	if (!e)
		e = content_put_sidecar(c, f, &is);
	return e == ERR_EXIST ? fail(ERR_DAMAGED) : e;
}

static enum err replay_one(struct content *c, struct file *f, uint64_t no, uint8_t kind,
			   struct rd *r)
{
	bool active = f->active && f->active->no == no;
	struct work *w = active ? f->active : f->sealing;
	uint64_t a = 0, b = 0, d = 0;

	assert(w);
	if (!active &&
	    (kind == J_WRITE || kind == J_TRUNCATE || kind == J_COPY || kind == J_DISCARD))
		return fail(ERR_DAMAGED); /* what is cut is written no more */
	switch (kind) {
	case J_WRITE:
		a = rd_u64(r);
		b = rd_u64(r);
		d = rd_u64(r);
		w->mtime_ns = (int64_t)rd_u64(r);
		if (rd_left(r)) /* the sum, for content_written(); stores of before have none */
			(void)rd_u64(r);
		return work_put(c->k.kv, c->extents, w, (struct extent){a, b, d});
	case J_TRUNCATE:
		a = rd_u64(r);
		w->mtime_ns = (int64_t)rd_u64(r);
		return work_truncate(c->k.kv, c->extents, w, a);
	case J_TOUCH:
		w->mtime_ns = (int64_t)rd_u64(r);
		return work_store(c->k.kv, w);
	case J_COPY:
		a = rd_u64(r);
		w->mtime_ns = (int64_t)rd_u64(r);
		return content_apply_copy(c, f, rd_bytes(r, rd_left(r)), a);
	case J_CUT:
		return replay_cut(c, f, w, r);
	case J_SEALED:
	case J_STAGED:
		return replay_sealed(c, f, kind == J_STAGED, r);
	case J_SIDECAR:
	case J_HOLD:
	case J_IMAGE:
		return replay_sqlite(c, f, no, kind, r);
	case J_BESIDE:
		return replay_beside(c, w, r);
	case J_CLOSED:
		return barrier_replay(c, w, r);
	case J_UNCUT:
		return active ? fail(ERR_DAMAGED) : content_uncut(c, f);
	case J_DISCARD:
		f->active = NULL;
		c->works--;
		enum err e = work_drop(c->k.kv, c->extents, w);
		work_free(w);
		content_settle(c, f);
		return e;
	default:
		return fail(ERR_DAMAGED);
	}
}

uint64_t content_written_since(const struct content *c)
{
	uint64_t at = UINT64_MAX;

	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		const struct work *oldest = f->sealing ? f->sealing : f->active;
		if (oldest && (oldest->sum.written || (f->active && f->active->sum.written)))
			at = MIN(at, oldest->journal_at);
	}
	return at;
}

enum err content_written(struct bytes payload, enum err (*look)(void *arg, const struct written *w),
			 void *arg)
{
	struct rd r = rd_of(payload);
	enum err e = ERR_OK;

	while (rd_left(&r) && !r.bad && !e) {
		const uint8_t kind = rd_u8(&r);
		struct rd body = rd_of(rd_bytes(&r, rd_u32(&r)));

		if (kind != J_WRITE || r.bad)
			continue;
		struct written w;
		(void)rd_span(&body, 16); /* work and offset */
		w.len = rd_u64(&body);
		w.addr = rd_u64(&body);
		w.mtime_ns = (int64_t)rd_u64(&body);
		if (!rd_left(&body))
			continue; /* an entry of before there were sums */
		w.sum = rd_u64(&body);
		if (rd_done(&body) && w.addr != EXTENTS_ZERO)
			e = look(arg, &w);
	}
	return e;
}

enum err content_replay(struct content *c, const struct step *s, uint8_t kind, struct bytes body)
{
	struct rd r = rd_of(body);

	if (kind == J_WORK)
		return replay_new(c, s, body);
	if (kind == J_PIECES)
		return replay_pieces(c, &r);
	uint64_t no = rd_u64(&r);
	struct file *f = content_file_of_work(c, no);
	if (!f)
		return fail(ERR_DAMAGED);
	if (kind == J_WRITE && f->active && !f->active->sum.written)
		f->active->journal_at = s->journal_at;
	enum err e = replay_one(c, f, no, kind, &r);
	return !e && !rd_done(&r) ? fail(ERR_DAMAGED) : e;
}

/* ---- snapshots ---- */

enum { DRAFT_CUT = 1, DRAFT_HELD = 2, DRAFT_BESIDE = 4, DRAFT_SIDECAR = 8, DRAFT_FLAGS = 15 };

/* Begin a part that has its length in front.  Return the position of that length. */
static size_t begin_part(struct wr *w)
{
	wr_u32(w, 0);
	return w->len - sizeof(uint32_t);
}

static void end_part(struct wr *w, size_t mark)
{
	if (!w->bad)
		wr_patch_u32(w, mark, (uint32_t)(w->len - mark - sizeof(uint32_t)));
}

static enum err write_extents(struct content *c, const struct work *draft, struct wr *w,
			      size_t max_bytes, struct map *ranges)
{
	struct extent x = {0};
	enum err e;

	while (!(e = extents_find(c->extents, draft->no, x.off + x.len, &x))) {
		uint8_t last[sizeof(uint64_t)], first[sizeof(uint64_t)];

		wr_u64(w, x.off);
		wr_u64(w, x.len);
		wr_u64(w, x.addr);
		if (w->len > max_bytes)
			return ERR_TOOBIG;
		bytes_put_be64(first, x.addr);
		bytes_put_be64(last, x.addr + x.len - 1);
		e = x.addr == EXTENTS_ZERO ? ERR_OK
					   : map_put(ranges, BYTES_OF(last), BYTES_OF(first));
		if (e)
			return e;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Write all that the draft's rows hold, except the extents. */
static enum err write_draft(struct content *c, const struct work *draft, struct wr *w)
{
	struct sidecar_state sidecar;
	const enum err e = work_get_sidecar(c->k.kv, draft, &sidecar);
	size_t mark = begin_part(w);

	if (e && e != ERR_NOENT)
		return e;
	work_write_new(w, draft);
	end_part(w, mark);
	wr_u64(w, draft->journal_at);
	wr_u64(w, draft->closed);
	wr_u8(w, (uint8_t)((draft->cut ? DRAFT_CUT : 0) | (draft->held ? DRAFT_HELD : 0) |
			   (draft->beside ? DRAFT_BESIDE : 0) | (e ? 0 : DRAFT_SIDECAR)));
	if (draft->cut) {
		mark = begin_part(w);
		work_write_cut(w, draft);
		end_part(w, mark);
	}
	if (draft->beside) {
		mark = begin_part(w);
		wr_u64(w, draft->beside_dir.inc);
		wr_u64(w, draft->beside_dir.op);
		wr_raw(w, draft->beside_name, draft->beside_len);
		end_part(w, mark);
	}
	if (!e) {
		mark = begin_part(w);
		sidecars_encode(w, &sidecar);
		end_part(w, mark);
	}
	return ERR_OK;
}

struct snapshot {
	struct content *content;
	struct step *step;
	size_t max_bytes;
	struct map *ranges;
};

static enum err snapshot_draft(void *arg, struct work *take)
{
	const struct snapshot *s = arg;
	size_t mark;
	struct wr *w = step_entry(s->step, J_DRAFT, &mark);
	enum err e = write_draft(s->content, take, w);

	if (!e)
		e = write_extents(s->content, take, w, s->max_bytes, s->ranges);
	step_entry_end(s->step, mark);
	work_free(take);
	return !e && w->len > s->max_bytes ? ERR_TOOBIG : e;
}

enum err content_replay_snapshot(struct content *c, struct step *s, size_t max_bytes,
				 struct map *ranges)
{
	return work_load(c->k.kv, snapshot_draft, &(struct snapshot){c, s, max_bytes, ranges});
}

static struct rd read_part(struct rd *r)
{
	return rd_of(rd_bytes(r, rd_u32(r)));
}

/* Read the parts that the flags announce, and write their rows. */
static enum err read_parts(struct content *c, struct work *draft, uint8_t flags, struct rd *r)
{
	struct sidecar_state sidecar;
	struct rd part;
	enum err e = ERR_OK;

	if (flags & DRAFT_CUT) {
		part = read_part(r);
		e = work_read_cut(&part, draft);
	}
	if (!e && flags & DRAFT_BESIDE) {
		part = read_part(r);
		e = replay_beside(c, draft, &part);
	}
	if (e || !(flags & DRAFT_SIDECAR))
		return e;
	part = read_part(r);
	e = sidecars_decode(&part, &sidecar);
	return e ? e : work_put_sidecar(c->k.kv, draft, &sidecar);
}

static enum err read_extents(struct content *c, const struct work *draft, struct rd *r)
{
	enum err e = ERR_OK;

	while (!e && rd_left(r)) {
		struct extent x = {.off = rd_u64(r)};

		x.len = rd_u64(r);
		x.addr = rd_u64(r);
		if (r->bad || !x.len || x.off > draft->size || x.len > draft->size - x.off)
			return fail(ERR_DAMAGED);
		e = extents_put(c->extents, draft->no, x);
	}
	return e;
}

static enum err read_draft(struct content *c, struct work *draft, struct rd *r)
{
	draft->journal_at = rd_u64(r);
	draft->closed = rd_u64(r);
	const uint8_t flags = rd_u8(r);

	if (r->bad || flags > DRAFT_FLAGS || content_file_of_work(c, draft->no) ||
	    draft->no % CONTENT_BUCKETS !=
		    (uint64_t)(content_bucket(c, draft->inode) - c->by_inode))
		return fail(ERR_DAMAGED);
	draft->held = flags & DRAFT_HELD;
	enum err e = read_parts(c, draft, flags, r);

	if (!e)
		e = read_extents(c, draft, r);
	if (!e)
		e = work_store_static(c->k.kv, draft);
	return e ? e : work_store(c->k.kv, draft);
}

enum err content_replay_draft(struct content *c, struct bytes body, struct bytes *base)
{
	struct rd r = rd_of(body);
	struct work *draft;
	enum err e = work_read_new(rd_bytes(&r, rd_u32(&r)), &draft);

	if (e)
		return e;
	e = read_draft(c, draft, &r);
	if (e) {
		work_free(draft);
		return e;
	}
	*base = wr_view(&draft->base);
	return load_work(c, draft);
}
