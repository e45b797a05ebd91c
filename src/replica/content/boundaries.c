// SPDX-License-Identifier: MIT
/*
 * boundaries.c - tell the ingestion of a draft where its chunks end: see boundaries.h
 *
 * This module gathers the facts, and boundary_choice.c decides.  The guide is usually the draft's
 * base.  It differs for a file that is written anew, and for a database with a journal, whose base
 * is its local file and not its last version.
 *
 * Each call looks at no more than one window of chunks, and at the pages around one chunk.
 */
#include "replica/content/boundaries.h"
#include "replica/content/content_impl.h"

#define CHUNK_PAGES_MAX (CHUNK_BYTES_MAX / BOUNDARY_PAGE)

/* ---- the guide ---- */

static bool take_guide(struct boundaries *b, const struct file *f, struct bytes manifest)
{
	b->has_guide = manifest.len && !manifest_decode(manifest, &b->guide) && !b->guide.is_inline;
	b->is_guide_base = bytes_equal(manifest, wr_view(&f->manifest));
	return b->has_guide;
}

static bool take_last_version(struct content *c, struct boundaries *b, const struct file *f)
{
	struct past_version version;

	if (!f->version.inc || past_content(c->k.view, f->sealing->inode, f->version, &version))
		return false;
	const bool is_taken = take_guide(b, f, past_bytes(&version));

	past_version_fini(&version);
	return is_taken;
}

/* Find the version that a file may repeat, although it was truncated or is new. */
static void take_original(struct content *c, struct boundaries *b, const struct file *f)
{
	const struct bytes base = wr_view(&f->manifest);

	if (base.len && manifest_size(base) == f->sealing->size && take_guide(b, f, base))
		return;
	if (f->sealing->size < BOUNDARY_FILE_PAGES * b->page) /* The search would not pay. */
		return;
	/* A copy, or a file that will be renamed over its original. */
	for (uint64_t k = f->opened; k > c->opened - MIN(c->opened, CONTENT_RECENT); k--) {
		const size_t slot = (k - 1) % CONTENT_RECENT;

		if (c->recent_sizes[slot] == f->sealing->size &&
		    take_guide(b, f, wr_view(&c->recent[slot])))
			return;
	}
}

static const struct file *file_of_draft(struct content *c, uint64_t work)
{
	const struct file *f = content_file_of_work(c, work);

	return f && f->sealing && f->sealing->no == work ? f : NULL;
}

void boundaries_begin(struct content *c, uint64_t work, uint64_t page, struct boundaries *ret)
{
	const struct file *f = file_of_draft(c, work);

	assert(page > 0);
	*ret = (struct boundaries){.work = work, .page = page};
	if (!f)
		return;
	if ((f->image || f->sealing->held) && take_last_version(c, ret, f))
		return;
	if (f->sealing->base_limit)
		(void)take_guide(ret, f, wr_view(&f->manifest));
	else
		take_original(c, ret, f);
}

/* ---- old chunks and written pages ---- */

struct draft {
	struct content *content;
	const struct file *file;
	struct boundaries *state;
};

struct old_entry {
	struct entry entry; /* a chunk or a hole */
	uint64_t start, end;
	bool is_last;
};

static bool find_old(const struct draft *d, const struct manifest *m, uint64_t off,
		     struct old_entry *ret)
{
	if (m->is_inline || off >= m->size)
		return false;
	if (mapping_find(d->content->k.kv, m, off, &ret->entry, &ret->start, &(struct missing){0}))
		return false;
	ret->end = ret->start + ret->entry.len;
	ret->is_last = ret->end >= m->size;
	return true;
}

static bool is_fragment(const struct draft *d, const struct old_entry *old)
{
	if (old->entry.kind != ENTRY_CHUNK || old->is_last)
		return false;
	return boundary_choice_is_fragment(d->state->page,
					   (struct span){old->start, old->entry.len});
}

/* Find the first write that ends after off, in whole pages. */
static bool find_write(const struct draft *d, uint64_t off, struct span *ret)
{
	const uint64_t page = d->state->page;
	const struct file *f = d->file;
	struct extent x;

	off -= off % page;
	if (f->image ? !image_next_page(f->image, off, &x)
		     : extents_find(d->content->extents, f->sealing->no, off, &x) != ERR_OK)
		return false;
	ret->off = x.off - x.off % page;
	ret->len = (x.off + x.len - ret->off + page - 1) / page * page;
	return true;
}

/* Find the first run of written pages that ends after off.  Follow it only as far as until. */
static bool find_run(const struct draft *d, uint64_t off, uint64_t until, struct span *ret)
{
	struct span next;

	if (!find_write(d, off, ret))
		return false;
	for (uint64_t end = ret->off + ret->len;
	     end <= until && find_write(d, end, &next) && next.off <= end;
	     end = ret->off + ret->len)
		ret->len = next.off + next.len - ret->off;
	return true;
}

static void gather_runs(const struct draft *d, struct boundary_facts *facts)
{
	/* Looking so far to both sides shows whether a run is long. */
	const uint64_t margin =
		facts->old == BOUNDARY_OLD_REST ? 0 : (BOUNDARY_RUN_PAGES + 1) * facts->page;
	struct span run;

	for (uint64_t at = facts->off - MIN(facts->off, margin);
	     at < facts->old_end && find_run(d, at, facts->old_end + margin, &run) &&
	     run.off < facts->old_end;
	     at = run.off + run.len) {
		const uint64_t end = run.off + run.len;

		if (end <= facts->off)
			continue;
		if (!facts->first_run.len)
			facts->first_run = run;
		facts->longest_run = MAX(facts->longest_run, run.len);
		facts->written += MIN(end, facts->old_end) - MAX(MAX(run.off, at), facts->off);
	}
}

static uint32_t count_chunks(const struct draft *d, const struct manifest *m, struct span window)
{
	struct old_entry old;
	uint32_t count = 0;

	for (uint64_t at = window.off; count < BOUNDARY_WINDOW_CHUNKS &&
				       at < window.off + window.len && find_old(d, m, at, &old);
	     at = old.end)
		count += old.start >= window.off;
	return count;
}

/* Describe the old chunk that begins at facts->off in the guide or in the base. */
static void gather_old(const struct draft *d, const struct manifest *base,
		       struct boundary_facts *facts)
{
	const struct manifest *const both[] = {&d->state->guide, base};
	const struct work *w = d->file->sealing;
	struct old_entry old;
	uint64_t end = UINT64_MAX;

	for (size_t k = 0; k < ARRAY_LEN(both) && both[k]; k++) {
		if (!find_old(d, both[k], facts->off, &old))
			continue;
		end = MIN(end, old.end);
		if (old.start != facts->off || facts->old != BOUNDARY_OLD_NONE)
			continue;
		if (old.entry.kind == ENTRY_HOLE)
			facts->old = BOUNDARY_OLD_HOLE;
		else if (old.end > w->base_limit || (old.is_last && w->size != both[k]->size))
			facts->old = BOUNDARY_OLD_TAIL;
		else
			facts->old =
				is_fragment(d, &old) ? BOUNDARY_OLD_FRAGMENT : BOUNDARY_OLD_CHUNK;
	}
	facts->old_end = MIN(end, w->size);
}

static struct boundary_choice choose(const struct draft *d, uint64_t off)
{
	struct boundaries *b = d->state;
	struct boundary_facts facts = {
		.page = b->page, .off = off, .base_bytes = d->file->sealing->base_limit};
	const struct span window = boundary_choice_window(b->page, off);
	struct manifest base;
	const bool has_other_base =
		!b->is_guide_base && !manifest_decode(wr_view(&d->file->manifest), &base);

	if (b->split_end && off == b->split_at) { /* The caller has followed the last advice. */
		facts.old = BOUNDARY_OLD_REST;
		facts.old_end = b->split_end;
		b->window_chunks++;
	} else if (off < facts.base_bytes) {
		gather_old(d, has_other_base ? &base : NULL, &facts);
	}
	if (facts.old == BOUNDARY_OLD_CHUNK || facts.old == BOUNDARY_OLD_FRAGMENT ||
	    facts.old == BOUNDARY_OLD_REST) {
		gather_runs(d, &facts);
		if (!b->window.len || b->window.off != window.off) {
			const uint32_t in_base =
				has_other_base ? count_chunks(d, &base, window) : 0;
			const uint32_t in_guide = count_chunks(d, &b->guide, window);

			b->window = window;
			b->window_chunks = MAX(in_base, in_guide);
		}
		facts.window_chunks = b->window_chunks;
	}
	const struct boundary_choice choice = boundary_choice_make(&facts);

	b->split_at = choice.end;
	b->split_end = choice.end && choice.end < facts.old_end ? facts.old_end : 0;
	return choice;
}

/*
 * Return where cutting by contents must stop, or size.  It normally stops by itself, at the first
 * boundary that it shares with the base.  Among fragments there may be none for a long way, and
 * all of them would be stored again.
 */
static uint64_t find_stop(const struct draft *d, uint64_t off, uint64_t size)
{
	const uint64_t until =
		MIN(off + CHUNK_PAGES_MAX * d->state->page, d->file->sealing->base_limit);
	struct old_entry old;
	struct span write;

	for (uint64_t at = off; at < until && find_old(d, &d->state->guide, at, &old);
	     at = old.end) {
		if (old.start <= off || !is_fragment(d, &old))
			continue;
		if (!find_write(d, old.start, &write) || write.off >= old.end)
			return old.start;
	}
	return size;
}

/* ---- appends ---- */

/* Return true if a draft was appended to, and has all bytes of its guide from off on. */
static bool is_append_after(const struct draft *d, uint64_t off, uint64_t size)
{
	const uint64_t old_size = d->state->guide.size;
	const struct work *w = d->file->sealing;
	struct extent first;

	if (!d->file->saving.appends || size <= old_size)
		return false;
	if (!d->state->is_guide_base || w->base_limit != old_size || d->file->image)
		return false;
	if (w->early.has_origin) /* The base is no version, but the draft's own beginning. */
		return false;
	return extents_find(d->content->extents, w->no, off, &first) == ERR_OK &&
	       first.off >= old_size;
}

static uint32_t count_short_chunks(const struct draft *d, struct old_entry old)
{
	for (uint32_t count = 1; count <= BOUNDARY_TAIL_CHUNKS; count++) {
		if (old.entry.kind != ENTRY_CHUNK ||
		    !boundary_choice_is_short(d->state->page, old.entry.len))
			break;
		if (old.is_last)
			return count;
		if (!find_old(d, &d->state->guide, old.end, &old))
			break;
	}
	return 0;
}

static enum boundary_tail choose_tail(const struct draft *d, uint64_t off, uint64_t size,
				      struct old_entry *old)
{
	const struct manifest *guide = &d->state->guide;

	if (off + CHUNK_BYTES_MAX < guide->size || !is_append_after(d, off, size))
		return BOUNDARY_TAIL_USUAL;
	if (!find_old(d, guide, off, old) || old->start != off || old->entry.kind != ENTRY_CHUNK)
		return BOUNDARY_TAIL_USUAL;
	return boundary_choice_tail(
		&(struct boundary_tail_facts){.page = d->state->page,
					      .base_bytes = guide->size,
					      .appended_bytes = size - guide->size,
					      .is_last = old->is_last,
					      .short_chunks = count_short_chunks(d, *old)});
}

/* ---- the advice ---- */

/* Return the entry of the guide that the draft may repeat at off.  Its length is 0 if none does. */
static struct entry find_repeatable(const struct draft *d, uint64_t off, uint64_t size)
{
	const struct boundaries *b = d->state;
	struct old_entry old;

	if (!find_old(d, &b->guide, off, &old) || old.end > size)
		return (struct entry){0};
	if (old.is_last && size != b->guide.size) /* It ended only for want of bytes. */
		return (struct entry){0};
	if (old.entry.kind != ENTRY_HOLE)
		return old.start == off ? old.entry : (struct entry){0};
	/* A hole may not fit into memory.  It is compared in the steps in which zeros are cut. */
	if ((off - old.start) % CHUNK_BYTES_MAX != 0)
		return (struct entry){0};
	return (struct entry){.kind = ENTRY_HOLE, .len = old.end - off};
}

struct boundary_advice boundaries_next(struct content *c, struct boundaries *b, uint64_t off,
				       uint64_t size)
{
	const struct draft d = {c, b->has_guide ? file_of_draft(c, b->work) : NULL, b};
	struct boundary_advice advice = {BOUNDARY_BY_CONTENTS, .end = size, .read_end = size};
	struct entry reusable;

	assert(off < size);
	if (!d.file)
		return advice;
	struct old_entry old = {0};
	const enum boundary_tail tail = choose_tail(&d, off, size, &old);

	if (tail == BOUNDARY_TAIL_JOIN)
		return advice;
	if (tail == BOUNDARY_TAIL_KEEP)
		return (struct boundary_advice){BOUNDARY_REUSE, old.end, old.entry, off};
	const bool may_reuse =
		!content_work_reuse(c, b->work, off, &reusable) && reusable.len <= size - off;

	if (!may_reuse || !b->is_guide_base)
		advice.old = find_repeatable(&d, off, size);
	if (may_reuse && (!advice.old.len || advice.old.len == reusable.len))
		return (struct boundary_advice){BOUNDARY_REUSE, off + reusable.len, reusable, off};
	const uint64_t end = choose(&d, off).end;

	if (end) {
		advice.method = BOUNDARY_AT_END;
		advice.end = end;
		advice.read_end = MAX(end, b->split_end);
	} else {
		advice.end = advice.read_end = find_stop(&d, off, size);
	}
	advice.read_end = MAX(advice.read_end, off + advice.old.len);
	assert(off < advice.end && advice.end <= advice.read_end && advice.read_end <= size);
	return advice;
}
