/* SPDX-License-Identifier: MIT */
/*
 * work.h - versions being written: what stands over the base, and its rows
 *
 * A work holds the writes since a file's last cut version.  It is active while programs write
 * it, then cut (its dot, clock and vector are given), sealed, and gone.  A file has at most one
 * that is being sealed and, over it, one that is active.
 *
 * Rows: TABLE_WORK number 's' -> inode, since, base manifest, seen (what never changes)
 *       TABLE_WORK number 'd' -> size, mtime, base limit, journal, closed,
 *                                cut: dot, clock, vector, bases
 *       TABLE_WORK number 'p' -> parent, length, name: where its conflict copy goes, if any
 *       TABLE_WORK number 'j' -> of a sidecar: its state (sidecars.h)
 */
#ifndef WORK_H
#define WORK_H

#include "replica/content/extents.h"
#include "replica/content/sidecars.h"
#include "replica/oplog/outbox.h"

#define WORK_BASES_MAX 64

struct work_early { /* early.h; it is in no row */
	uint64_t no; /* of the last early ingestion; any change except an append sets it to 0 */
	bool has_blocks, has_failed;
	bool may_leave; /* keepers may get its chunks before its commit: early_may_leave() */
	bool has_origin; /* the base is the draft's own bytes, and has replaced the next two */
	struct wr origin; /* the manifest that the draft began over */
	uint64_t origin_limit; /* how many of its bytes still show */
};

struct work {
	uint64_t no;
	struct inode_id inode;
	uint64_t since; /* clock t before its first write: records of the inode after wait */
	uint64_t closed; /* clock of a close that could not commit it (barrier.h), or 0 */
	uint64_t over; /* the work it lies over, 0: over the base manifest */
	uint64_t journal_at; /* of the payload in which it began */
	uint64_t size;
	uint64_t base_limit; /* bytes of what it lies over that still show */
	int64_t mtime_ns;
	struct dot base_version; /* {0, 0}: none */
	struct wr base; /* encoded manifest it lies over; empty: none */
	const struct vector *seen; /* the bundles that were applied when it began, or NULL */
	bool cut;
	bool held; /* its file is, or was, a database with a hot journal (content_database.c) */
	struct reserved at; /* if cut; zeros if it is only staged */
	struct dot bases[WORK_BASES_MAX];
	uint32_t bases_count;
	bool beside; /* sealed, it becomes a file of its own: its file's last name is gone */
	struct inode_id beside_dir;
	uint8_t beside_len, beside_name[NAME_BYTES_MAX];
	/* not in rows */
	struct work_early early;
	bool is_barrier;
	bool is_flushed, is_due; /* flushed.h */
	bool delayed; /* it was closed, and appends.h commits it later */
	bool is_first; /* with delayed: first_versions.h does that instead */
	uint64_t grace_end; /* if it is still uncommitted then, it is a barrier no longer; or 0 */
	struct extents_sum sum; /* of its extents */
	uint64_t write_end; /* where the last write ended */
	uint64_t seeks; /* writes over the base that did not continue the previous one */
	int64_t changed_ms; /* wall time of its last change, since the start; or 0 */
	uint64_t first_usec, last_usec; /* of its writes, monotonic */
	uint64_t retry_usec; /* sealing is to be tried again; 0: under way or not begun */
	enum err reported; /* why it could not be sealed */
	bool expendable; /* its file is removed: it is dropped if the disk has no space for it */
	uint32_t lacks; /* pieces of the base that are being fetched */
	uint64_t begun_usec; /* sealing began */
	struct reserved next_at; /* for the closed draft over it, before a removal; has no vector */
};

/* Return true if the ingestion of a committed draft has failed, or waits for parts of its base. */
static inline bool work_is_stalled(const struct work *w)
{
	return w->retry_usec || w->lacks;
}

/* Return how many bytes of the contents that a draft began over still show, if not overwritten. */
static inline uint64_t work_inherited(const struct work *w)
{
	return w->early.has_origin ? w->early.origin_limit : w->base_limit;
}

struct work *work_new(uint64_t no, struct inode_id inode, uint64_t since); /* NULL: no memory */
void work_free(struct work *w); /* accepts NULL */
enum err work_store_static(struct kv *kv, const struct work *w) MUST_USE;
enum err work_store(struct kv *kv, const struct work *w) MUST_USE; /* the changing part */
/* Bytes are written; the size is set.  Its rows follow. */
enum err work_put(struct kv *kv, struct extents *x, struct work *w, struct extent e) MUST_USE;
enum err work_truncate(struct kv *kv, struct extents *x, struct work *w, uint64_t size) MUST_USE;
/* w shows from now on what the work over it showed, whose rows are dropped. */
enum err work_absorb(struct kv *kv, struct extents *x, struct work *w,
		     const struct work *over) MUST_USE;
/* Where it will stand beside: marked, and its row. */
enum err work_put_beside(struct kv *kv, struct work *w, const struct place *at) MUST_USE;
/* Write only that row.  The mark takes effect if the draft is loaded again. */
enum err work_store_beside(struct kv *kv, const struct work *w, const struct place *at) MUST_USE;
/* Write and read the row of a sidecar's draft.  Reading returns ERR_NOENT if there is none. */
enum err work_put_sidecar(struct kv *kv, const struct work *w,
			  const struct sidecar_state *is) MUST_USE;
enum err work_get_sidecar(struct kv *kv, const struct work *w, struct sidecar_state *ret) MUST_USE;
enum err work_drop(struct kv *kv, struct extents *x,
		   const struct work *w) MUST_USE; /* rows, extents */
/* Calls show with each work of the rows, in order of number; it takes them. */
enum err work_load(struct kv *kv, enum err (*show)(void *arg, struct work *take),
		   void *arg) MUST_USE;

/* Bodies of journal entries. */
void work_write_new(struct wr *w, const struct work *k);
enum err work_read_new(struct bytes body, struct work **ret) MUST_USE;
void work_write_cut(struct wr *w, const struct work *k);
enum err work_read_cut(struct rd *r, struct work *k) MUST_USE;

#endif
