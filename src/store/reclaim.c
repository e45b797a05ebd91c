// SPDX-License-Identifier: MIT
/*
 * reclaim.c - give the disk space of dropped blocks back to the file system, in the background
 *
 * One thread works in passes, and sleeps while there is nothing to do.  A pass has three parts:
 *
 * 1. Commit the index, and replace the dropped blocks by voids and holes (packs_free()).  This is
 *    cheap, and returns most of the space of large blocks.
 * 2. Count the live bytes of each pack from the index, if that is due.  The count finds dead space
 *    that nobody reported: after a crash, from older versions, and blocks that arrived twice.
 * 3. Rewrite packs (store/rewrite), the sparsest first.  This returns the rest: small blocks, the
 *    edges of holes, and everything on a file system that cannot punch holes.
 *
 * For a purge, a fourth part overwrites the dead bytes of the packs that were not rewritten.
 *
 * A rewrite of a pack that is 1/n dead copies n - 1 bytes for each byte that it returns.  enum
 * effort says which n is accepted when.  A pass waits until no block has been dropped for a moment,
 * so that it does not copy blocks that are about to be dropped too.
 *
 * I1  A block becomes a void only when the committed index has no row for it, or is marked as
 *     outdated.
 */
#include "store/reclaim.h"
#include "os/clock.h"
#include "os/thread.h"
#include <stdlib.h>

#define MS UINT64_C(1000)
#define QUIET_USEC (500 * MS) /* without a dropped block, before a pass */
#define WAIT_MAX_USEC (30000 * MS) /* the longest wait for that */
#define URGENT_QUIET_USEC (10 * MS) /* the same two while a limit is exceeded */
#define URGENT_WAIT_MAX_USEC (100 * MS)
#define RETRY_MIN_USEC (10 * MS) /* doubled after each pass that could not finish */
#define RETRY_SOON_USEC (1000 * MS) /* callers wait for retries up to this delay */
#define RETRY_MAX_USEC (60000 * MS)

#define DROPPED_MANY ((size_t)131072) /* blocks; holes are then punched without waiting */
#define DROPPED_MAX (4 * DROPPED_MANY) /* further ones are left to a rewrite */
#define DROPPED_SMALL_MAX (DROPPED_MANY / 2)
#define RECOUNT_BYTES_MIN (UINT64_C(64) << 20) /* written since the last count */
#define MANY_PACKS 64 /* with more, the first count waits until the folder has been mounted */
#define FIRST_COUNT_USEC (60000 * MS)
#define LOW_DISK_BYTES (UINT64_C(4) << 20) /* even if keep_free is less */
#define HOLE_BLOCK_MIN 8192 /* a block of this length always covers a disk block */
#define HOLE_BATCH_RUNS 8 /* with one flush; or more within the following distance */
#define HOLE_BATCH_SPAN (UINT64_C(16) << 20)
#define GAIN_MIN (UINT64_C(16) << 10) /* for ending the pack that is being written */
#define PACK_MIN (UINT64_C(8) << 20)
#define PACK_MIN_CACHE (UINT64_C(256) << 10)
#define BATCH_MIN (UINT64_C(128) << 10)
#define BATCH_SMALL_CACHE (UINT64_C(4) << 20)
#define BATCH_MAX (UINT64_C(64) << 20)

/* A pack is rewritten if at least one part in so many is dead. */
enum effort {
	EFFORT_ALWAYS = 2,
	EFFORT_WASTEFUL = 6, /* the packs take more than 1.2 times their live bytes */
	EFFORT_OVER_LIMIT = 20,
	EFFORT_REQUESTED = 64,
};

struct reclaim {
	struct reclaim_config c;
	struct packs *packs;
	struct usage *usage;
	pthread_t thread;
	atomic_bool stopping;
	_Atomic int64_t returned;
	_Atomic uint64_t cache_size, keep_free;
	atomic_bool low_disk; /* when the thread looked last */

	pthread_mutex_t rewriting; /* held during a rewrite; taken before the folder lock */
	atomic_bool no_rewrites;

	struct hash counted_to; /* the last row that a count has seen; under the folder lock */

	/* the thread's own */
	bool counted;
	uint64_t started_usec;
	uint64_t written_at_count, copied;
	enum err reported;

	pthread_mutex_t mutex; /* for all below; taken after the folder lock */
	pthread_cond_t wake, finished;
	struct wr dropped; /* struct pack_piece */
	uint64_t first_drop_usec, last_drop_usec; /* 0: none since the last full pass began */
	bool look, hurry; /* a pass is wanted: when convenient, or now */
	bool working; /* this pass has found work */
	uint64_t retry_usec, retry_delay; /* 0: the last pass has finished its work */
	enum err error; /* of the last pass */
	uint64_t requests, answered; /* calls of reclaim_now() */
	uint64_t erasure, erased; /* the last request for an erasure, and the last that succeeded */
};

struct reclaim_usage reclaim_usage(struct reclaim *r)
{
	const struct usage_totals t = usage_totals(r->usage);

	return (struct reclaim_usage){.allocated = t.allocated,
				      .live = t.live,
				      .dead = t.allocated - MIN(t.allocated, t.live),
				      .returned = r->returned};
}

static void announce(struct reclaim *r)
{
	r->returned = (int64_t)usage_totals(r->usage).released - (int64_t)r->copied;
	r->c.changed(r->c.folder.arg);
}

/* Return the free space of the disk, and update low_disk. */
static uint64_t look_at_disk(struct reclaim *r)
{
	struct files_space s;
	const bool known = !files_space(r->c.folder.files, &s) && s.blocks;
	const uint64_t avail = known ? s.avail * s.block : UINT64_MAX;

	r->low_disk = avail < MAX(r->keep_free, LOW_DISK_BYTES);
	return avail;
}

static bool is_over_limit(struct reclaim *r)
{
	const struct reclaim_usage u = reclaim_usage(r);
	const uint64_t size = r->cache_size;

	return r->low_disk || (size && u.allocated > size && u.dead >= size / 32);
}

/* ---- holes ---- */

/*
 * Return how many of these sorted blocks are freed with one flush.  Each run of adjacent blocks
 * costs a hard disk a seek, unless the runs are close together, and a save waits for all of them.
 */
static size_t hole_batch(const struct pack_piece *blocks, size_t count)
{
	size_t runs = 1;

	for (size_t k = 1; k < count; k++) {
		if (blocks[k].addr == blocks[k - 1].addr + blocks[k - 1].len + PACK_HEAD)
			continue;
		if (++runs <= HOLE_BATCH_RUNS)
			continue;
		if (blocks[k].addr - blocks[0].addr >= HOLE_BATCH_SPAN)
			return k;
	}
	return count;
}

static enum err free_blocks(struct reclaim *r, struct pack_piece *blocks, size_t count,
			    uint64_t walked)
{
	qsort(blocks, count, sizeof(*blocks), packs_compare);
	for (size_t done = 0, batch; done < count; done += batch) {
		batch = hole_batch(blocks + done, count - done);
		files_await_sync(r->c.folder.files);
		const enum err e = packs_free(r->packs, blocks + done, batch, walked);

		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err punch_holes(struct reclaim *r)
{
	uint64_t journal, pack;

	(void)pthread_mutex_lock(&r->mutex);
	struct wr list = r->dropped;

	r->dropped = (struct wr){0};
	r->working |= list.len > 0;
	usage_forget_expected(r->usage);
	(void)pthread_mutex_unlock(&r->mutex);
	if (!list.len)
		return ERR_OK;
	enum err e = index_flush(r->c.folder.index); /* I1 */
	struct wr scratch = {0}; /* packs_free() changes it */

	if (e == ERR_NOSPC) /* STORED(0.1.0): such a store has no reserve */
		e = index_mark_outdated(r->c.folder.index);
	wr_bytes(&scratch, wr_view(&list));
	index_position(r->c.folder.index, &journal, &pack);
	if (!e && !scratch.bad)
		e = free_blocks(r, (void *)scratch.at, list.len / sizeof(struct pack_piece), pack);
	(void)pthread_mutex_lock(&r->mutex);
	if (e == ERR_NOSPC)
		wr_bytes(&r->dropped, wr_view(&list));
	(void)pthread_mutex_unlock(&r->mutex);
	wr_fini(&scratch);
	wr_fini(&list);
	announce(r);
	return e;
}

/* ---- counting ---- */

static enum err count_block(void *arg, const struct pack_piece *block, uint8_t kind)
{
	struct reclaim *r = arg;

	(void)kind;
	r->counted_to = block->name;
	usage_count_block(r->usage, block->addr, block->len);
	return r->stopping ? ERR_CLOSED : ERR_OK;
}

/* A count reads all rows, so it is repeated only when as many bytes were written as there are. */
static bool is_count_due(struct reclaim *r)
{
	const struct usage_totals t = usage_totals(r->usage);

	if (!r->counted)
		return t.packs - t.remote_packs <= MANY_PACKS || is_over_limit(r) ||
		       clock_usec() > r->started_usec + FIRST_COUNT_USEC;
	return t.written - r->written_at_count >
	       MAX(t.allocated + t.remote_size, RECOUNT_BYTES_MIN);
}

/* Count the live bytes.  Blocks that the index may not know yet count as live, so *ret_is_exact
 * says whether only the last pack can have any. */
static enum err count_live(struct reclaim *r, bool *ret_is_exact)
{
	const struct rewrite_folder *f = &r->c.folder;
	const uint64_t last_start = (uint64_t)packs_last(r->packs) << 32;
	enum err e = f->lock(f->arg);

	if (e)
		return e;
	r->counted_to = (struct hash){{0}};
	marks_wrote(f->marks, last_start); /* a take-over adds packs without writing a block */
	const uint64_t limit = marks_low(f->marks);

	*ret_is_exact = limit >= last_start;
	usage_count_begin(r->usage, limit);
	f->unlock(f->arg);
	e = rewrite_scan_index(f, count_block, r);
	if (e)
		return e;
	usage_count_end(r->usage);
	r->counted = true;
	r->written_at_count = usage_totals(r->usage).written;
	return ERR_OK;
}

/* ---- rewriting ---- */

static enum effort effort_now(struct reclaim *r, bool requested)
{
	const struct reclaim_usage u = reclaim_usage(r);

	if (requested)
		return EFFORT_REQUESTED;
	if (is_over_limit(r))
		return EFFORT_OVER_LIMIT;
	return u.dead > u.live / 5 ? EFFORT_WASTEFUL : EFFORT_ALWAYS;
}

/* Find the sparsest pack with a number below end that is worth a rewrite.  ret->no is 0 if none is.
 */
static void choose(struct reclaim *r, bool requested, uint64_t end, struct usage_pack *ret)
{
	const uint32_t last = packs_last(r->packs);
	const enum effort effort = effort_now(r, requested);
	/* Btrfs keeps a whole extent until all of it is punched, and st_blocks does not show that.
	 */
	const bool distrust_holes = requested || r->low_disk;
	double best = -1;

	ret->no = 0;
	for (struct usage_pack p = {0}; usage_next(r->usage, p.no, &p) && p.no < end;) {
		const uint64_t dead = p.allocated - MIN(p.allocated, p.live + p.expected);
		const uint64_t gain =
			distrust_holes && p.live <= p.size / 2 ? p.size - p.live : dead;
		const double share = p.live ? (double)dead / (double)MAX(p.allocated, p.live) : 1;

		if (p.skipped || (p.no == last && gain < (requested ? 1 : GAIN_MIN)))
			continue;
		if (gain * effort >= p.allocated && (gain || !p.live) && share > best) {
			best = share;
			*ret = p;
		}
	}
}

static enum err end_last_pack(struct reclaim *r)
{
	enum err e;

	while ((e = packs_roll(r->packs)) == ERR_NOSPC && files_reserve_release(r->c.folder.files))
		;
	return e;
}

/*
 * Choose the next pack to rewrite.  The index must know all blocks in it, so the pack that is being
 * written is ended first.  ERR_NOENT: none is worth it.  ERR_AGAIN: the index is not ready for any.
 */
static enum err next_pack(struct reclaim *r, bool requested, struct usage_pack *ret)
{
	struct marks *marks = r->c.folder.marks;
	const uint32_t last = packs_last(r->packs);
	enum err e = ERR_OK;

	choose(r, requested, UINT64_MAX, ret);
	if (!ret->no)
		return ERR_NOENT;
	marks_wrote(marks, (uint64_t)last << 32);
	if (ret->no == last && marks_low(marks) >> 32 == last)
		e = end_last_pack(r);
	marks_wrote(marks, (uint64_t)packs_last(r->packs) << 32);
	choose(r, requested, marks_low(marks) >> 32, ret);
	if (ret->no)
		return ERR_OK;
	return e ? e : ERR_AGAIN;
}

static uint64_t batch_bytes(struct reclaim *r)
{
	const uint64_t size = r->cache_size, avail = look_at_disk(r);
	const uint64_t most = size ? MAX(size / 32, MIN(size / 8, BATCH_SMALL_CACHE)) : BATCH_MAX;

	if (r->error == ERR_NOSPC) /* a quota does not show in the free space */
		return BATCH_MIN;
	return MAX(MIN(MIN(most, BATCH_MAX), avail / 4), BATCH_MIN);
}

/* Punch holes between two steps of a long rewrite, if somebody may be waiting for the space. */
static void serve_urgent_drops(struct reclaim *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	const bool many = r->dropped.len >= DROPPED_MANY * sizeof(struct pack_piece);
	const bool urgent = r->hurry || many || is_over_limit(r);

	(void)pthread_mutex_unlock(&r->mutex);
	if (urgent)
		(void)punch_holes(r); /* the next pass meets the error again */
}

static enum err rewrite_pack(struct reclaim *r, const struct usage_pack *p)
{
	struct rewrite *w = NULL;
	enum err e = rewrite_begin(&r->c.folder, p->no, &r->stopping, &w);

	if (e)
		return e;
	/* Where holes do little, small packs die whole more often, and are cheaper to rewrite. Each
	 * new pack costs a sync, so only a cache gets tiny ones. */
	if (p->allocated > p->size / 2 && (p->live || !packs_can_punch(r->packs)))
		packs_keep_small(r->packs, r->cache_size ? PACK_MIN_CACHE : PACK_MIN);
	e = r->low_disk ? rewrite_step(w, 0, &r->copied) : ERR_AGAIN;
	while (e == ERR_AGAIN || (e == ERR_NOSPC && files_reserve_release(r->c.folder.files))) {
		e = rewrite_step(w, batch_bytes(r), &r->copied);
		announce(r);
		serve_urgent_drops(r);
	}
	rewrite_end(w);
	return e;
}

static enum err rewrite_packs(struct reclaim *r, bool requested)
{
	/* Packs that are begun meanwhile must not keep a request waiting for ever. */
	const uint32_t last = packs_last(r->packs);

	for (;;) {
		struct usage_pack p;

		(void)look_at_disk(r);
		enum err e = r->no_rewrites ? ERR_NOENT : next_pack(r, requested, &p);

		if (e || p.no > last)
			return e == ERR_NOENT ? ERR_OK : e ? e : ERR_AGAIN;
		(void)pthread_mutex_lock(&r->mutex);
		r->working = true;
		(void)pthread_mutex_unlock(&r->mutex);
		e = rewrite_pack(r, &p);
		if (e != ERR_DAMAGED && e != ERR_IO && e != ERR_NOENT && e != ERR_OK)
			return e;
		if (!e)
			continue;
		report(REPORT_WARN,
		       "%s: cannot free the unused space in pack file %08x: %s. Run: peerfs scrub",
		       r->c.store, p.no, err_text(e));
		usage_skip(r->usage, p.no);
		if (files_broken(r->c.folder.files) || index_error(r->c.folder.index))
			return e;
	}
}

/* ---- erasing ---- */

static enum err wipe_pack(struct reclaim *r, uint32_t no)
{
	struct marks *marks = r->c.folder.marks;
	struct rewrite *w = NULL;
	enum err e = no == packs_last(r->packs) ? end_last_pack(r) : ERR_OK;

	if (e)
		return e;
	marks_wrote(marks, (uint64_t)packs_last(r->packs) << 32);
	if (marks_low(marks) >> 32 <= no)
		return ERR_AGAIN;
	e = rewrite_begin(&r->c.folder, no, &r->stopping, &w);
	if (!e)
		e = rewrite_wipe(w);
	rewrite_end(w);
	return e == ERR_NOENT ? ERR_AGAIN : e; /* it has just moved to a bucket */
}

static enum err wipe_packs(struct reclaim *r)
{
	const uint32_t last = packs_last(r->packs);
	enum err e = ERR_OK;

	/* Blocks in the last pack may have been counted as live because they had no rows yet. */
	for (struct usage_pack p = {0}; !e && usage_next(r->usage, p.no, &p) && p.no <= last;)
		if (p.live < p.size || (p.no == last && p.size))
			e = wipe_pack(r, p.no);
	return e;
}

/* ---- the thread ---- */

static enum err run_pass(struct reclaim *r, bool holes_only, bool requested, bool erases)
{
	const enum err punching = punch_holes(r);

	/* A void may need space, on a copy-on-write file system, when an unlink does not. */
	if (holes_only || (punching && punching != ERR_NOSPC))
		return punching;
	bool is_exact = false;
	enum err e = requested || is_count_due(r) ? count_live(r, &is_exact) : ERR_OK;

	if (e)
		return e;
	if (erases && !is_exact)
		return ERR_AGAIN;
	files_reserve_begin(r->c.folder.files);
	(void)pthread_mutex_lock(&r->rewriting);
	e = rewrite_packs(r, requested);
	if (erases && (!e || e == ERR_AGAIN))
		e = wipe_packs(r);
	(void)pthread_mutex_unlock(&r->rewriting);
	files_reserve_end(r->c.folder.files);
	return e ? e : punching;
}

/* Return when the next full pass is due.  Under the mutex. */
static uint64_t pass_due(struct reclaim *r)
{
	const bool failed = r->error && r->error != ERR_AGAIN;
	const uint64_t retry = r->retry_usec ? r->retry_usec : UINT64_MAX;

	if (failed || r->requests != r->answered)
		return r->retry_usec;
	if (r->hurry)
		return 0;
	if (!r->last_drop_usec)
		return r->look && !r->retry_usec ? 0 : retry;
	if (is_over_limit(r))
		return MIN(r->last_drop_usec + URGENT_QUIET_USEC,
			   r->first_drop_usec + URGENT_WAIT_MAX_USEC);
	return MIN(r->last_drop_usec + QUIET_USEC, r->first_drop_usec + WAIT_MAX_USEC);
}

static bool will_retry_soon(const struct reclaim *r)
{
	return r->error == ERR_AGAIN && r->retry_delay <= RETRY_SOON_USEC;
}

/* Record the result of a pass.  Under the mutex. */
static void end_pass(struct reclaim *r, enum err e, uint64_t requests)
{
	const uint64_t least = e == ERR_AGAIN ? RETRY_MIN_USEC : RETRY_SOON_USEC;

	r->error = e;
	r->working = false;
	r->retry_delay = e ? MIN(MAX(2 * r->retry_delay, least), RETRY_MAX_USEC) : 0;
	r->retry_usec = e ? clock_usec() + r->retry_delay : 0;
	if (will_retry_soon(r))
		return;
	r->answered = requests;
	(void)pthread_cond_broadcast(&r->finished);
}

/* Run a pass.  The mutex is held before and after, but not meanwhile. */
static void work(struct reclaim *r, bool holes_only)
{
	const uint64_t requests = holes_only ? r->answered : r->requests;
	const bool requested = requests != r->answered;
	const bool erases = requested && r->erasure > r->answered;
	const struct usage_totals before = usage_totals(r->usage);

	r->working = r->hurry || r->last_drop_usec || r->retry_usec || requested;
	if (!holes_only) {
		r->look = r->hurry = false;
		r->first_drop_usec = r->last_drop_usec = 0;
	}
	(void)pthread_mutex_unlock(&r->mutex);
	const enum err e = run_pass(r, holes_only, requested, erases);

	if (e && e != ERR_AGAIN && e != ERR_CLOSED && e != r->reported)
		report(REPORT_WARN, "%s: cannot free the disk space of unused contents: %s",
		       r->c.store, err_text(e));
	r->reported = e;
	/* Otherwise btrfs counts the freed space for another 30 s, and the cache evicts more. */
	if (r->low_disk && usage_totals(r->usage).released != before.released)
		files_update_space(r->c.folder.files);
	(void)pthread_mutex_lock(&r->mutex);
	const struct usage_totals after = usage_totals(r->usage);
	const bool changed =
		r->working || before.live != after.live || before.remote_live != after.remote_live;

	if (erases && !e)
		r->erased = requests;
	end_pass(r, e, requests);
	(void)pthread_mutex_unlock(&r->mutex);
	if (changed)
		announce(r);
	(void)pthread_mutex_lock(&r->mutex);
}

static void *run(void *arg)
{
	struct reclaim *r = arg;

	thread_name("reclaim");
	(void)pthread_mutex_lock(&r->mutex);
	while (!r->stopping) {
		const uint64_t due = pass_due(r);
		const struct timespec until = clock_at(due);

		if (due <= clock_usec())
			work(r, false);
		else if (r->dropped.len >= DROPPED_MANY * sizeof(struct pack_piece) &&
			 (!r->error || r->error == ERR_AGAIN))
			work(r, true);
		else if (due == UINT64_MAX)
			(void)pthread_cond_wait(&r->wake, &r->mutex);
		else
			(void)pthread_cond_timedwait(&r->wake, &r->mutex, &until);
	}
	(void)pthread_mutex_unlock(&r->mutex);
	return NULL;
}

void reclaim_add(struct reclaim *r, const struct pack_piece *block)
{
	const bool was_over = is_over_limit(r);

	(void)pthread_mutex_lock(&r->mutex);
	/* Until the hole is there, the block must not make its pack look worth a rewrite. */
	if (block->len >= HOLE_BLOCK_MIN && packs_can_punch(r->packs))
		usage_expect_hole(r->usage, (uint32_t)(block->addr >> 32), PACK_HEAD + block->len);
	usage_drop(r->usage, block->addr, block->len,
		   memcmp(&block->name, &r->counted_to, sizeof(block->name)) <= 0);
	const size_t count = r->dropped.len / sizeof(*block) + 1;

	/* Scattered small blocks make no holes, so they must not start an early pass. */
	if (count <= (block->len < HOLE_BLOCK_MIN ? DROPPED_SMALL_MAX : DROPPED_MAX))
		wr_raw(&r->dropped, block, sizeof(*block)); /* or it is left to a rewrite */
	if (!r->last_drop_usec || count == DROPPED_MANY || was_over != is_over_limit(r))
		(void)pthread_cond_signal(&r->wake);
	r->last_drop_usec = clock_usec();
	if (!r->first_drop_usec) {
		r->first_drop_usec = r->last_drop_usec;
		r->retry_usec = MIN(r->retry_usec, r->last_drop_usec + RETRY_SOON_USEC);
		r->retry_delay = 0;
	}
	(void)pthread_mutex_unlock(&r->mutex);
}

void reclaim_set_limits(struct reclaim *r, uint64_t cache_size, uint64_t keep_free)
{
	r->cache_size = cache_size;
	r->keep_free = keep_free;
	(void)look_at_disk(r);
	(void)pthread_mutex_lock(&r->mutex);
	r->look = true;
	(void)pthread_cond_signal(&r->wake);
	(void)pthread_mutex_unlock(&r->mutex);
}

void reclaim_allow_rewrites(struct reclaim *r, bool allowed)
{
	r->no_rewrites = !allowed;
	(void)pthread_mutex_lock(&r->rewriting);
	(void)pthread_mutex_unlock(&r->rewriting);
}

void reclaim_hurry(struct reclaim *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	if (r->last_drop_usec) {
		r->hurry = true;
		(void)pthread_cond_signal(&r->wake);
	}
	(void)pthread_mutex_unlock(&r->mutex);
}

enum err reclaim_error(struct reclaim *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	const enum err e = r->error == ERR_AGAIN ? ERR_OK : r->error;

	(void)pthread_mutex_unlock(&r->mutex);
	return e;
}

bool reclaim_is_busy(struct reclaim *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	const bool failed = r->error && r->error != ERR_AGAIN;
	const bool busy = r->working || will_retry_soon(r) || (r->last_drop_usec && !failed);

	(void)pthread_mutex_unlock(&r->mutex);
	return busy;
}

static uint64_t add_request(struct reclaim *r, bool erases)
{
	(void)pthread_mutex_lock(&r->mutex);
	const uint64_t request = ++r->requests;

	if (erases)
		r->erasure = request;
	r->retry_usec = r->retry_delay = 0;
	(void)pthread_cond_signal(&r->wake);
	(void)pthread_mutex_unlock(&r->mutex);
	return request;
}

uint64_t reclaim_request(struct reclaim *r)
{
	return add_request(r, false);
}

uint64_t reclaim_request_erasure(struct reclaim *r)
{
	return add_request(r, true);
}

enum err reclaim_erasure_result(struct reclaim *r, uint64_t request)
{
	(void)pthread_mutex_lock(&r->mutex);
	const enum err failure = r->error ? r->error : ERR_AGAIN;
	const enum err e = r->erased >= request    ? ERR_OK
			   : r->answered < request ? ERR_TIMEDOUT
						   : failure;

	(void)pthread_mutex_unlock(&r->mutex);
	return e;
}

enum err reclaim_wait(struct reclaim *r, uint64_t request, uint32_t timeout_ms)
{
	const struct timespec until = clock_in_ms(timeout_ms);
	int late = 0;

	(void)pthread_mutex_lock(&r->mutex);
	while (r->answered < request && !r->stopping && !late)
		late = pthread_cond_timedwait(&r->finished, &r->mutex, &until);
	const enum err unfinished = r->stopping ? ERR_CLOSED : ERR_TIMEDOUT;
	const enum err e = r->answered < request ? unfinished : r->error;

	(void)pthread_mutex_unlock(&r->mutex);
	return e == ERR_AGAIN ? ERR_OK : e;
}

static void destroy(struct reclaim *r)
{
	(void)pthread_cond_destroy(&r->wake);
	(void)pthread_cond_destroy(&r->finished);
	(void)pthread_mutex_destroy(&r->mutex);
	(void)pthread_mutex_destroy(&r->rewriting);
	wr_fini(&r->dropped);
	free(r);
}

enum err reclaim_new(const struct reclaim_config *c, struct reclaim **ret)
{
	struct reclaim *r = calloc(1, sizeof(*r));

	if (!r)
		return fail(ERR_NOMEM);
	r->c = *c;
	r->started_usec = clock_usec();
	r->packs = files_packs(c->folder.files);
	r->usage = packs_usage(r->packs);
	r->returned = (int64_t)usage_totals(r->usage).released;
	(void)pthread_mutex_init(&r->mutex, NULL);
	(void)pthread_mutex_init(&r->rewriting, NULL);
	clock_cond_init(&r->wake);
	clock_cond_init(&r->finished);
	if (pthread_create(&r->thread, NULL, run, r) != 0) {
		destroy(r);
		return fail(ERR_NOMEM);
	}
	*ret = r;
	return ERR_OK;
}

void reclaim_stop(struct reclaim *r)
{
	if (!r || r->stopping)
		return;
	(void)pthread_mutex_lock(&r->mutex);
	r->stopping = true;
	(void)pthread_cond_signal(&r->wake);
	(void)pthread_cond_broadcast(&r->finished);
	(void)pthread_mutex_unlock(&r->mutex);
	(void)pthread_join(r->thread, NULL);
}

enum err reclaim_drain(struct reclaim *r)
{
	assert(r->stopping);
	return punch_holes(r);
}

void reclaim_free(struct reclaim *r)
{
	reclaim_stop(r);
	if (r)
		destroy(r);
}
