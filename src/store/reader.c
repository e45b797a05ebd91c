// SPDX-License-Identifier: MIT
/*
 * reader.c - pieces to bytes, with the chunks opened last kept at hand
 *
 * A chunk that several threads want at once is opened by the first; the others wait for it.
 * Entries stand one behind the other in a ring, the new ones in place of the oldest.  From the
 * heap, their odd sizes left gaps as large as the cache itself; and fresh pages for each would be
 * dear.
 *
 * A sequential reader uses each byte once.  An entry therefore leaves when as many bytes were
 * copied from it as it has, and a nearly empty ring starts again at its beginning.  Such a reader
 * then stays in memory that is mapped already and in the CPU's cache.
 *
 * I1  an entry with users is not overwritten; a thread that waits for room uses none
 * I2  from the oldest entry to the end of the newest it is at most once round the ring
 */
#include "store/reader.h"
#include "base/hashtable.h"
#include "store/pool.h"
#include <pthread.h>
#include <sys/mman.h>

#define BUCKETS 1024
#define ALIGN 64
#define HOT_BYTES (1u << 20) /* the part of the ring that a sequential reader uses */

enum state { LOADING, READY, FAILED };
struct cached {
	struct hashtable_link link; /* in by_name, while it is findable */
	struct cached *newer;
	uint64_t place; /* bytes of the ring before it, of all rounds */
	struct hash name;
	bool findable;
	enum state state;
	enum err err; /* FAILED: why */
	unsigned users;
	size_t len;
	size_t copied; /* bytes, by all users */
	uint8_t at[];
};
struct reader {
	struct files *files;
	struct folder_id folder;
	struct reader_ops ops;
	pthread_mutex_t mutex;
	pthread_cond_t changed; /* an entry was loaded, or one that is in the way is used no more */
	struct hashtable by_name;
	struct cached *oldest, *newest;
	void *ring; /* NULL while there are no entries */
	uint64_t end; /* of the newest entry, as its place is */
};

enum err reader_new(struct files *f, const struct folder_id *folder, const struct reader_ops *ops,
		    struct reader **ret)
{
	struct reader *r = calloc(1, sizeof(*r));

	if (!r || hashtable_init(&r->by_name, BUCKETS, offsetof(struct cached, link))) {
		free(r);
		return fail(ERR_NOMEM);
	}
	r->files = f;
	r->folder = *folder;
	r->ops = *ops;
	(void)pthread_mutex_init(&r->mutex, NULL);
	(void)pthread_cond_init(&r->changed, NULL);
	*ret = r;
	return ERR_OK;
}

static void hide(struct reader *r, struct cached *c)
{
	if (c->findable)
		hashtable_remove(&r->by_name, c, bytes_get_u32(c->name.b));
	c->findable = false;
}

/* False if the oldest entry is in use (I1); it gets no new users then. */
static bool drop_oldest(struct reader *r)
{
	hide(r, r->oldest);
	if (r->oldest->users)
		return false;
	r->oldest = r->oldest->newer;
	return true;
}

void reader_forget(struct reader *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	while (r->oldest && drop_oldest(r))
		continue;
	if (r->ring && !r->oldest) {
		(void)munmap(r->ring, READER_CACHE_BYTES);
		r->ring = NULL;
	}
	(void)pthread_mutex_unlock(&r->mutex);
}

void reader_free(struct reader *r)
{
	if (!r)
		return;
	reader_forget(r);
	assert(!r->ring); /* I1: nobody reads any more */
	(void)pthread_cond_destroy(&r->changed);
	(void)pthread_mutex_destroy(&r->mutex);
	hashtable_free(&r->by_name);
	free(r);
}

/* Choose the place of a new entry: after the newest, or at the beginning of the ring. */
static uint64_t next_place(struct reader *r, size_t size)
{
	const size_t offset = r->end % READER_CACHE_BYTES, left = READER_CACHE_BYTES - offset;

	while (r->oldest && r->oldest->copied >= r->oldest->len && drop_oldest(r))
		continue;
	const uint64_t used = r->oldest ? r->end - r->oldest->place : 0;

	return size > left || offset >= used + MAX(size, HOT_BYTES) ? r->end + left : r->end;
}

/* A new entry, LOADING, with one user.  ERR_AGAIN: one that is in use is in its way. */
static enum err cached_make(struct reader *r, const struct hash *name, size_t len,
			    struct cached **ret)
{
	const size_t size = (sizeof(struct cached) + len + ALIGN - 1) / ALIGN * ALIGN;
	const uint64_t place = next_place(r, size);

	while (r->oldest && r->oldest->place + READER_CACHE_BYTES < place + size) /* I2 */
		if (!drop_oldest(r))
			return ERR_AGAIN;
	if (!r->ring) {
		void *ring = mmap(NULL, READER_CACHE_BYTES, PROT_READ | PROT_WRITE,
				  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

		if (ring == MAP_FAILED)
			return fail(ERR_NOMEM);
		r->ring = ring;
	}
	struct cached *c = (void *)((uint8_t *)r->ring + place % READER_CACHE_BYTES);

	*c = (struct cached){.place = place,
			     .name = *name,
			     .findable = true,
			     .state = LOADING,
			     .users = 1,
			     .len = len};
	hashtable_insert(&r->by_name, c, bytes_get_u32(name->b));
	*(r->oldest ? &r->newest->newer : &r->oldest) = c;
	r->newest = c;
	r->end = place + size;
	*ret = c;
	return ERR_OK;
}

static void cached_leave(struct reader *r, struct cached *c)
{
	assert(c->users > 0);
	if (--c->users == 0 && !c->findable)
		(void)pthread_cond_broadcast(&r->changed);
}

static enum err chunk_open(struct reader *r, const struct piece *p, uint8_t *to)
{
	struct seal_keys keys;
	enum err e = r->ops.keys(r->ops.arg, p->entry.epoch, &keys);

	if (e)
		return e;
	uint8_t *sealed = malloc(p->entry.stored);

	if (!sealed)
		return fail(ERR_NOMEM);
	e = files_pack_read(r->files, p->addr, sealed, p->entry.stored);
	if (!e)
		e = pool_open_into((struct bytes){sealed, p->entry.stored}, &keys, &r->folder,
				   SEAL_CHUNK, to, p->entry.len);
	free(sealed);
	if (e == ERR_MALFORMED || e == ERR_FORGED || e == ERR_VERSION)
		e = fail(ERR_DAMAGED); /* it was sound when it was stored */
	if ((e == ERR_DAMAGED || e == ERR_IO) && r->ops.gone && r->ops.gone(r->ops.arg, p))
		e = ERR_NOENT;
	return e;
}

static struct cached *cached_find(struct reader *r, const struct hash *name)
{
	struct cached *c = hashtable_chain(&r->by_name, bytes_get_u32(name->b));

	while (c && memcmp(&c->name, name, sizeof(*name)) != 0)
		c = c->link.next;
	return c;
}

/* With the mutex held: the entry of that chunk, READY or FAILED, for one more user. */
static struct cached *cached_get(struct reader *r, const struct piece *p)
{
	struct cached *c;
	enum err e = ERR_AGAIN;

	while (!(c = cached_find(r, &p->entry.name)) &&
	       (e = cached_make(r, &p->entry.name, p->entry.len, &c)) == ERR_AGAIN)
		(void)pthread_cond_wait(&r->changed, &r->mutex);
	if (!c)
		return NULL;
	if (e) { /* another's */
		c->users++;
		while (c->state == LOADING)
			(void)pthread_cond_wait(&r->changed, &r->mutex);
		return c;
	}
	(void)pthread_mutex_unlock(&r->mutex);
	e = chunk_open(r, p, c->at);
	(void)pthread_mutex_lock(&r->mutex);
	c->state = e ? FAILED : READY;
	c->err = e;
	if (e)
		hide(r, c); /* the next reader tries again */
	(void)pthread_cond_broadcast(&r->changed);
	return c;
}

static enum err chunk_copy(struct reader *r, const struct piece *p, uint64_t from, uint8_t *to,
			   size_t len)
{
	if (p->entry.len > CHUNK_BYTES_MAX || from + len > p->entry.len)
		return fail(ERR_DAMAGED);
	if (from == 0 && len == p->entry.len) /* nobody comes back for the rest of it */
		return chunk_open(r, p, to);
	(void)pthread_mutex_lock(&r->mutex);
	struct cached *c = cached_get(r, p);
	enum err e = c ? c->err : fail(ERR_NOMEM);

	(void)pthread_mutex_unlock(&r->mutex);
	if (c && !e && c->len < from + len)
		e = fail(ERR_DAMAGED); /* two manifests disagree about one name */
	if (c && !e)
		memcpy(to, c->at + from, len); /* I1 */
	(void)pthread_mutex_lock(&r->mutex);
	if (c) {
		c->copied += len;
		cached_leave(r, c);
	}
	(void)pthread_mutex_unlock(&r->mutex);
	return e;
}

enum err reader_copy(struct reader *r, const struct piece *p, uint64_t skip, uint8_t *to,
		     size_t len)
{
	assert(skip + len <= p->len);
	switch (p->kind) {
	case PIECE_ZERO:
		memset(to, 0, len);
		return ERR_OK;
	case PIECE_DATA:
		return files_data_read(r->files, p->addr + skip, to, len);
	case PIECE_CHUNK:
		return chunk_copy(r, p, p->from + skip, to, len);
	case PIECE_INLINE:
		break;
	}
	assert(false); /* inline bytes are copied under the lock */
	return fail(ERR_INVAL);
}

enum err reader_copy_waiting(struct reader *r, const struct piece *p, uint64_t skip, uint8_t *to,
			     size_t len)
{
	enum err e;

	while ((e = reader_copy(r, p, skip, to, len)) == ERR_AGAIN)
		if ((e = r->ops.download(r->ops.arg, p)))
			break;
	return e;
}
