// SPDX-License-Identifier: MIT
/*
 * barrier.c - closed files that later changes must not overtake: see barrier.h
 *
 * I1  a draft has is_barrier set if and only if it has an entry; an entry may outlive its draft
 */
#include "replica/content/barrier.h"
#include "replica/content/content_impl.h"

/* Make w a barrier, if it has a clock. */
static enum err add(struct barriers *b, struct work *w)
{
	uint8_t key[16];

	if (w->is_barrier || (!w->closed && !w->at.t))
		return ERR_OK;
	bytes_put_be64(key, w->closed ? w->closed : w->at.t);
	bytes_put_be64(key + 8, w->no);
	const enum err e = map_put(b->by_clock, BYTES_OF(key), bytes_text(""));
	w->is_barrier = !e;
	return e;
}

/* Rebuild the barriers after a start.  Every committed draft counts as closed. */
static enum err load(struct content *c)
{
	struct barriers *b = &c->barriers;

	if (b->by_clock)
		return ERR_OK;
	b->by_clock = map_new();
	enum err e = b->by_clock ? ERR_OK : fail(ERR_NOMEM);
	for (struct file *f = content_after(c, NULL); f && !e; f = content_after(c, f)) {
		if (f->sealing)
			e = add(b, f->sealing);
		if (!e && f->active)
			e = add(b, f->active);
	}
	return e;
}

const struct work *barrier_ingesting(struct content *c, struct inode_id inode)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (f->sealing && (f->sealing->at.t || !f->held) && inode_equal(f->inode, inode))
			return f->sealing;
	return NULL;
}

static enum err set_closed(struct content *c, struct step *s, struct work *w, uint64_t closed)
{
	size_t mark;
	struct wr *j = step_entry(s, J_CLOSED, &mark);

	if (j) {
		wr_u64(j, w->no);
		wr_u64(j, closed);
		step_entry_end(s, mark);
	}
	w->closed = closed;
	return work_store(c->k.kv, w);
}

enum err barrier_place(struct content *c, struct step *s, struct work *w)
{
	enum err e = load(c);
	uint64_t op, t;

	if (!e && !w->is_barrier && !w->cut) {
		outbox_clock(c->k.outbox, &op, &t);
		outbox_set_clock(c->k.outbox, op, t + 1);
		e = set_closed(c, s, w, t + 1);
	}
	return e ? e : add(&c->barriers, w);
}

enum err barrier_closing(struct content *c, struct step *s, const struct event *ev)
{
	struct file *f = ev->file.write ? content_file(c, ev->file.file) : NULL;

	if (!f || f->writers > 1 || f->held)
		return ERR_OK;
	const struct work *earlier = barrier_ingesting(c, f->inode);
	/* An image keeps the close from committing the draft, as an earlier version does. */
	if (earlier ? work_is_stalled(earlier) : !f->imaging && !content_is_delayed(f))
		return ERR_OK;
	const enum err e = f->sealing ? barrier_place(c, s, f->sealing) : ERR_OK;

	return e || !f->active || ev->file.full ? e : barrier_place(c, s, f->active);
}

enum err barrier_committed(struct content *c, struct step *s, struct file *f)
{
	struct work *w = f->sealing;
	enum err e = load(c);

	if (!e && w->closed && !w->is_barrier) /* later changes have overtaken that close */
		e = set_closed(c, s, w, 0);
	return e || f->writers ? e : add(&c->barriers, w);
}

enum err barrier_merging(struct content *c, struct step *s, struct file *f)
{
	const struct work *first = f->sealing->is_barrier ? f->sealing : f->active;

	if (!first || !first->is_barrier)
		return ERR_OK;
	const enum err e =
		set_closed(c, s, f->sealing, first->closed ? first->closed : first->at.t);
	return e ? e : add(&c->barriers, f->sealing);
}

void barrier_ingested(const struct step *s, struct file *f)
{
	if (f->active && f->active->is_barrier)
		f->active->grace_end = s->now + BARRIER_GRACE_USEC;
}

enum err barrier_replay(struct content *c, struct work *w, struct rd *r)
{
	uint64_t op, t;

	w->closed = rd_u64(r);
	outbox_clock(c->k.outbox, &op, &t);
	outbox_set_clock(c->k.outbox, op, MAX(t, w->closed));
	return work_store(c->k.kv, w);
}

/* Get the oldest entry and its draft, which is NULL if it has ended.  Return false at the end. */
static bool oldest(struct content *c, uint8_t key[16], struct work **ret)
{
	struct bytes found, value;

	if (!c->barriers.by_clock ||
	    !map_next(c->barriers.by_clock, bytes_text(""), false, &found, &value))
		return false;
	memcpy(key, found.at, 16);
	const uint64_t no = bytes_get_be64(key + 8);
	struct file *f = content_file_of_work(c, no);
	*ret = !f ? NULL : f->active && f->active->no == no ? f->active : f->sealing;
	return true;
}

static void drop(struct barriers *b, struct bytes key, struct work *w)
{
	(void)map_del(b->by_clock, key);
	if (!w)
		return;
	w->is_barrier = false;
	w->grace_end = 0;
}

void barrier_disk_full(struct content *c)
{
	uint8_t key[16];
	struct work *w;

	while (oldest(c, key, &w))
		drop(&c->barriers, BYTES_OF(key), w);
}

/* Return whether w still holds later changes back.  If so, ask for a tick to check again. */
static bool holds(struct content *c, struct work *w, uint64_t now)
{
	const struct work *current = barrier_ingesting(c, w->inode);

	if (current) {
		/* Only a tick reports that the result of ingestion found no room in the journal. */
		content_note_due(c, now + CONTENT_QUIET_USEC);
		return !work_is_stalled(current);
	}
	if (w->delayed || w->is_due)
		return true;
	if (!w->grace_end)
		w->grace_end = now + BARRIER_GRACE_USEC;
	if (now >= w->grace_end)
		return false;
	content_note_due(c, w->grace_end);
	return true;
}

enum err barrier_oldest(struct content *c, uint64_t now, uint64_t *ret)
{
	uint8_t key[16];
	struct work *w;
	const enum err e = load(c);

	*ret = 0;
	while (!e && oldest(c, key, &w)) {
		if (w && holds(c, w, now)) {
			*ret = bytes_get_be64(key);
			break;
		}
		drop(&c->barriers, BYTES_OF(key), w);
	}
	return e;
}

static bool is_ingesting_until(const struct file *f, int64_t until_ms)
{
	if (!f->sealing || !f->sealing->at.t || work_is_stalled(f->sealing))
		return false;
	return (f->active ? f->active : f->sealing)->changed_ms <= until_ms;
}

bool barrier_is_ingesting(struct content *c, int64_t until_ms)
{
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (is_ingesting_until(f, until_ms))
			return true;
	return false;
}

bool barrier_is_ingesting_file(struct content *c, struct inode_id inode, int64_t until_ms)
{
	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && is_ingesting_until(f, until_ms))
			return true;
	return false;
}
