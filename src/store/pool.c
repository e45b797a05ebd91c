// SPDX-License-Identifier: MIT
/*
 * pool.c - compress and seal, open and inflate; and the threads that do so outside the lock
 *
 * The contexts and buffers of zstd go round: there are as many as were in use at once, not one
 * for each of the threads of all mounts.
 *
 * Whoever holds a sealed piece sees two lengths, as it is and inflated.  Together they would tell a
 * small file that is known from all others; so both are rounded up, and the true ones sealed.
 *
 * I1  nothing inflates to more than its header said, and the header is checked against the
 *     caller's limit before a byte is inflated (or few bytes could fill the memory)
 * I2  jobs start in the order of their submission; pool_stop() runs all of them
 */
#include "store/pool.h"
#include "codec/aead.h"
#include "os/clock.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <errno.h>
#include <pthread.h>
#include <zstd.h>

#define LEVEL 1
#define DIFF_LEVEL 3 /* the lowest whose tables cover a base of several chunks */
#define SLICE_FORM 0 /* the first byte of a difference that is no zstd frame */
#define SLICE_BYTES 9
#define SLICE_PROBE 32
#define PROBE_MIN (16u << 10) /* smaller plaintexts are simply tried */
#define PROBE_BYTES (4u << 10)
#define WINDOW_LOG_MAX 24 /* 16 MiB: what SEAL_PLAIN_MAX needs, and no more */

struct squeezer {
	struct squeezer *next; /* of the spare ones */
	ZSTD_CCtx *press;
	ZSTD_DCtx *inflate;
	uint8_t *buf;
	size_t room;
};

static pthread_mutex_t spare_lock = PTHREAD_MUTEX_INITIALIZER;
static struct squeezer *spare;

static struct squeezer *spare_take(void)
{
	(void)pthread_mutex_lock(&spare_lock);
	struct squeezer *s = spare;
	if (s)
		spare = s->next;
	(void)pthread_mutex_unlock(&spare_lock);
	return s;
}

static void spare_give(struct squeezer **s)
{
	if (!*s)
		return;
	(void)pthread_mutex_lock(&spare_lock);
	(*s)->next = spare;
	spare = *s;
	(void)pthread_mutex_unlock(&spare_lock);
}
#define auto_squeezer __attribute__((cleanup(spare_give))) struct squeezer

void pool_forget(void)
{
	for (struct squeezer *s; (s = spare_take());) {
		(void)ZSTD_freeCCtx(s->press);
		(void)ZSTD_freeDCtx(s->inflate);
		free(s->buf);
		free(s);
	}
}

/* One with room for so many bytes in buf; NULL: no memory. */
static struct squeezer *squeezer(size_t room)
{
	struct squeezer *s = spare_take();

	if (!s)
		s = calloc(1, sizeof(*s));
	if (!s || (s->buf && s->room >= room))
		return s;
	uint8_t *grown = realloc(s->buf, room);
	if (!grown) {
		spare_give(&s);
		return NULL;
	}
	s->buf = grown;
	s->room = room;
	return s;
}

static bool squeezer_press(struct squeezer *s)
{
	if (!s->press)
		s->press = ZSTD_createCCtx();
	return s->press != NULL;
}

/* The body to seal: compressed into s->buf if that is smaller, else the plaintext itself. */
static struct bytes press(struct squeezer *s, struct bytes plain, uint8_t *flags)
{
	size_t got;

	*flags = 0;
	if (plain.len >= PROBE_MIN) {
		size_t at = (plain.len - PROBE_BYTES) / 2;

		got = ZSTD_compressCCtx(s->press, s->buf, s->room, plain.at + at, PROBE_BYTES,
					LEVEL);
		if (ZSTD_isError(got) || got > PROBE_BYTES - PROBE_BYTES / 32)
			return plain;
	}
	got = ZSTD_compressCCtx(s->press, s->buf, s->room, plain.at, plain.len, LEVEL);
	if (ZSTD_isError(got) || got >= plain.len)
		return plain;
	*flags = SEAL_ZSTD;
	return (struct bytes){s->buf, got};
}

static unsigned log2_down(size_t n)
{
	return 63 - (unsigned)__builtin_clzll(n);
}

size_t pool_padded(size_t len)
{
	if (len <= POOL_PAD_MIN)
		return POOL_PAD_MIN;
	const unsigned exponent = log2_down(len);
	const size_t mask = ((size_t)1 << (exponent - log2_down(exponent) - 1)) - 1;

	return (len + mask) & ~mask;
}

/* In s->buf, where body may stand already. */
static struct bytes pad(struct squeezer *s, struct bytes body, size_t plain_len)
{
	const size_t len = pool_padded(body.len);
	struct wr tail = {.at = s->buf + len, .room = POOL_PAD_TAIL};

	if (body.len && body.at != s->buf)
		memcpy(s->buf, body.at, body.len);
	memset(s->buf + body.len, 0, len - body.len);
	wr_u32(&tail, (uint32_t)body.len);
	wr_u32(&tail, (uint32_t)plain_len);
	return (struct bytes){s->buf, len + POOL_PAD_TAIL};
}

/* Both become what they were before pad(). */
static enum err unpad(struct bytes *body, size_t *plain_len)
{
	if (body->len < POOL_PAD_TAIL)
		return fail(ERR_MALFORMED);
	const size_t padded = body->len - POOL_PAD_TAIL;
	struct rd tail = rd_of((struct bytes){body->at + padded, POOL_PAD_TAIL});
	const uint32_t len = rd_u32(&tail), plain = rd_u32(&tail);

	if (len > padded || plain > *plain_len) /* I1 */
		return fail(ERR_MALFORMED);
	body->len = len;
	*plain_len = plain;
	return ERR_OK;
}

/* NOLINTBEGIN(clang-analyzer-unix.Malloc): it does not know auto_squeezer */
enum err pool_seal(struct wr *w, const struct seal_keys *k, const struct folder_id *folder,
		   enum seal_kind kind, struct bytes plain, const uint8_t nonce[SEAL_NONCE])
{
	uint8_t flags = 0;

	if (plain.len > SEAL_PLAIN_MAX)
		return fail(ERR_TOOBIG);
	auto_squeezer *s = squeezer(
		MAX(ZSTD_compressBound(plain.len), pool_padded(plain.len) + POOL_PAD_TAIL));

	if (!s || !squeezer_press(s))
		return fail(ERR_NOMEM);
	struct bytes body = press(s, plain, &flags);

	if (kind == SEAL_NODE) /* its length tells no more than the number of chunks does */
		seal_piece(w, k, folder, kind, flags, (uint32_t)plain.len, body, nonce);
	else
		seal_piece(w, k, folder, kind, flags | SEAL_PADDED,
			   (uint32_t)pool_padded(plain.len), pad(s, body, plain.len), nonce);
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static bool squeezer_inflate(struct squeezer *s)
{
	if (s->inflate)
		return true;
	s->inflate = ZSTD_createDCtx();
	if (s->inflate)
		(void)ZSTD_DCtx_setParameter(s->inflate, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
	return s->inflate != NULL;
}

/* Most blocks of an overwritten file are unchanged parts of a split chunk.  A search finds those
 * much faster than zstd, which first indexes the whole base. */
static const uint8_t *find_slice(struct bytes base, struct bytes plain)
{
	if (plain.len < SLICE_PROBE || plain.len > base.len)
		return NULL;
	const uint8_t *at =
		memmem(base.at, base.len - plain.len + SLICE_PROBE, plain.at, SLICE_PROBE);

	return at && memcmp(at, plain.at, plain.len) == 0 ? at : NULL;
}

static enum err append_slice(struct bytes base, struct bytes difference, size_t limit, struct wr *w)
{
	struct rd r = rd_of(difference);

	(void)rd_u8(&r);
	const uint32_t off = rd_u32(&r), len = rd_u32(&r);

	if (!rd_done(&r) || len == 0 || len > limit || (uint64_t)off + len > base.len)
		return fail(ERR_MALFORMED);
	wr_raw(w, base.at + off, len);
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err pool_diff(struct bytes base, struct bytes plain, size_t limit, struct wr *w)
{
	const uint8_t *slice = limit < SLICE_BYTES ? NULL : find_slice(base, plain);

	if (slice) {
		wr_u8(w, SLICE_FORM);
		wr_u32(w, (uint32_t)(slice - base.at));
		wr_u32(w, (uint32_t)plain.len);
		return w->bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	auto_squeezer *s = squeezer(ZSTD_compressBound(plain.len));

	if (!s || !squeezer_press(s))
		return fail(ERR_NOMEM);
	(void)ZSTD_CCtx_reset(s->press, ZSTD_reset_session_and_parameters);
	(void)ZSTD_CCtx_setParameter(s->press, ZSTD_c_compressionLevel, DIFF_LEVEL);
	if (ZSTD_isError(ZSTD_CCtx_refPrefix(s->press, base.at, base.len)))
		return fail(ERR_NOMEM);
	const size_t got = ZSTD_compress2(s->press, s->buf, s->room, plain.at, plain.len);

	(void)ZSTD_CCtx_reset(s->press, ZSTD_reset_session_and_parameters);
	if (ZSTD_isError(got))
		return fail(ERR_NOMEM);
	if (got > limit)
		return ERR_TOOBIG;
	wr_raw(w, s->buf, got);
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err pool_undiff(struct bytes base, struct bytes difference, size_t limit, struct wr *w)
{
	if (difference.len && difference.at[0] == SLICE_FORM)
		return append_slice(base, difference, limit, w);
	/* The values for an unknown size and for an error are above every limit. */
	const unsigned long long len = ZSTD_getFrameContentSize(difference.at, difference.len);

	if (len == 0 || len > limit) /* I1 */
		return fail(ERR_MALFORMED);
	if (ZSTD_findFrameCompressedSize(difference.at, difference.len) != difference.len)
		return fail(ERR_MALFORMED);
	auto_squeezer *s = squeezer(len);

	if (!s || !squeezer_inflate(s))
		return fail(ERR_NOMEM);
	if (ZSTD_isError(ZSTD_DCtx_refPrefix(s->inflate, base.at, base.len)))
		return fail(ERR_NOMEM);
	const size_t got =
		ZSTD_decompressDCtx(s->inflate, s->buf, len, difference.at, difference.len);

	/* The next user of the context must find neither a broken frame nor the base. */
	(void)ZSTD_DCtx_reset(s->inflate, ZSTD_reset_session_only);
	(void)ZSTD_DCtx_refPrefix(s->inflate, NULL, 0);
	if (got != len)
		return fail(ERR_MALFORMED);
	wr_raw(w, s->buf, got);
	return w->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Inflate body into exactly len bytes. */
static enum err inflate(struct squeezer *s, struct bytes body, uint8_t *out, size_t len)
{
	if (!squeezer_inflate(s))
		return fail(ERR_NOMEM);
	size_t got = ZSTD_decompressDCtx(s->inflate, out, len, body.at, body.len); /* I1 */

	if (ZSTD_isError(got) || got != len)
		return fail(ERR_MALFORMED);
	return ERR_OK;
}

struct opened {
	uint8_t *at;
	size_t len; /* at first: the room there */
};

/*
 * Return how many bytes of a body can be decrypted straight into a destination of room bytes.  The
 * remainder, which includes the lengths after the padding, goes to its offset in a scratch buffer.
 */
static size_t direct_bytes(const struct seal_info *info, size_t body_len, size_t room)
{
	if (info->flags & SEAL_ZSTD || body_len < POOL_PAD_TAIL)
		return 0;
	return MIN(room, body_len - POOL_PAD_TAIL) / AEAD_SPLIT_UNIT * AEAD_SPLIT_UNIT;
}

static enum err open_into(struct bytes sealed, const struct seal_keys *k,
			  const struct folder_id *folder, enum seal_kind kind, struct opened *out)
{
	struct seal_info info;
	enum err e = seal_peek(sealed, &info);

	if (e)
		return e;
	size_t len = info.plain_len;
	if (!info.flags) {
		e = len > out->len ? fail(ERR_MALFORMED)
				   : seal_open(sealed, k, folder, kind, out->at, &info);
		out->len = len;
		return e;
	}
	auto_squeezer *s = squeezer(sealed.len);

	if (!s)
		return fail(ERR_NOMEM);
	struct bytes body = {s->buf, sealed.len - SEAL_OVERHEAD};
	const size_t direct = direct_bytes(&info, body.len, out->len);

	e = seal_open_split(sealed, k, folder, kind,
			    &(struct aead_output){out->at, direct, s->buf + direct}, &info);
	if (!e && info.flags & SEAL_PADDED)
		e = unpad(&body, &len);
	if (e)
		return e;
	if (len > out->len || (!(info.flags & SEAL_ZSTD) && body.len != len))
		return fail(ERR_MALFORMED);
	out->len = len;
	if (info.flags & SEAL_ZSTD)
		return inflate(s, body, out->at, len);
	if (len > direct)
		memcpy(out->at + direct, body.at + direct, len - direct);
	return ERR_OK;
}

/* NOLINTEND(clang-analyzer-unix.Malloc) */

enum err pool_open_into(struct bytes sealed, const struct seal_keys *k,
			const struct folder_id *folder, enum seal_kind kind, uint8_t *out,
			size_t plain_len)
{
	struct opened o = {.len = plain_len};

	o.at = out;
	enum err e = open_into(sealed, k, folder, kind, &o);

	return e || o.len == plain_len ? e : fail(ERR_MALFORMED);
}

enum err pool_open(struct bytes sealed, const struct seal_keys *k, const struct folder_id *folder,
		   enum seal_kind kind, size_t limit, uint8_t **ret, size_t *len)
{
	struct seal_info info;
	enum err e = seal_peek(sealed, &info);

	if (e)
		return e;
	const size_t room = MIN(info.plain_len, limit); /* I1 */
	uint8_t *out = malloc(MAX(room, 1u));

	if (!out)
		return fail(ERR_NOMEM);
	struct opened o = {out, room};
	e = open_into(sealed, k, folder, kind, &o);
	if (e) {
		free(out);
		return e;
	}
	*ret = out;
	*len = o.len;
	return ERR_OK;
}

/* ---- jobs ---- */

#define POOL_THREADS_MAX 64
#define IDLE_MS 2000 /* after which a thread ends, unless it is the last */

struct job {
	struct job *next;
	void (*run)(void *arg);
	void *arg;
};
struct pool {
	const char *name;
	pthread_mutex_t mutex;
	pthread_cond_t more;
	struct job *first, **last;
	bool ending;
	unsigned threads_max, threads;
	unsigned jobs; /* queued or running */
	struct worker {
		struct pool *pool; /* NULL: there is no thread to join */
		pthread_t thread;
		bool is_running;
	} workers[POOL_THREADS_MAX];
};

/* Wait under the mutex until a job is queued.  Returns false if the thread is to end. */
static bool await_job(struct pool *p)
{
	while (!p->first && !p->ending) {
		const struct timespec until = clock_in_ms(IDLE_MS);

		if (p->threads == 1)
			(void)pthread_cond_wait(&p->more, &p->mutex);
		else if (pthread_cond_timedwait(&p->more, &p->mutex, &until) == ETIMEDOUT &&
			 p->threads > 1)
			break;
	}
	return p->first != NULL;
}

static void *pool_thread(void *arg)
{
	struct worker *w = arg;
	struct pool *p = w->pool;

	thread_name(p->name);
	(void)pthread_mutex_lock(&p->mutex);
	while (await_job(p)) {
		struct job *j = p->first;

		p->first = j->next;
		if (!p->first)
			p->last = &p->first;
		(void)pthread_mutex_unlock(&p->mutex);
		j->run(j->arg);
		free(j);
		(void)pthread_mutex_lock(&p->mutex);
		p->jobs--;
	}
	p->threads--;
	w->is_running = false;
	(void)pthread_mutex_unlock(&p->mutex);
	return NULL;
}

/* Call it under the mutex. */
static bool add_thread(struct pool *p)
{
	struct worker *w = p->workers;

	assert(p->threads < p->threads_max);
	while (w->is_running)
		w++;
	if (w->pool)
		(void)pthread_join(w->thread, NULL);
	w->pool = p;
	w->is_running = suspect_thread(&w->thread, pool_thread, w);
	if (!w->is_running)
		w->pool = NULL;
	p->threads += w->is_running;
	return w->is_running;
}

enum err pool_new(const char *name, unsigned threads, struct pool **ret)
{
	assert(threads > 0 && threads <= POOL_THREADS_MAX);
	struct pool *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->last = &p->first;
	(void)pthread_mutex_init(&p->mutex, NULL);
	clock_cond_init(&p->more);
	p->name = name;
	p->threads_max = threads;
	(void)pthread_mutex_lock(&p->mutex);
	const bool started = add_thread(p);

	(void)pthread_mutex_unlock(&p->mutex);
	if (!started) {
		pool_free(p);
		return fail(ERR_NOMEM);
	}
	*ret = p;
	return ERR_OK;
}

static enum err submit(struct pool *p, void (*job)(void *arg), void *arg, bool first)
{
	struct job *j = malloc(sizeof(*j));

	if (!j)
		return fail(ERR_NOMEM);
	*j = (struct job){.run = job, .arg = arg};
	(void)pthread_mutex_lock(&p->mutex);
	bool closed = p->ending;

	if (!closed) {
		struct job **at = first ? &p->first : p->last;

		j->next = *at;
		*at = j;
		if (!j->next)
			p->last = &j->next;
		if (++p->jobs > p->threads && p->threads < p->threads_max)
			(void)add_thread(p); /* without it, the job waits for another thread */
		(void)pthread_cond_signal(&p->more);
	}
	(void)pthread_mutex_unlock(&p->mutex);
	if (closed)
		free(j);
	return closed ? fail(ERR_CLOSED) : ERR_OK;
}

enum err pool_submit(struct pool *p, void (*job)(void *arg), void *arg)
{
	return submit(p, job, arg, false);
}

enum err pool_submit_first(struct pool *p, void (*job)(void *arg), void *arg)
{
	return submit(p, job, arg, true);
}

void pool_stop(struct pool *p)
{
	if (!p)
		return;
	(void)pthread_mutex_lock(&p->mutex);
	const bool was_stopped = p->ending;

	p->ending = true;
	(void)pthread_cond_broadcast(&p->more);
	(void)pthread_mutex_unlock(&p->mutex);
	for (unsigned i = 0; !was_stopped && i < p->threads_max; i++)
		if (p->workers[i].pool)
			(void)pthread_join(p->workers[i].thread, NULL);
	assert(!p->first); /* I2 */
}

void pool_free(struct pool *p)
{
	if (!p)
		return;
	pool_stop(p);
	(void)pthread_cond_destroy(&p->more);
	(void)pthread_mutex_destroy(&p->mutex);
	free(p);
}
