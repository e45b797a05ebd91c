// SPDX-License-Identifier: MIT
/*
 * tail.c - decide where a journal ends after a power cut
 *
 * The tail is the part of the journal that may not have been flushed.  A frame there can reach the
 * disk without the bytes that it describes.  Replaying it would make a flushed file unreadable, so
 * the journal ends before it.  Nothing that was acknowledged or sent is lost that way, because both
 * follow a flush.  Before the tail, missing bytes are damage, and nothing is cut.
 *
 * A start, fsck, a repair, a rebuild and an export all use these rules, and so show the same files.
 *
 * T1  The tail starts at the position of the store's own index, which is committed after a flush.
 *     This also holds when the journal is replayed into another index.
 * T2  Plain files record their own flushes (store/plaindir.c), so their check needs no index.
 * T3  Without an index, a write is in the tail if it was made just before the journal's last
 *     change.  The data log is trimmed, so its absence there means a loss only if a draft still
 *     needs it.  That is known after the replay, which must then be repeated.
 * T4  A damaged write in the tail may also be a lost one, in whose place the disk has its old bytes
 *     or none.  The journal is not cut there, but open writers are told as after a cut.  The next
 *     commit of the index ends that tail, so later starts do not tell them again.
 */
#include "folder/open/tail.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "replica/content/content.h"
#include "store/journal.h"
#include <stdlib.h>

#define SECTOR 512
#define RECENT_MS 60000 /* T3; the index has each write flushed after INDEX_DRAIN_MS */

struct host_tail tail_of_index(struct index *index)
{
	struct host_tail tail = {.is_known = true, .has_rebooted = index_rebooted(index)};

	if (!index_is_complete(index))
		return (struct host_tail){.is_known = false};
	index_position(index, &tail.start, &(uint64_t){0});
	return tail;
}

struct host_tail tail_unknown(uint64_t snapshot)
{
	return (struct host_tail){.is_known = false, .start = snapshot + 1};
}

/* Return true if the bytes, which start at addr, have only zeros within some sector. */
static bool has_empty_sector(struct bytes data, uint64_t addr)
{
	static const uint8_t zeros[SECTOR];

	for (size_t at = 0, len; at < data.len; at += len) {
		len = MIN(data.len - at, SECTOR - (size_t)((addr + at) % SECTOR));
		if (memcmp(data.at + at, zeros, len) == 0)
			return true;
	}
	return false;
}

/*
 * Verify a write.  Returns ERR_NODATA if it may never have reached the disk, and ERR_IO if its
 * bytes are corrupt or unreadable.  A lost write leaves zeros, but a power cut may leave anything.
 */
static enum err verify(struct files *files, const struct written *w, bool has_rebooted)
{
	auto_free uint8_t *bytes = w->len <= DATA_SEGMENT_BYTES ? malloc((size_t)w->len + 1) : NULL;
	const struct bytes data = {bytes, (size_t)w->len};

	if (!bytes)
		return fail(ERR_NOMEM);
	const enum err e = files_data_read(files, w->addr, bytes, data.len);

	if (e)
		return e == ERR_DAMAGED ? ERR_NODATA : e;
	if (hash_xxh(data, 0) == w->sum)
		return ERR_OK;
	return has_rebooted || has_empty_sector(data, w->addr) ? ERR_NODATA : ERR_IO;
}

/* ---- during the replay ---- */

/* Return ERR_NODATA if a write was lost. */
static enum err check_write(void *tail_check, const struct written *w)
{
	const struct tail_check *check = tail_check;

	if (files_data_is_trimmed(check->files, w->addr)) /* The index is an older copy. */
		return ERR_OK;
	const enum err e = verify(check->files, w, check->tail.has_rebooted);

	return e == ERR_IO ? ERR_OK : e; /* Damage costs only its own bytes. */
}

enum err tail_check_begin(struct tail_check *check, const struct host *h, struct host_tail tail,
			  uint64_t from)
{
	*check = (struct tail_check){.files = h->files,
				     .tail = tail,
				     .plain = {.files = h->files,
					       .has_rebooted = tail.has_rebooted,
					       .is_read_only = h->looking}};
	return plain_journal_begin(&check->plain, tail.is_known ? MAX(from, tail.start) : from);
}

enum err tail_check_frame(const struct tail_check *check, uint64_t at, struct bytes payload)
{
	struct tail_check writes = *check;

	if (at < check->tail.start) /* T1 */
		return ERR_OK;
	const enum err e =
		check->tail.is_known ? content_written(payload, check_write, &writes) : ERR_OK;

	return e ? e : plain_journal_replay(&check->plain, at, payload); /* T2 */
}

void tail_check_end(struct tail_check *check)
{
	plain_journal_end(&check->plain);
}

/* ---- after the replay ---- */

static bool is_needed(struct host *h, const struct written *w)
{
	return node_segment_in_use(h->node, w->addr / DATA_SEGMENT_BYTES);
}

struct search {
	struct host *h;
	int64_t changed_ms; /* the journal's last change */
	uint64_t start; /* of the tail, at the earliest */
	uint64_t at; /* the offset of the last payload that was searched */
};

/* T3 */
static enum err search_write(void *search, const struct written *w)
{
	const struct search *s = search;

	if (llabs(s->changed_ms - w->mtime_ns / 1000000) > RECENT_MS)
		return ERR_OK;
	if (!is_needed(s->h, w))
		return ERR_OK;
	return check_write(&(struct tail_check){.files = s->h->files}, w);
}

static enum err search_frame(void *search, uint64_t at, struct bytes payload, uint64_t next)
{
	struct search *s = search;

	(void)next;
	s->at = at;
	return at >= s->start ? content_written(payload, search_write, s) : ERR_OK;
}

uint64_t tail_find_lost_write(struct host *h, struct host_tail tail, int64_t changed_ms)
{
	struct journal *journal = files_journal(h->files);
	struct search s = {.h = h, .changed_ms = changed_ms, .start = tail.start};

	if (tail.is_known) /* The replay has checked it. */
		return 0;
	const uint64_t from = node_unsealed_since(h->node) - JOURNAL_HEAD;

	/* tail_condemn_damaged_writes() meets any other error again. */
	return journal_scan(journal, from, UINT64_MAX, search_frame, &s) == ERR_NODATA ? s.at : 0;
}

struct review {
	struct host *h;
	bool is_in_tail; /* the frame that is being reviewed */
};

static enum err review_write(void *review, const struct written *w)
{
	const struct review *r = review;

	if (!is_needed(r->h, w))
		return ERR_OK;
	const enum err e = verify(r->h->files, w, false);

	if (e != ERR_NODATA && e != ERR_IO)
		return e;
	if (r->is_in_tail) /* T4 */
		r->h->has_cut = true;
	return files_data_condemn(r->h->files, w->addr, w->len);
}

static enum err review_frame(void *host, uint64_t at, struct bytes payload, uint64_t next)
{
	struct host *h = host;

	(void)next;
	return content_written(payload, review_write, &(struct review){h, at >= h->c.tail.start});
}

enum err tail_condemn_damaged_writes(struct host *h)
{
	const uint64_t from = node_unsealed_since(h->node) - JOURNAL_HEAD;

	return journal_scan(files_journal(h->files), from, UINT64_MAX, review_frame, h);
}
