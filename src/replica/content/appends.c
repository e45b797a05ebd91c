// SPDX-License-Identifier: MIT
/*
 * appends.c - publish files that are appended to in a loop less often: see appends.h
 *
 * I1  delayed is the number of runs whose draft is not 0; such a draft may have ended meanwhile
 * I2  every draft with the flag "delayed" is the draft of a run, unless it is withheld
 */
#include "replica/content/appends.h"
#include "replica/content/content_impl.h"

/* Every record and every committed version takes an operation number. */
static uint64_t next_op(const struct content *c)
{
	uint64_t op, t;

	outbox_clock(c->k.outbox, &op, &t);
	return op;
}

/* Return true if f is an ordinary file whose draft only adds bytes to its end. */
static bool is_append(const struct file *f)
{
	const struct work *w = f->active;

	if (!w || f->stale || f->robbed || f->sidecar || f->stays || f->held || f->imaging)
		return false;
	if (f->sealing ? work_is_stalled(f->sealing) : !f->version.inc)
		return false;
	const uint64_t base = f->sealing ? f->sealing->size : manifest_size(wr_view(&f->manifest));
	return w->base_limit == base && w->size > base && w->sum.written == w->size - base;
}

/* Find the run of a file, or else reuse the one that ended first.  Returns NULL if all are busy. */
static struct appends_run *find_run(struct appends *a, struct inode_id inode)
{
	struct appends_run *oldest = NULL;

	for (struct appends_run *r = a->runs; r < a->runs + APPENDS_RUNS; r++) {
		if (inode_equal(r->inode, inode))
			return r;
		if (!r->draft && (!oldest || r->closed_usec < oldest->closed_usec))
			oldest = r;
	}
	if (oldest)
		*oldest = (struct appends_run){.inode = inode};
	return oldest;
}

/* Return the file of a run, or NULL if it has no delayed draft any more. */
static struct file *delayed_file(struct content *c, const struct appends_run *r)
{
	struct file *f = r->draft ? content_file_of_work(c, r->draft) : NULL;

	return f && content_is_delayed(f) && f->active->no == r->draft ? f : NULL;
}

/* After a version from another device, new opens write to another draft of the same inode. */
static void release_other_draft(struct content *c, const struct appends_run *r,
				const struct file *f, uint64_t now)
{
	struct file *other = delayed_file(c, r);

	if (!other || other == f)
		return;
	other->active->delayed = false; /* I2 */
	content_note_due(c, now);
}

static void begin_flush(struct appends *a, uint64_t now)
{
	if (!a->flushing)
		a->flushing_usec = now;
	a->flushing = true;
}

void appends_flush(struct appends *a, uint64_t now)
{
	if (a->delayed)
		begin_flush(a, now);
}

void appends_closing(struct appends *a, struct content *c, const struct step *s,
		     const struct event *ev)
{
	struct file *f = ev->file.write && !ev->file.full ? content_file(c, ev->file.file) : NULL;

	if (!f || f->writers > 1 || content_is_withheld(f))
		return;
	if (!content_is_delayed(f) && (c->ended || !is_append(f)))
		return;
	struct appends_run *r = find_run(a, f->inode);
	if (!r)
		return;
	if (!r->draft && s->now > r->closed_usec + APPENDS_QUIET_USEC)
		*r = (struct appends_run){.inode = f->inode};
	r->closed_usec = s->now;
	if (r->closes < APPENDS_PROMPT) {
		r->closes++;
		r->committed_usec = s->now;
		r->delay_usec = APPENDS_FIRST_DELAY_USEC;
		return;
	}
	if (!a->delayed)
		a->next_op = next_op(c);
	if (!f->active->delayed &&
	    f->active->closed) /* other changes may be waiting for it already */
		begin_flush(a, s->now);
	if (f->active->sum.written >= APPENDS_MAX_BYTES)
		begin_flush(a, s->now);
	release_other_draft(c, r, f, s->now);
	a->delayed += !r->draft;
	r->draft = f->active->no;
	r->size = f->active->size;
	f->active->delayed = true;
}

/*
 * Return when the delayed drafts can be committed in one step.  One that was committed after the
 * others would count as another change, and the files would flush each other from then on.
 */
static uint64_t ready_at(const struct appends *a, struct content *c)
{
	uint64_t at = 0;

	for (const struct appends_run *r = a->runs; r < a->runs + APPENDS_RUNS; r++) {
		const struct file *f = delayed_file(c, r);

		if (f && f->sealing && !work_is_stalled(f->sealing))
			return UINT64_MAX; /* the end of the ingestion is a step */
		if (f && f->writers && f->active->size != r->size)
			at = a->flushing_usec + APPENDS_WRITER_USEC;
	}
	return at;
}

uint64_t appends_deadline(const struct appends *a, struct content *c)
{
	uint64_t due = UINT64_MAX;

	if (!a->delayed)
		return UINT64_MAX;
	if (a->flushing)
		return ready_at(a, c);
	if (next_op(c) != a->next_op)
		return 0;
	for (const struct appends_run *r = a->runs; r < a->runs + APPENDS_RUNS; r++)
		if (r->draft)
			due = MIN(due, MIN(r->closed_usec + APPENDS_QUIET_USEC,
					   r->committed_usec + r->delay_usec));
	return due;
}

enum err appends_tick(struct appends *a, struct content *c, struct step *s)
{
	if (appends_deadline(a, c) > s->now)
		return ERR_OK;
	begin_flush(a, s->now);
	if (ready_at(a, c) > s->now)
		return ERR_OK;
	for (struct appends_run *r = a->runs; r < a->runs + APPENDS_RUNS; r++) {
		if (!r->draft)
			continue;
		struct file *f = delayed_file(c, r);
		r->draft = 0;
		r->committed_usec = s->now;
		r->delay_usec = MIN(2 * r->delay_usec, APPENDS_MAX_DELAY_USEC);
		a->flushing = --a->delayed > 0;
		const enum err e = f ? content_cut(c, s, f) : ERR_OK;
		if (e)
			return e;
	}
	return ERR_OK;
}

void appends_check(const struct appends *a, struct content *c)
{
	uint32_t drafts = 0, flagged = 0, in_runs = 0;

	for (const struct appends_run *r = a->runs; r < a->runs + APPENDS_RUNS; r++) {
		drafts += r->draft != 0;
		in_runs += delayed_file(c, r) != NULL;
	}
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		flagged += content_is_delayed(f) && !content_is_withheld(f);
	assert(drafts == a->delayed); /* I1 */
	assert(flagged == in_runs); /* I2 */
}
