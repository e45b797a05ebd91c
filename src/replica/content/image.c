// SPDX-License-Identifier: MIT
/*
 * image.c - a database as SQLite's recovery would leave it
 *
 * Both phases are an overlay: sorted ranges on top of a manifest.  The ranges of the journal lead
 * to the data log, and the ranges of the database lead to the journal.
 */
#include "replica/content/image.h"
#include "base/bisect.h"
#include "base/room.h"
#include <stdlib.h>

struct overlay {
	struct extent *at; /* sorted, and disjoint */
	uint32_t count, capacity;
};

struct image {
	enum sqlite_kind needs;
	struct overlay journal;
	struct wr journal_base; /* a manifest, if the journal was once a shared file */
	uint64_t journal_base_limit;
	uint64_t first_segment, last_segment;
	struct overlay pages; /* addr is an offset in the journal */
};

static enum err append(struct overlay *o, struct extent x)
{
	struct extent *at = room_for_one(o->at, o->count, &o->capacity, sizeof(*at));

	if (!at)
		return fail(ERR_NOMEM);
	o->at = at;
	at[o->count++] = x;
	return ERR_OK;
}

/* Return the first range that ends after off, or NULL. */
static const struct extent *find(const struct overlay *o, uint64_t off)
{
	const uint32_t low = BISECT(k, o->count, o->at[k].off + o->at[k].len <= off);

	return low < o->count ? &o->at[low] : NULL;
}

static enum err copy_extents(struct image *im, struct extents *x, uint64_t work)
{
	for (struct extent next = {0};;) {
		enum err e = extents_find(x, work, next.off + next.len, &next);
		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = append(&im->journal, next);
		if (e)
			return e;
		if (next.addr == EXTENTS_ZERO)
			continue;
		im->first_segment = MIN(im->first_segment, next.addr / EXTENTS_SEGMENT_BYTES);
		im->last_segment = MAX(im->last_segment, next.addr / EXTENTS_SEGMENT_BYTES);
	}
}

enum err image_new(struct extents *x, const struct work *journal, enum sqlite_kind kind,
		   struct image **ret)
{
	struct image *im = calloc(1, sizeof(*im));

	if (!im)
		return fail(ERR_NOMEM);
	im->needs = kind;
	im->first_segment = UINT64_MAX;
	im->journal_base_limit = journal->base_limit;
	wr_bytes(&im->journal_base, wr_view(&journal->base));
	const enum err e =
		im->journal_base.bad ? fail(ERR_NOMEM) : copy_extents(im, x, journal->no);

	if (e) {
		image_free(im);
		return e;
	}
	*ret = im;
	return ERR_OK;
}

void image_free(struct image *im)
{
	if (!im)
		return;
	free(im->journal.at);
	free(im->pages.at);
	wr_fini(&im->journal_base);
	free(im);
}

struct bytes image_journal_base(const struct image *im)
{
	return wr_view(&im->journal_base);
}

enum sqlite_kind image_needs(const struct image *im)
{
	return im->needs;
}

enum err image_recover(struct image *im, const struct sqlite_recovery *r)
{
	for (const struct sqlite_page *p = r->pages; im->pages.count < r->count; p++) {
		const enum err e = append(
			&im->pages, (struct extent){p->in_database, r->page_size, p->in_journal});
		if (e)
			return e;
	}
	im->needs = SQLITE_NONE;
	return ERR_OK;
}

/* Return the part at off, of at most len bytes, that is all in one range or all outside them. */
static struct extent part_at(const struct overlay *o, uint64_t off, uint64_t len, bool *in_range)
{
	const struct extent *x = find(o, off);

	*in_range = x && x->off <= off;
	if (!*in_range)
		return (struct extent){off, x ? MIN(len, x->off - off) : len, 0};
	return (struct extent){off, MIN(len, x->off + x->len - off),
			       x->addr == EXTENTS_ZERO ? EXTENTS_ZERO : x->addr + (off - x->off)};
}

/* Map a part of a manifest, of which only the bytes below limit count. */
static enum err map_base(const struct image_base *base, uint64_t limit, struct extent part,
			 struct sink *sink)
{
	const uint64_t len =
		base->manifest.len && part.off < limit ? MIN(part.len, limit - part.off) : 0;
	struct manifest m;

	if (len && manifest_decode(base->manifest, &m))
		return fail(ERR_DAMAGED);
	const enum err e = len ? mapping_range(base->kv, &m, part.off, len, sink) : ERR_OK;

	if (!e && !sink->full && len < part.len)
		sink_zero(sink, part.len - len);
	return e;
}

static enum err map_journal(const struct image *im, struct kv *kv, uint64_t off, uint64_t len,
			    struct sink *sink)
{
	const struct image_base base = {kv, wr_view(&im->journal_base)};
	enum err e = ERR_OK;

	for (const uint64_t end = off + len; off < end && !sink->full && !e;) {
		bool written = false;
		const struct extent part = part_at(&im->journal, off, end - off, &written);

		if (!written)
			e = map_base(&base, im->journal_base_limit, part, sink);
		else if (part.addr == EXTENTS_ZERO)
			sink_zero(sink, part.len);
		else
			sink_data(sink, part.addr, part.len);
		off += part.len;
	}
	return e;
}

enum err image_map(const struct image *im, const struct image_base *base, uint64_t off,
		   uint64_t len, struct sink *sink)
{
	enum err e = ERR_OK;

	if (im->needs != SQLITE_NONE)
		return map_journal(im, base->kv, off, len, sink);
	for (const uint64_t end = off + len; off < end && !sink->full && !e;) {
		bool replaced = false;
		const struct extent part = part_at(&im->pages, off, end - off, &replaced);

		e = replaced ? map_journal(im, base->kv, part.addr, part.len, sink)
			     : map_base(base, UINT64_MAX, part, sink);
		off += part.len;
	}
	return e;
}

bool image_replaces(const struct image *im, uint64_t off, uint64_t end)
{
	const struct extent *x = find(&im->pages, off);

	return x && x->off < end;
}

bool image_next_page(const struct image *im, uint64_t off, struct extent *ret)
{
	const struct extent *x = find(&im->pages, off);

	if (x)
		*ret = *x;
	return x != NULL;
}

bool image_uses_segment(const struct image *im, uint64_t segment)
{
	return segment >= im->first_segment && segment <= im->last_segment;
}

bool image_is_scattered(const struct image *im)
{
	return im->first_segment < im->last_segment;
}
