// SPDX-License-Identifier: MIT
/*
 * content_ingest.c - ingestion that avoids writing: imports, and the chunks of other devices
 *
 * An import (store/sealer.h) has a number like a draft, and reports with EV_SEALED.  Its manifest
 * becomes the base of the file's draft.  Nothing refers to its blocks until then, so collection and
 * eviction wait for it.
 *
 * Many programs save by writing all bytes again.  The sources of such a draft are its base, the
 * files that were opened last before its commit, and the recent file that is closest to it in size.
 * Opens count instead of reads, which the kernel may answer from its cache.  The only source of an
 * import is the file that was opened last before it, which for an upload is the one that it
 * replaces.
 */
#include "replica/content/content_impl.h"

#define LATEST_FILES 8
#define RANGE_BYTES (8U << 20) /* that one list serves; a chunk may also have moved so far */
#define LOOKS_MAX 640 /* at the chunks of one source; enough for a range of fragments */

/* Return true if a manifest can become the base of a file's draft without replacing anything. */
static bool may_import(struct content *c, const struct file *f)
{
	if (f->sidecar) /* its bytes must pass through EV_WRITE */
		return false;
	if (f->version.inc || f->sealing) /* it has earlier contents */
		return false;
	if (!f->active) /* no draft could take the manifest */
		return false;
	if (f->active->size) /* a program has written to it */
		return false;
	if (f->old_place) /* its draft would be committed as a conflict copy */
		return false;
	return content_is_gone(c, f->inode); /* a file with a name may be committed at any time */
}

uint64_t content_ingest_import(struct content *c, uint64_t file, uint64_t now)
{
	struct file *f = content_file(c, file);

	if (!f || !may_import(c, f))
		return 0;
	if (f->import.no) /* each file gets one attempt */
		return 0;
	assert(!f->import.until_usec);
	f->import = (struct import){content_work_number(c, f->inode), now, now + IMPORT_USEC,
				    .is_early = false};
	f->opened = c->opened;
	content_note_due(c, f->import.until_usec);
	return f->import.no;
}

enum err content_ingest_imported(struct content *c, struct step *s, struct event *ev)
{
	const struct bytes manifest = ev->sealed.manifest;
	struct file *f = content_file_of_import(c, ev->sealed.work);

	if (!f)
		return ERR_NOENT;
	const bool was_running = f->import.until_usec != 0;
	const enum err e = content_journal_pieces(c, s, ev);

	f->import.until_usec = 0;
	if (e)
		return e;
	if (!was_running) /* its earlier blocks may have been collected */
		return ERR_STALE;
	if (!may_import(c, f)) /* the file has changed meanwhile */
		return ERR_STALE;
	assert(!f->active->cut);
	if (ev->sealed.goes_on)
		f->import.until_usec = s->now + IMPORT_USEC;
	return manifest.len ? content_set_base(c, s, f, manifest, manifest_size(manifest)) : ERR_OK;
}

/* List the chunks of a range, looking at no more than so many.  Return how many looks are left. */
static uint32_t list_range(struct kv *kv, const struct manifest *m, struct span range,
			   uint32_t looks, struct map *by_id)
{
	for (uint64_t off = range.off; looks && off < MIN(range.off + range.len, m->size);
	     looks--) {
		struct entry chunk;
		const struct bytes value = {(const uint8_t *)&chunk, sizeof(chunk)};
		const enum err e = mapping_find(kv, m, off, &chunk, &off, &(struct missing){0});

		if (e && e != ERR_AGAIN) /* a missing manifest node is only skipped */
			return 0;
		if (!e && map_put(by_id, BYTES_OF(chunk.id.b), value))
			return 0;
		off += chunk.len;
	}
	return looks;
}

static void list_source(struct kv *kv, struct bytes manifest, uint64_t end, struct reuse_search *s)
{
	const uint64_t before = MIN(s->off, RANGE_BYTES);
	struct manifest m;

	assert(s->by_id);
	if (!manifest.len || manifest_decode(manifest, &m))
		return;
	if (m.is_inline) /* it has no chunks */
		return;
	const uint32_t looks =
		list_range(kv, &m, (struct span){s->off, end - s->off}, LOOKS_MAX, s->by_id);

	(void)list_range(kv, &m, (struct span){s->off - before, before}, looks, s->by_id);
}

static void sample_source(struct kv *kv, struct bytes manifest, uint64_t off,
			  struct reuse_search *s)
{
	struct manifest m;

	if (!manifest_decode(manifest, &m) && !m.is_inline)
		(void)list_range(kv, &m, (struct span){off, 1}, 1, s->by_id);
}

static void list_sources_of_draft(struct content *c, const struct file *f, struct reuse_search *s)
{
	const uint64_t own = content_size(f), end = s->off + 2 * MIN(own, RANGE_BYTES);
	uint64_t least = own / 2, latest = 0;
	struct bytes closest = {NULL, 0};

	for (uint64_t k = f->opened; k > c->opened - MIN(c->opened, CONTENT_RECENT); k--) {
		const struct bytes source = wr_view(&c->recent[(k - 1) % CONTENT_RECENT]);
		const uint64_t size = c->recent_sizes[(k - 1) % CONTENT_RECENT];
		const uint64_t distance = MAX(size, own) - MIN(size, own);

		if (size >= own / 2 && latest++ < LATEST_FILES) {
			list_source(c->k.kv, source, end, s);
		} else if (!f->sealing && !s->off && size >= own) {
			sample_source(c->k.kv, source, own / 2, s); /* The final size is unknown. */
		} else if (distance < least) {
			least = distance;
			closest = source;
		}
	}
	list_source(c->k.kv, closest, end, s);
	list_source(c->k.kv, wr_view(&f->manifest), end, s);
}

static void list_source_of_import(struct content *c, const struct file *f, struct reuse_search *s)
{
	if (!f->opened || c->opened - f->opened >= CONTENT_RECENT) /* It is not in the ring. */
		return;
	list_source(c->k.kv, wr_view(&c->recent[(f->opened - 1) % CONTENT_RECENT]),
		    s->off + 2 * (uint64_t)RANGE_BYTES, s);
}

/* List the sources' chunks around s->off.  Errors only make the list shorter. */
static void list_sources(struct content *c, uint64_t work, struct reuse_search *s)
{
	const struct file *committed = content_file_of_work(c, work);
	const struct file *f = committed ? committed : content_file_of_import(c, work);

	if (!f)
		return;
	map_free(s->by_id);
	s->by_id = map_new();
	s->end = s->off + RANGE_BYTES;
	if (!s->by_id)
		return;
	assert(f->opened <= c->opened);
	if (committed || f->import.is_early)
		list_sources_of_draft(c, f, s);
	else
		list_source_of_import(c, f, s);
}

bool content_ingest_candidate(struct content *c, uint64_t work, struct reuse_search *search,
			      struct piece *ret)
{
	const struct entry wanted = ret->entry;
	struct bytes found;
	uint32_t stored;
	uint8_t kind;

	if (search->off >= search->end)
		list_sources(c, work, search);
	if (!search->by_id || !map_get(search->by_id, BYTES_OF(wanted.id.b), &found))
		return false;
	assert(found.len == sizeof(ret->entry));
	memcpy(&ret->entry, found.at, sizeof(ret->entry));
	if (ret->entry.len != wanted.len)
		return false;
	if (ret->entry.epoch != wanted.epoch) /* a removed member may know an older key */
		return false;
	if (mapping_piece(c->k.kv, &ret->entry.name, &ret->addr, &kind, &stored)) /* not here */
		return false;
	/* The entry may come from another device, so compare it with the stored block. */
	return kind == SEAL_CHUNK && stored == ret->entry.stored;
}

struct bytes content_ingest_base(struct content *c, uint64_t work)
{
	const struct file *f = content_file_of_work(c, work);

	if (!f || !f->sealing || f->sealing->no != work)
		return (struct bytes){NULL, 0};
	return wr_view(&f->manifest);
}
