// SPDX-License-Identifier: MIT
/*
 * downloads.c - download ranges of remote packs for readers, and read ahead
 *
 * A download fetches, with one request, the blocks of a pack whose headers begin in a range.  It
 * verifies them and writes them to the cache.  The latest ones also stay in memory, so that reads
 * work on a full disk and need not hash the blocks again.  A failed download is remembered for a
 * moment, so that its readers get the error instead of starting another.
 *
 * Providers charge for traffic, so an isolated read downloads one block.  Blocks are stored in
 * about the order of their files.  A download that begins where another ends is therefore taken for
 * part of a sequential read, and is larger.  Above WINDOW_MIN, its first reader starts the next
 * ones. On a slow link the downloads stay small, because a reader waits for the whole of one.
 *
 * I1  Downloads start in the order of their requests.  Time in the queue counts against the timeout
 *     only since the last success, so a dead server fails all readers in time, and a slow one none.
 * I2  A download is freed only when it has ended and no thread is waiting for it.
 * I3  A damaged block is not written to the cache, which may have its last good copy.
 */
#include "store/remote/downloads.h"
#include "os/clock.h"
#include "store/pool.h"

#define THREADS 6
#define WINDOW_FIRST 1u /* one block */
#define WINDOW_SECOND 2u /* one more, because even a small file may have two */
#define WINDOW_THIRD (256u << 10)
#define WINDOW_MIN (1u << 20)
#define WINDOW_MAX (8u << 20)
#define WINDOW_USEC UINT64_C(4000000) /* that a download should take at most */
#define AHEAD 3 /* downloads beyond the one that is being read */
#define MEMORY_BYTES (64u << 20)
#define KEPT_MAX 128 /* downloads that have ended */
#define FAILURE_USEC 2000000

struct range {
	uint32_t pack, from, to;
	uint32_t window; /* to - from, unless the pack or another download has cut it short */
};

struct download {
	struct download *next; /* older */
	struct downloads *owner;
	struct range range;
	uint64_t deadline_usec; /* 0: it is a whole pack, and has no deadline */
	uint64_t restores; /* offload_restores() before the request */
	bool is_ahead; /* no reader had asked for it */
	bool leads_on; /* its first reader starts further downloads */
	struct wr tags;
	unsigned waiters;
	uint64_t ended_usec; /* 0: it has not ended */
	enum err error;
	struct remote_span span; /* empty if there was nothing to download */
};

struct downloads {
	struct offload_source source; /* first */
	struct downloads_config c;
	struct pool *pool;
	pthread_mutex_t mutex;
	pthread_cond_t ended;
	struct download *newest;
	unsigned running; /* downloads that are queued, or that a thread still works on */
	_Atomic uint64_t success_usec; /* when the last request succeeded */
	_Atomic uint32_t window_max; /* for the speed of recent requests */
};

/* ---- the list, under the mutex ---- */

static bool is_current(const struct download *w, uint64_t now)
{
	if (!w->ended_usec)
		return true;
	return w->error ? w->deadline_usec && now < w->ended_usec + FAILURE_USEC : w->span.len > 0;
}

static struct download *find(struct downloads *d, uint32_t pack, uint32_t offset)
{
	const uint64_t now = clock_usec();

	for (struct download *w = d->newest; w; w = w->next)
		if (w->range.pack == pack && w->range.from <= offset && offset < w->range.to &&
		    is_current(w, now))
			return w;
	return NULL;
}

/* Free the older downloads that have ended, beyond max_bytes. */
static void prune(struct downloads *d, uint64_t max_bytes)
{
	const uint64_t now = clock_usec();
	uint64_t bytes = 0;
	unsigned kept = 0;

	for (struct download **link = &d->newest, *w; (w = *link);) {
		const bool stays = is_current(w, now) && bytes < max_bytes && kept < KEPT_MAX;

		if (!w->ended_usec || w->waiters || stays) { /* I2 */
			bytes += w->span.len;
			kept += w->ended_usec != 0;
			link = &w->next;
			continue;
		}
		*link = w->next;
		free(w->span.bytes);
		free(w);
	}
}

static void make_newest(struct downloads *d, struct download *w)
{
	struct download **link = &d->newest;

	while (*link != w)
		link = &(*link)->next;
	*link = w->next;
	w->next = d->newest;
	d->newest = w;
}

/* ---- the threads ---- */

static bool is_cached(const struct download *w, const struct pack_table_entry *entry)
{
	const struct pack_piece block = remote_piece(w->range.pack, entry);

	return offload_is_cached(remote_offload(w->owner->c.remote), block.addr, block.len);
}

static void note_success(struct downloads *d, uint32_t bytes, uint64_t began_usec)
{
	const uint64_t now = clock_usec(), window = bytes * WINDOW_USEC / (now - began_usec + 1);

	d->success_usec = now;
	if (bytes >= WINDOW_MIN)
		d->window_max = (uint32_t)MAX(MIN(window, WINDOW_MAX), WINDOW_MIN);
}

static enum err fetch_entries(const struct download *w, const struct pack_table *t, uint32_t first,
			      uint32_t end, struct remote_span *span)
{
	const struct downloads_config *c = &w->owner->c;
	const struct pack_table_entry from = pack_table_at(t, first),
				      to = pack_table_at(t, end - 1);
	const uint32_t len = pack_table_end(&to) - from.offset;
	const uint64_t now = clock_usec();
	const uint64_t extended = w->owner->success_usec + c->timeout_ms * UINT64_C(1000);
	const uint64_t deadline = MAX(w->deadline_usec, extended); /* I1 */

	if (w->is_ahead && is_cached(w, &from) && is_cached(w, &to))
		return ERR_OK;
	if (w->deadline_usec && deadline <= now)
		return fail(ERR_TIMEDOUT);
	*span = (struct remote_span){.bytes = malloc(len), .offset = from.offset, .len = len};
	if (!span->bytes)
		return fail(ERR_NOMEM);
	const enum err e = remote_get(c->remote, &t->id,
				      &(struct objects_range){from.offset, len, span->bytes},
				      w->deadline_usec ? (uint32_t)((deadline - now) / 1000 + 1)
						       : remote_timeout_ms(len));

	if (!e)
		note_success(w->owner, len, now);
	if (!e && remote_verify(t, first, end, span))
		c->failed(c->arg, w->range.pack, ERR_DAMAGED);
	return e;
}

static enum err fetch(const struct download *w, struct tablefile *f, struct remote_span *span)
{
	const enum err e = offload_table(remote_offload(w->owner->c.remote), w->range.pack, f);

	if (e == ERR_NOENT)
		return offload_is_remote(remote_offload(w->owner->c.remote), w->range.pack)
			       ? fail(ERR_DAMAGED)
			       : ERR_OK;
	if (e)
		return e;
	const uint32_t first = pack_table_find(&f->table, w->range.from);
	const uint32_t end = pack_table_find(&f->table, w->range.to);

	if (first < end)
		return fetch_entries(w, &f->table, first, end, span);
	return w->is_ahead ? ERR_OK : ERR_NOENT; /* the reader's block has been dropped */
}

/* Write the part [from, to) of the pack to the cache. */
static void cache_range(const struct download *w, uint32_t from, uint32_t to)
{
	if (from < to)
		offload_cache(remote_offload(w->owner->c.remote), w->range.pack, from,
			      (struct bytes){w->span.bytes + (from - w->span.offset), to - from},
			      w->restores);
}

/* I3 */
static void cache_good_blocks(const struct download *w, const struct pack_table *t)
{
	const uint32_t end = pack_table_find(t, w->range.to);
	uint32_t from = w->span.offset;

	for (uint32_t k = pack_table_find(t, from); k < end; k++) {
		const struct pack_table_entry entry = pack_table_at(t, k);

		if (remote_span_has(&w->span, entry.offset, entry.head.len))
			continue;
		cache_range(w, from, entry.offset);
		from = pack_table_end(&entry);
	}
	cache_range(w, from, w->span.offset + w->span.len);
}

/* Return the error that a program gets. */
static enum err reader_error(enum err e)
{
	if (e == ERR_NOENT)
		return ERR_DAMAGED;
	return !e || e == ERR_DAMAGED || e == ERR_TIMEDOUT || e == ERR_NOMEM ? e : ERR_UNREACHABLE;
}

static void run(void *arg)
{
	struct download *w = arg;
	struct downloads *d = w->owner;
	const uint32_t pack = w->range.pack;
	struct remote_span span = {0};
	auto_tablefile f = {0};
	const enum err e = fetch(w, &f, &span);

	if (e) {
		free(span.bytes);
		span = (struct remote_span){0};
	}
	if (e && e != ERR_NOENT && e != ERR_CLOSED)
		d->c.failed(d->c.arg, pack, e);
	(void)pthread_mutex_lock(&d->mutex);
	struct wr tags = w->tags;

	w->span = span;
	w->error = e;
	w->ended_usec = clock_usec();
	w->waiters++; /* for writing it to the cache */
	make_newest(d, w);
	(void)pthread_cond_broadcast(&d->ended);
	(void)pthread_mutex_unlock(&d->mutex);
	/* The reader finds damage by reading again, and then has the block repaired. */
	d->c.ended(d->c.arg, (void *)tags.at, tags.len / sizeof(uint64_t),
		   reader_error(e) == ERR_DAMAGED ? ERR_OK : reader_error(e));
	wr_fini(&tags);
	if (span.len && w->deadline_usec)
		cache_good_blocks(w, &f.table);
	(void)pthread_mutex_lock(&d->mutex);
	w->waiters--;
	prune(d, MEMORY_BYTES);
	if (--d->running == 0)
		(void)pthread_cond_broadcast(&d->ended);
	(void)pthread_mutex_unlock(&d->mutex);
}

/* ---- starting downloads, under the mutex ---- */

static struct download *submit(struct downloads *d, struct download model)
{
	struct download *w = malloc(sizeof(*w));

	if (!w)
		return NULL;
	*w = model;
	w->owner = d;
	w->restores = offload_restores(remote_offload(d->c.remote));
	if (!d->pool || pool_submit(d->pool, run, w)) { /* I1 */
		free(w);
		return NULL;
	}
	w->next = d->newest;
	d->newest = w;
	d->running++;
	return w;
}

static struct download *start(struct downloads *d, struct range range, bool is_ahead)
{
	const uint64_t now = clock_usec();

	range.to = range.from + range.window;
	for (const struct download *w = d->newest; w; w = w->next)
		if (w->range.pack == range.pack && w->range.from > range.from && is_current(w, now))
			range.to = MIN(range.to, w->range.from);
	return submit(d, (struct download){.range = range,
					   .deadline_usec = now + d->c.timeout_ms * UINT64_C(1000),
					   .is_ahead = is_ahead,
					   .leads_on = range.window > WINDOW_MIN});
}

/* Find where a sequential read goes on after a range.  Returns false at the end of the bucket. */
static bool range_after(struct downloads *d, const struct range *range, struct range *ret)
{
	struct usage *usage = remote_usage(d->c.remote);
	const uint32_t window_max = d->window_max;
	const uint32_t larger = range->window == WINDOW_FIRST ? WINDOW_SECOND
				: range->window == WINDOW_SECOND
					? WINDOW_THIRD
					: MAX(2 * range->window, WINDOW_MIN);
	struct usage_pack pack;

	*ret = (struct range){
		.pack = range->pack, .from = range->to, .window = MIN(larger, window_max)};
	if (usage_get(usage, range->pack, &pack) && range->to < pack.size)
		return true;
	if (!usage_next_remote(usage, range->pack, &pack))
		return false;
	ret->pack = pack.no;
	ret->from = 0;
	return true;
}

/* Use only idle threads, so that no reader is queued after a download that nobody waits for. */
static void read_ahead(struct downloads *d, struct download *from)
{
	const struct download *w = from;
	struct range next;

	from->leads_on = false;
	for (unsigned k = 0; k < AHEAD && w && !w->error && range_after(d, &w->range, &next); k++)
		if (!(w = find(d, next.pack, next.from)) && d->running < THREADS)
			w = start(d, next, true);
}

/* Return the window for a reader that has missed at offset. */
static uint32_t window_at(struct downloads *d, uint32_t pack, uint32_t offset)
{
	uint32_t window = WINDOW_FIRST;
	struct range next;

	for (const struct download *w = d->newest; w; w = w->next) {
		const uint32_t gap = w->ended_usec ? MIN(2 * w->span.len, WINDOW_MIN) : WINDOW_MIN;

		if (!w->deadline_usec || !range_after(d, &w->range, &next) || next.pack != pack ||
		    offset < next.from || offset - next.from >= gap)
			continue;
		/* A member requests many blocks at once, before the first has arrived. */
		window = MAX(window, w->ended_usec ? next.window : WINDOW_MIN);
	}
	return window;
}

static struct download *find_or_start(struct downloads *d, uint64_t addr)
{
	const uint32_t pack = (uint32_t)(addr >> 32), offset = (uint32_t)addr - PACK_HEAD;
	struct download *w = find(d, pack, offset);

	if (!w || (!w->ended_usec && !w->deadline_usec)) {
		const uint32_t window = window_at(d, pack, offset);

		w = start(d, (struct range){.pack = pack, .from = offset, .window = window}, false);
	}
	if (w && w->leads_on)
		read_ahead(d, w);
	return w;
}

/* ---- readers ---- */

static enum err read_block(struct offload_source *source, uint64_t addr, void *to, size_t len)
{
	struct downloads *d = (struct downloads *)source;
	const uint32_t offset = (uint32_t)addr - PACK_HEAD;
	enum err e = ERR_AGAIN;

	(void)pthread_mutex_lock(&d->mutex);
	struct download *w = find(d, (uint32_t)(addr >> 32), offset);

	if (w && w->ended_usec)
		e = reader_error(w->error);
	if (!e && !remote_span_has(&w->span, offset, len))
		e = fail(ERR_DAMAGED);
	if (!e)
		memcpy(to, w->span.bytes + offset - w->span.offset + PACK_HEAD, len);
	if (!e && w->leads_on)
		read_ahead(d, w);
	(void)pthread_mutex_unlock(&d->mutex);
	return e;
}

static bool add_tag(struct download *w, uint64_t tag)
{
	for (size_t at = 0; at < w->tags.len; at += sizeof(tag))
		if (memcmp(w->tags.at + at, &tag, sizeof(tag)) == 0)
			return true;
	wr_raw(&w->tags, &tag, sizeof(tag));
	return !w->tags.bad;
}

enum err downloads_request(struct downloads *d, uint64_t addr, uint64_t tag)
{
	(void)pthread_mutex_lock(&d->mutex);
	struct download *w = find_or_start(d, addr);
	const bool has_ended = w && w->ended_usec;
	const bool is_queued = w && !has_ended && (!tag || add_tag(w, tag));

	(void)pthread_mutex_unlock(&d->mutex);
	if (has_ended)
		d->c.ended(d->c.arg, &tag, tag != 0, ERR_OK);
	return has_ended || is_queued ? ERR_OK : fail(ERR_UNREACHABLE);
}

/* Wait for a download, which may be NULL, and release the mutex. */
static enum err await(struct downloads *d, struct download *w)
{
	enum err e = ERR_UNREACHABLE;

	if (w) {
		w->waiters++;
		while (!w->ended_usec)
			(void)pthread_cond_wait(&d->ended, &d->mutex);
		w->waiters--;
		e = w->error;
	}
	(void)pthread_mutex_unlock(&d->mutex);
	return e;
}

enum err downloads_wait(struct downloads *d, uint64_t addr)
{
	(void)pthread_mutex_lock(&d->mutex);
	const enum err e = reader_error(await(d, find_or_start(d, addr)));

	return e == ERR_DAMAGED ? ERR_OK : e;
}

enum err downloads_wait_pack(struct downloads *d, uint32_t no)
{
	(void)pthread_mutex_lock(&d->mutex);
	return await(
		d, submit(d, (struct download){.range = {.pack = no, .to = PACK_TABLE_PACK_MAX}}));
}

void downloads_wait_idle(struct downloads *d)
{
	(void)pthread_mutex_lock(&d->mutex);
	while (d->running)
		(void)pthread_cond_wait(&d->ended, &d->mutex);
	(void)pthread_mutex_unlock(&d->mutex);
}

void downloads_forget(struct downloads *d)
{
	(void)pthread_mutex_lock(&d->mutex);
	prune(d, 0);
	(void)pthread_mutex_unlock(&d->mutex);
}

enum err downloads_new(const struct downloads_config *c, struct downloads **ret)
{
	struct downloads *d = calloc(1, sizeof(*d));

	if (!d || pool_new("bucket-download", THREADS, &d->pool)) {
		free(d);
		return fail(ERR_NOMEM);
	}
	d->source.read = read_block;
	d->c = *c;
	d->window_max = WINDOW_MAX;
	(void)pthread_mutex_init(&d->mutex, NULL);
	(void)pthread_cond_init(&d->ended, NULL);
	offload_set_source(remote_offload(c->remote), &d->source);
	*ret = d;
	return ERR_OK;
}

void downloads_stop(struct downloads *d)
{
	if (!d)
		return;
	(void)pthread_mutex_lock(&d->mutex);
	struct pool *pool = d->pool;

	d->pool = NULL;
	(void)pthread_mutex_unlock(&d->mutex);
	pool_free(pool);
}

void downloads_free(struct downloads *d)
{
	if (!d)
		return;
	downloads_stop(d);
	offload_set_source(remote_offload(d->c.remote), NULL);
	prune(d, 0);
	(void)pthread_cond_destroy(&d->ended);
	(void)pthread_mutex_destroy(&d->mutex);
	free(d);
}
