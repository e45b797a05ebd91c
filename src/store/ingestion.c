// SPDX-License-Identifier: MIT
/*
 * ingestion.c - cut one file into chunks, store the new ones, and report its manifest
 *
 *	map (short lock) -> read -> cut -> known? (short lock) -> encrypt, pack -> tree of nodes
 *	-> the caller's flush -> EV_SEALED
 *
 * At each boundary the core advises on the next chunk (replica/content/boundaries.h).  Unchanged
 * stretches are taken over from the base without being read.  A run of zeros that starts at a
 * boundary is skipped in multiples of the length at which zeros are cut, so a hole costs nothing
 * and is cut like written zeros.
 *
 * A file may be of any size: its entries become nodes, and new pieces are told, part by part.  So
 * neither memory nor a step grows with it, and a job that fails has not worked in vain.
 *
 * Other cores help to hash and encrypt a batch of chunks.  All reads, writes and reports stay on
 * the ingestion's thread, and in the order of the file.
 *
 * I1  the entries below the nodes, then the others, cover [0, off) without gaps, and neighbouring
 *     holes are one entry
 * I2  buf[start, end) are the bytes of the file from off on
 * I3  an entry in the batch has its bytes in buf; the batch is empty whenever buf moves
 * I4  new blocks are flushed before they are reported, except those of an import
 * I5  a manifest is reported only if the data log has had no write error until it was read
 */
#include "store/ingestion.h"
#include "base/map.h"
#include "base/multihash.h"
#include "base/room.h"
#include "codec/cut.h"
#include "os/rand.h"
#include "replica/parts/query/node_query.h"
#include "store/cores.h"
#include "store/holes.h"
#include "store/pool.h"
#include <stdatomic.h>

#define WINDOW (4u << 20) /* bytes of a file in memory at once */
#define PART 512 /* blocks of a large file that are reported at once; up to a batch more */
#define PIECES_MAX 256 /* mapped at once */
#define MISSING_MAX 64 /* asked for at once */
#define BATCH_MAX 64 /* chunks that are hashed and looked up together; a window rarely has more */
#define REUSE_MAX 256 /* base entries taken over under one lock */
#define CREDIT_MAX (256 << 20) /* more than is sealed while a writer pauses */
#define MAP_MIN (64u << 10) /* where bytes are absent, no more than this is mapped */
#define FILL_TRIES 3
#define MAP_START (512u << 10)
#define SIZE_UNKNOWN ((uint64_t)INT64_MAX) /* of a follower's window, until that ends */
#define MAP_ZEROS_MAX (UINT64_C(1) << 62) /* mapping a hole costs nothing for its length */

struct level { /* entries of one depth of the tree */
	struct entry *at;
	uint32_t count, room;
	uint64_t holes; /* bytes, also of those that have left */
};
struct blocks {
	struct entry *entry[BATCH_MAX];
	struct bytes plain[BATCH_MAX];
	uint32_t count;
};
struct desk { /* what a job needs only while it runs */
	uint32_t batch[BATCH_MAX]; /* indexes in level */
	struct bytes plain[BATCH_MAX]; /* their bytes, in buf */
	struct piece candidates[BATCH_MAX]; /* stored chunks that may have the same bytes */
	struct piece pieces[PIECES_MAX];
	struct boundaries boundaries;
};
struct ingestion_context {
	struct ingestion_config c;
	struct cores *cores;
	uint32_t batch_max; /* a single core gains nothing from more than fill the hash's lanes */
	_Atomic int64_t lead; /* of writers, in bytes; about CREDIT_MAX at most, either way */
	atomic_bool ending; /* long jobs give up */
	pthread_mutex_t mutex; /* for making the cutter */
	bool have_cutter;
	struct cutter cutter;
	size_t zero_cut; /* the length at which zeros are cut */
};
struct ingestion {
	struct ingestion_context *context;
	struct ingestion_hooks hooks;
	uint64_t work, size;
	uint64_t file; /* of an import; otherwise 0 */
	bool is_early; /* its draft is not committed */
	bool refuses_copy; /* it gives up at a chunk that is stored already */
	bool has_duplicates; /* of blocks that were stored before */
	bool needs_search; /* for the chunks of other devices */
	struct reuse_search search;
	struct node_keys keys;
	struct mark mark;
	bool has_mark;
	enum err err;
	uint64_t off;
	uint8_t *buf;
	size_t start, end, room;
	uint64_t map_len;
	struct boundary_advice advice; /* on the chunk at off, unless that is BOUNDARY_REUSE */
	bool base, careful; /* base: there is something to take over; careful: parts are absent */
	uint64_t zero_from, zero_to; /* a run of zeros met last */
	struct level level, nodes; /* nodes: over what has left level */
	uint8_t base_depth; /* of an early ingestion's base */
	struct level upper[MANIFEST_DEPTH_MAX + 1]; /* by depth, from 2 on: taken from that base */
	struct holes_tally holes;
	struct desk *desk;
	uint32_t batch_count;
	struct map *seen; /* id -> index in fresh */
	struct sealed_piece *fresh;
	uint32_t fresh_count, fresh_room;
	struct missing missing[MISSING_MAX];
	uint32_t missing_count;
	struct wr scratch, manifest;
	enum sqlite_kind journal; /* the work is one, which is read and not stored */
	struct sqlite_recovery recovery;
};
struct ingestion_context *ingestion_context_new(const struct ingestion_config *c)
{
	struct ingestion_context *context = calloc(1, sizeof(*context));
	const unsigned cores = cores_usable();

	if (!context)
		return nullptr;
	context->cores = cores_new(cores);
	if (!context->cores) {
		free(context);
		return nullptr;
	}
	context->c = *c;
	context->batch_max = cores > 1 ? BATCH_MAX : MULTIHASH_MAX;
	(void)pthread_mutex_init(&context->mutex, nullptr);
	return context;
}

void ingestion_context_free(struct ingestion_context *context)
{
	if (!context)
		return;
	cores_free(context->cores);
	(void)pthread_mutex_destroy(&context->mutex);
	free(context);
}

void ingestion_context_stop(struct ingestion_context *context)
{
	atomic_store(&context->ending, true);
}

int64_t ingestion_context_add_lead(struct ingestion_context *context, size_t bytes)
{
	if (context->lead < CREDIT_MAX)
		context->lead += (int64_t)bytes;
	return context->lead;
}

struct ingestion *ingestion_new(struct ingestion_context *context, struct ingestion_hooks hooks)
{
	struct ingestion *j = calloc(1, sizeof(*j));

	if (!j)
		return nullptr;
	j->context = context;
	j->hooks = hooks;
	return j;
}

static void take_mark(struct ingestion *j)
{
	assert(!j->has_mark);
	marks_begin(j->context->c.marks, &j->mark);
	j->has_mark = true;
}

static void release_mark(struct ingestion *j)
{
	if (j->has_mark)
		marks_end(j->context->c.marks, &j->mark);
	j->has_mark = false;
}

static void forget_fresh(struct ingestion *j)
{
	for (uint32_t i = 0; i < j->fresh_count; i++)
		if (j->fresh[i].plain.len) /* owned: made with malloc() by node_store() */
			free((void *)(uintptr_t)j->fresh[i].plain.at);
	j->fresh_count = 0;
	map_free(j->seen);
	j->seen = NULL;
}

static void free_buffers(struct ingestion *j)
{
	free(j->buf);
	j->buf = nullptr;
	free(j->desk);
	j->desk = nullptr;
	map_free(j->search.by_id);
	j->search.by_id = nullptr;
	holes_fini(&j->holes);
	wr_fini(&j->scratch);
}

void ingestion_free(struct ingestion *j)
{
	if (!j)
		return;
	release_mark(j);
	free_buffers(j);
	forget_fresh(j);
	free(j->fresh);
	free(j->recovery.pages);
	free(j->level.at);
	free(j->nodes.at);
	for (size_t k = 0; k < ARRAY_LEN(j->upper); k++)
		free(j->upper[k].at);
	wr_fini(&j->manifest);
	explicit_bzero(&j->keys, sizeof(j->keys));
	free(j);
}

/* ---- entries ---- */

static enum err level_add(struct level *l, const struct entry *e)
{
	l->holes += e->kind == ENTRY_HOLE ? e->len : 0;
	if (l->count && e->kind == ENTRY_HOLE && l->at[l->count - 1].kind == ENTRY_HOLE) {
		l->at[l->count - 1].len += e->len; /* I1 */
		return ERR_OK;
	}
	struct entry *grown = room_for_one(l->at, l->count, &l->room, sizeof(*grown));
	if (!grown)
		return fail(ERR_NOMEM);
	l->at = grown;
	l->at[l->count++] = *e;
	return ERR_OK;
}

static enum err add_hole(struct ingestion *j, uint64_t len)
{
	return level_add(&j->level, &(struct entry){.kind = ENTRY_HOLE, .len = len});
}

static void advance(struct ingestion *j, uint64_t len)
{
	j->off += len;
	j->start += (size_t)MIN(len, (uint64_t)(j->end - j->start)); /* I2 */
}

static enum err add_fresh(struct ingestion *j, const struct entry *e, uint64_t addr)
{
	const uint32_t index = j->fresh_count;
	struct sealed_piece *grown = room_for_one(j->fresh, index, &j->fresh_room, sizeof(*grown));

	if (!grown)
		return fail(ERR_NOMEM);
	j->fresh = grown;
	j->fresh[j->fresh_count++] = (struct sealed_piece){.entry = *e, .addr = addr};
	if (e->kind == ENTRY_NODE || e->len == j->size)
		return ERR_OK;
	if (!j->seen)
		j->seen = map_new();
	if (!j->seen)
		return fail(ERR_NOMEM);
	return map_put(j->seen, BYTES_OF(e->id.b),
		       (struct bytes){(const uint8_t *)&index, sizeof(index)});
}

/* ---- computing on a batch; these functions may run on any thread (cores.h) ---- */

static void hash_range(const uint8_t *key, const struct bytes *blocks, size_t from, size_t to,
		       struct hash *ret)
{
	for (size_t k = from; k < to; k += MULTIHASH_MAX)
		multihash_blake(key, blocks + k, MIN(to - k, (size_t)MULTIHASH_MAX), ret + k);
}

struct identifying {
	const uint8_t *key;
	const struct bytes *plain;
	struct hash ids[BATCH_MAX];
};

static void identify(void *identifying, size_t from, size_t to)
{
	struct identifying *batch = identifying;

	hash_range(batch->key, batch->plain, from, to, batch->ids);
}

struct encrypting {
	const struct seal_keys *keys;
	const struct folder_id *folder;
	enum seal_kind kind;
	const struct bytes *plain;
	uint8_t *room[BATCH_MAX]; /* of sealed_max() bytes for each block */
	struct bytes sealed[BATCH_MAX];
	struct hash names[BATCH_MAX];
	_Atomic enum err err;
};

static size_t sealed_max(struct bytes plain)
{
	return pool_padded(plain.len) + POOL_PAD_TAIL + SEAL_OVERHEAD;
}

static void encrypt_and_name(void *encrypting, size_t from, size_t to)
{
	struct encrypting *batch = encrypting;

	for (size_t k = from; k < to; k++) {
		struct wr w = wr_start_in(batch->room[k], sealed_max(batch->plain[k]));
		uint8_t nonce[32]; /* SEAL_NONCE of them are used */

		rand_seed(nonce);
		const enum err e = pool_seal(&w, batch->keys, batch->folder, batch->kind,
					     batch->plain[k], nonce);

		assert(w.at == batch->room[k]);
		if (e) {
			batch->err = e;
			return;
		}
		batch->sealed[k] = wr_view(&w);
	}
	hash_range(nullptr, batch->sealed, from, to, batch->names);
}

/* ---- storing a batch ---- */

/* Divide the scratch buffer among the blocks.  Returns false if there is no memory. */
static bool make_room(struct ingestion *j, const struct blocks *b, uint8_t *ret[BATCH_MAX])
{
	size_t total = 0;

	for (size_t k = 0; k < b->count; k++)
		total += sealed_max(b->plain[k]);
	wr_reset(&j->scratch);
	uint8_t *at = wr_span(&j->scratch, total);

	for (size_t k = 0; at && k < b->count; k++) {
		ret[k] = at;
		at += sealed_max(b->plain[k]);
	}
	return at != nullptr;
}

/* Encrypt and hash the plaintexts, store them in their order, and complete their entries. */
static NOINLINE enum err store(struct ingestion *j, enum seal_kind kind, const struct blocks *b)
{
	const struct ingestion_config *c = &j->context->c;
	struct encrypting batch = {
		.keys = &j->keys.newest, .folder = &c->folder, .kind = kind, .plain = b->plain};

	if (!b->count)
		return ERR_OK;
	if (!make_room(j, b, batch.room))
		return fail(ERR_NOMEM);
	cores_run(j->context->cores, b->plain, b->count, encrypt_and_name, &batch);
	enum err err = batch.err;

	for (size_t k = 0; k < b->count && !err; k++) {
		struct entry *e = b->entry[k];
		uint64_t addr = 0;

		e->name = batch.names[k];
		e->epoch = j->keys.newest.epoch;
		e->stored = (uint32_t)batch.sealed[k].len;
		err = files_pack_write(c->files, (uint8_t)kind, &e->name, batch.sealed[k], &addr);
		if (err)
			return err;
		marks_wrote(c->marks, addr + e->stored);
		err = add_fresh(j, e, addr);
	}
	return err;
}

/* Whether an entry's content is stored already: by this job, or (checked before) by the core. */
static bool seen_before(struct ingestion *j, struct entry *e)
{
	struct bytes value;
	uint32_t index;

	if (!j->seen || !map_get(j->seen, (struct bytes){e->id.b, HASH_LEN}, &value))
		return false;
	memcpy(&index, value.at, sizeof(index));
	*e = j->fresh[index].entry;
	return true;
}

/* Take what the core says it has under e's id; false if it has nothing.  plain: of a node. */
static bool known(struct ingestion *j, struct entry *e, struct bytes plain)
{
	struct entry had;

	if (node_known(j->context->c.node, e, plain, &had))
		return false;
	j->has_duplicates = true;
	e->name = had.name;
	e->epoch = had.epoch;
	e->stored = had.stored;
	return true;
}

bool ingestion_repeats(const struct ingestion *j, const struct ingestion *other)
{
	for (uint32_t k = 0; k < other->fresh_count; k++)
		for (uint32_t i = 0; i < j->batch_count; i++)
			if (!memcmp(&other->fresh[k].entry.id, &j->level.at[j->desk->batch[i]].id,
				    HASH_LEN))
				return true;
	return false;
}

/* Return ERR_OK if a candidate decrypts to these bytes, and ERR_AGAIN if it is in the bucket. */
static enum err compare(struct ingestion *j, const struct piece *candidate, struct bytes plain)
{
	wr_reset(&j->scratch);
	uint8_t *has = wr_span(&j->scratch, plain.len);
	const enum err e =
		has ? reader_copy(j->context->c.reader, candidate, 0, has, plain.len) : ERR_NOMEM;

	return e || !memcmp(has, plain.at, plain.len) ? e : ERR_DAMAGED;
}

static void add_unique(struct blocks *b, struct entry *e, struct bytes plain)
{
	for (uint32_t k = 0; k < b->count; k++)
		if (!memcmp(&b->entry[k]->id, &e->id, HASH_LEN))
			return;
	b->entry[b->count] = e;
	b->plain[b->count++] = plain;
}

/* Compute the ids of the batch's chunks, and list their entries. */
static NOINLINE void batch_identify(struct ingestion *j, struct blocks *all)
{
	struct identifying batch = {.key = j->keys.id_key, .plain = j->desk->plain};

	cores_run(j->context->cores, batch.plain, all->count, identify, &batch);
	for (uint32_t i = 0; i < all->count; i++) {
		all->entry[i] = &j->level.at[j->desk->batch[i]];
		all->entry[i]->id = batch.ids[i];
	}
}

/* Store the chunks of the batch that nobody has. */
static enum err batch_flush(struct ingestion *j)
{
	const struct ingestion_config *c = &j->context->c;
	struct blocks all = {.count = j->batch_count}, absent = {0};
	bool has_candidate[BATCH_MAX];
	enum err e = ERR_OK;

	if (all.count == 0)
		return ERR_OK;
	struct piece *candidates = j->desk->candidates;

	batch_identify(j, &all);
	if (j->hooks.before_lookup)
		e = j->hooks.before_lookup(j->hooks.arg, j);
	if (e)
		return e;
	j->batch_count = 0;
	c->lock(c->arg);
	for (uint32_t i = 0; i < all.count; i++)
		has_candidate[i] = (known(j, all.entry[i], (struct bytes){0}) || j->needs_search) &&
				   node_query_candidate(c->node, j->work, &j->search, all.entry[i],
							&candidates[i]);
	c->unlock(c->arg);
	for (uint32_t i = 0; !e && i < all.count; i++) {
		struct entry *at = all.entry[i];

		if (has_candidate[i] && j->refuses_copy)
			return ERR_CANCELED;
		const enum err found = has_candidate[i]
					       ? compare(j, &candidates[i], j->desk->plain[i])
					       : ERR_NOENT;

		if ((at->stored && (!found || found == ERR_AGAIN)) || seen_before(j, at))
			continue;
		at->stored = 0; /* an own block may have been damaged since it was stored */
		if (!found) {
			*at = candidates[i].entry;
			e = add_fresh(j, at, REUSE_ADDR);
		} else {
			add_unique(&absent, at, j->desk->plain[i]);
		}
	}
	if (!e)
		e = store(j, SEAL_CHUNK, &absent);
	for (uint32_t i = 0; !e && i < all.count; i++) { /* repeated within the batch */
		const bool is_stored = all.entry[i]->stored || seen_before(j, all.entry[i]);

		assert(is_stored);
	}
	return e;
}

/* ---- bytes ---- */

/* Map the next bytes behind those in buf; inline ones are copied at once. */
static enum err job_map(struct ingestion *j, uint64_t len, uint32_t *count)
{
	const struct ingestion_config *c = &j->context->c;
	uint64_t from = j->off + (j->end - j->start);

	struct node_map map = {j->desk->pieces, j->missing, PIECES_MAX, MISSING_MAX};
	c->lock(c->arg);
	enum err e = node_work_map(c->node, j->work, from, len, &map);
	*count = map.count;
	j->missing_count = map.missing_count;
	size_t at = j->end;

	for (uint32_t i = 0; !e && i < *count && at < j->room; i++) {
		const struct piece *p = &j->desk->pieces[i];
		size_t n = (size_t)MIN(p->len, (uint64_t)(j->room - at));

		if (p->kind == PIECE_INLINE)
			memcpy(j->buf + at, p->data, n);
		at += n;
	}
	c->unlock(c->arg);
	return e;
}

static enum err job_room(struct ingestion *j)
{
	if (!j->buf) {
		j->room = (size_t)MIN(j->size, (uint64_t)WINDOW + CHUNK_BYTES_MAX);
		j->buf = malloc(j->room);
		return j->buf ? ERR_OK : fail(ERR_NOMEM);
	}
	enum err e = batch_flush(j); /* I3 */

	memmove(j->buf, j->buf + j->start, j->end - j->start);
	j->end -= j->start;
	j->start = 0;
	return e;
}

/* Copy mapped pieces behind the bytes in buf, as far as there is room. */
static enum err job_copy(struct ingestion *j, uint32_t count)
{
	uint64_t at = j->off + j->end; /* start is 0 */
	enum err e = ERR_OK;

	for (uint32_t i = 0; !e && i < count && j->end < j->room; i++) {
		const struct piece *p = &j->desk->pieces[i];
		size_t n = (size_t)MIN(p->len, (uint64_t)(j->room - j->end));

		if (p->kind == PIECE_ZERO) {
			if (at < j->zero_from || at > j->zero_to)
				j->zero_from = at;
			j->zero_to = at + p->len;
			n = MIN(n, (size_t)CHUNK_BYTES_MAX); /* the rest is skipped, see zeros() */
		}
		j->base |= p->kind == PIECE_CHUNK;
		if (p->kind != PIECE_INLINE)
			e = reader_copy_waiting(j->context->c.reader, p, 0, j->buf + j->end, n);
		if (e)
			break;
		j->end += n;
		at += n;
		if (n < p->len)
			break;
	}
	return e;
}

/* More bytes into buf: as many as the file seems to allow. */
static enum err job_fill_once(struct ingestion *j)
{
	uint32_t count;
	enum err e = job_room(j);

	if (e)
		return e;
	for (;;) {
		uint64_t left = j->advice.read_end - (j->off + j->end);

		e = job_map(j, MIN(j->map_len, left), &count);
		if (e != ERR_AGAIN || j->map_len <= MAP_MIN)
			break;
		j->map_len = MAP_MIN;
		j->careful = j->base = true;
	}
	if (!e)
		e = job_copy(j, count);
	if (e)
		return e;
	bool hole = count == 1 && j->desk->pieces[0].kind == PIECE_ZERO;
	uint64_t most = hole ? MAP_ZEROS_MAX : WINDOW;

	if (j->careful)
		j->map_len = MAP_MIN;
	else if (j->base && !hole && !j->is_early) /* An early one takes nothing more over. */
		j->map_len = MAP_START;
	else
		j->map_len = MIN(j->map_len * 2, most);
	return ERR_OK;
}

/* Store the chunks that a follower has cut, and wait for the writer. */
static enum err job_await_writer(struct ingestion *j)
{
	const uint64_t before = j->advice.read_end;
	bool is_final = false;
	enum err e = batch_flush(j);

	if (!e)
		e = j->hooks.await_writer(j->hooks.arg, &j->advice.read_end, &is_final);
	if (e)
		return e;
	assert(j->advice.read_end > before || (is_final && j->advice.read_end == before));
	if (is_final)
		j->size = j->advice.end = j->advice.read_end;
	return ERR_OK;
}

/* A block of the base may move between mapping and copying (store/rewrite). */
static enum err job_fill(struct ingestion *j)
{
	enum err e = j->file ? ERR_NODATA : ERR_NOENT; /* an import waits for its next write */

	if (j->hooks.await_writer && j->size == SIZE_UNKNOWN &&
	    j->off + (j->end - j->start) == j->advice.read_end)
		return job_await_writer(j);
	for (int tries = 0; tries < FILL_TRIES && e == ERR_NOENT; tries++)
		e = job_fill_once(j);
	return e;
}

/* ---- the walk ---- */

/* Take over base entries from off on, up to REUSE_MAX of them.  Then get advice on the next chunk.
 */
static enum err job_advise(struct ingestion *j)
{
	const struct ingestion_config *c = &j->context->c;
	const struct entry *old = &j->advice.old;
	enum err err = ERR_OK;

	c->lock(c->arg);
	for (uint32_t n = 0; !err && n < REUSE_MAX && j->off < j->size; n++) {
		j->advice = node_query_boundary(c->node, &j->desk->boundaries, j->off, j->size);
		if (j->advice.method != BOUNDARY_REUSE)
			break;
		err = level_add(&j->level, old);
		holes_add_reused(&j->holes, old, j->off);
		advance(j, old->len);
		j->base = true;
	}
	c->unlock(c->arg);
	return err;
}

/* Skip zeros that start at off; false if there are none to skip. */
static bool zeros(struct ingestion *j, enum err *e)
{
	const struct entry *old = &j->advice.old;

	if (j->off < j->zero_from || j->off >= j->zero_to)
		return false;
	uint64_t run = MIN(j->zero_to, j->size) - j->off;
	uint64_t n = j->zero_to >= j->size ? run : run - run % j->context->zero_cut;

	if (old->kind == ENTRY_HOLE && run >= old->len)
		n = old->len;
	else if (old->kind == ENTRY_HOLE) /* the core resumes its advice only at such a length */
		n = run - run % CHUNK_BYTES_MAX;
	if (n == 0)
		return false;
	*e = add_hole(j, n);
	advance(j, n);
	return true;
}

static bool all_zero(struct bytes b)
{
	return b.len == 0 || (b.at[0] == 0 && memcmp(b.at, b.at + 1, b.len - 1) == 0);
}

static bool repeats_old(const struct ingestion *j, struct bytes plain)
{
	struct hash id;

	if (j->advice.old.kind == ENTRY_HOLE)
		return all_zero(plain);
	hash_keyed(j->keys.id_key, plain, &id);
	return !memcmp(&id, &j->advice.old.id, sizeof(id));
}

/* Return the length of the chunk with which the bytes begin, or 0 if that takes more of them. */
static size_t chunk_length(const struct ingestion *j, struct bytes have)
{
	const uint64_t left = j->advice.end - j->off;
	const size_t old_len = (size_t)MIN(j->advice.old.len, (uint64_t)CHUNK_BYTES_MAX);
	size_t n;

	assert(j->advice.method != BOUNDARY_REUSE && j->advice.end > j->off);
	if (have.len < old_len)
		return 0;
	if (j->advice.method == BOUNDARY_AT_END)
		n = have.len >= left ? (size_t)left : 0;
	else
		n = cut_next(&j->context->cutter,
			     (struct bytes){have.at, (size_t)MIN(have.len, left)},
			     have.len >= left);
	if (old_len && n != old_len && repeats_old(j, (struct bytes){have.at, old_len}))
		return old_len;
	return n;
}

/* Cut one chunk off the bytes in buf, or bring more of them. */
static enum err job_chunk(struct ingestion *j)
{
	if (j->end == j->start)
		return job_fill(j);
	struct bytes have = {j->buf + j->start, j->end - j->start};
	size_t n = chunk_length(j, have);

	if (n == 0)
		return job_fill(j);
	have.len = n;
	if (j->context->lead > -CREDIT_MAX)
		j->context->lead -= (int64_t)n;
	if (all_zero(have)) {
		enum err e = add_hole(j, n);

		advance(j, n);
		return e;
	}
	struct entry e = {.kind = ENTRY_CHUNK, .len = n, .epoch = j->keys.newest.epoch};
	enum err err = level_add(&j->level, &e);

	if (err)
		return err;
	holes_add_new(&j->holes, &(struct holes_chunk){have, j->off});
	j->desk->batch[j->batch_count] = j->level.count - 1;
	j->desk->plain[j->batch_count++] = have;
	if (j->batch_count == 1)
		j->search.off = j->off;
	/* The search would cost more than the small parts of a split chunk. */
	if (j->advice.method != BOUNDARY_AT_END || n > (size_t)BOUNDARY_GRID_PAGES * BOUNDARY_PAGE)
		j->needs_search = j->size > INGESTION_SMALL;
	advance(j, n);
	return j->batch_count == j->context->batch_max ? batch_flush(j) : ERR_OK;
}

/* ---- the tree ---- */

/* Return true unless the stored block of a node is unreadable.  One in the bucket is not read. */
static bool node_is_sound(struct ingestion *j, const struct entry *e, uint64_t addr)
{
	struct hash name = {{0}};

	wr_reset(&j->scratch);
	uint8_t *sealed = wr_span(&j->scratch, e->stored);
	const enum err err =
		sealed ? files_pack_read(j->context->c.files, addr, sealed, e->stored) : ERR_NOMEM;

	if (!err)
		hash_blake(wr_view(&j->scratch), &name);
	return err == ERR_AGAIN || !memcmp(&name, &e->name, sizeof(name));
}

/* The node over at[0..count): known, or stored now. */
static enum err node_store(struct ingestion *j, uint8_t depth, const struct entry *at,
			   uint32_t count, struct entry *ret)
{
	const struct ingestion_config *c = &j->context->c;
	struct entry e = {.kind = ENTRY_NODE};
	struct wr w = {0};
	size_t len;

	for (uint32_t i = 0; i < count; i++)
		e.len += at[i].len;
	node_id(j->keys.id_key, at, count, &e.id);
	node_encode(&w, depth, at, count);
	if (w.bad) {
		wr_fini(&w);
		return fail(ERR_NOMEM);
	}
	uint8_t *plain = wr_take(&w, &len);

	c->lock(c->arg);
	uint64_t addr = 0;
	const bool is_known = known(j, &e, (struct bytes){plain, len}) &&
			      node_query_address(c->node, &e.name, &addr);

	c->unlock(c->arg);
	const bool have = is_known && node_is_sound(j, &e, addr);
	const enum err err =
		have ? ERR_OK : store(j, SEAL_NODE, &(struct blocks){{&e}, {{plain, len}}, 1});

	if (have || err)
		free(plain);
	else
		j->fresh[j->fresh_count - 1].plain = (struct bytes){plain, len};
	if (!err)
		*ret = e;
	return err;
}

/* Entries leave the level for the nodes over them: all, or those that nothing can change. */
static enum err job_fold(struct ingestion *j, uint8_t depth, bool all)
{
	struct level *l = &j->level;
	uint32_t from = 0;
	enum err e = ERR_OK;

	while (!e && from < l->count) {
		const struct entry *at = &l->at[from];
		struct entry node;
		uint32_t n = 1;

		while (!node_ends(&at[n - 1], n) && from + n < l->count)
			n++;
		if (!all && from + n == l->count)
			break;
		e = node_store(j, depth, at, n, &node);
		if (!e)
			e = level_add(&j->nodes, &node);
		from += n;
	}
	l->count -= from;
	memmove(l->at, l->at + from, l->count * sizeof(l->at[0]));
	return e;
}

static enum err job_manifest(struct ingestion *j)
{
	const struct ingestion_config *c = &j->context->c;
	const struct holes_base base = {c->node, c->reader, j->work, c->arg, c->lock, c->unlock};
	struct manifest m = {.size = j->size, .holes = j->level.holes};
	enum err e = ERR_OK;

	for (; !e &&
	       (j->nodes.count || j->level.count > MANIFEST_ROOT_MAX || m.depth < j->base_depth);
	     m.depth++) {
		if (m.depth == MANIFEST_DEPTH_MAX)
			return fail(ERR_FBIG);
		e = job_fold(j, m.depth, true);
		free(j->level.at);
		j->level = j->nodes;
		j->nodes = (struct level){0};
		if (m.depth + 2 <= j->base_depth) {
			j->nodes = j->upper[m.depth + 2];
			j->upper[m.depth + 2] = (struct level){0};
		}
	}
	if (e)
		return e;
	/* At depth 0, the format allows only the sum of the hole entries.  An early ingestion
	 * leaves the holes inside its chunks uncounted. */
	if (m.depth && !j->is_early)
		holes_complete(&j->holes, &base, &m);
	m.count = j->level.count;
	memcpy(m.at, j->level.at, m.count * sizeof(m.at[0]));
	manifest_encode(&j->manifest, &m);
	return j->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Contents of a few bytes ride in the record itself. */
static enum err job_inline(struct ingestion *j)
{
	enum err e = ERR_OK;

	while (!e && j->end < j->size)
		e = job_fill(j);
	if (e)
		return e;
	manifest_inline(&j->manifest, (struct bytes){j->buf, (size_t)j->size});
	return j->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* ---- SQLite journals ---- */

/* struct sqlite_source.  The window moves to the range. */
static enum err journal_read(void *arg, uint64_t off, uint8_t *to, uint32_t len)
{
	struct ingestion *j = arg;

	if (atomic_load_explicit(&j->context->ending, memory_order_relaxed))
		return ERR_AGAIN;
	if (off < j->off)
		j->start = j->end;
	else
		advance(j, off - j->off);
	j->off = off;
	while (j->end - j->start < len) {
		const enum err e = job_fill(j);
		if (e)
			return e;
	}
	memcpy(to, j->buf + j->start, len);
	return ERR_OK;
}

/* ---- jobs ---- */

/* Return true if the core is to expect another EV_SEALED after job_tell_pieces(). */
static bool job_goes_on(const struct ingestion *j)
{
	if (!j->file && !j->is_early) /* Only ingestion_report() ends a commit. */
		return true;
	return !j->err && !j->manifest.len;
}

/* Tell the core the new pieces so far; the batch is empty, or of no more use. */
static enum err job_tell_pieces(struct ingestion *j)
{
	const struct ingestion_config *c = &j->context->c;
	struct event ev = {.kind = EV_SEALED};

	ev.sealed.work = j->work;
	ev.sealed.goes_on = job_goes_on(j);
	ev.sealed.manifest = j->err ? (struct bytes){NULL, 0} : wr_view(&j->manifest);
	ev.sealed.pieces = j->fresh;
	ev.sealed.pieces_count = j->fresh_count;
	if (j->hooks.before_report)
		j->hooks.before_report(j->hooks.arg);
	enum err e = j->file ? ERR_OK : files_pack_sync(c->files); /* I4 */
	if (!e)
		e = c->step(c->arg, &ev);
	if (e)
		return e;
	forget_fresh(j);
	release_mark(j);
	take_mark(j);
	return ERR_OK;
}

static enum err job_part(struct ingestion *j)
{
	static_assert(PART > MANIFEST_NODE_MAX, "less than a part is left");
	enum err e = batch_flush(j);

	if (!e && j->level.count >= PART)
		e = job_fold(j, 0, false);
	return e || j->fresh_count < PART ? e : job_tell_pieces(j);
}

static enum err job_walk(struct ingestion *j)
{
	enum err e = ERR_OK;
	uint64_t asked = UINT64_MAX;

	while (!e && j->off < j->size) {
		if (atomic_load_explicit(&j->context->ending, memory_order_relaxed))
			return ERR_AGAIN; /* the writes are in the journal: sealed after a start */
		if (j->level.count >= PART || j->fresh_count >= PART) {
			e = job_part(j);
			continue;
		}
		/* asked keeps a boundary from being asked for twice, while more bytes come */
		if (asked != j->off && j->desk->boundaries.has_guide) {
			e = job_advise(j);
			if (j->advice.method != BOUNDARY_REUSE)
				asked = j->off;
			continue;
		}
		if (!zeros(j, &e))
			e = job_chunk(j);
	}
	return e ? e : batch_flush(j);
}

/* Size, keys, and the cutter, which is made once: its key never changes. */
static enum err job_begin(struct ingestion *j)
{
	struct ingestion_context *s = j->context;

	j->desk = malloc(sizeof(*j->desk));
	if (!j->desk)
		return fail(ERR_NOMEM);
	s->c.lock(s->c.arg);
	if (j->file)
		j->work = node_query_import(s->c.node, j->file);
	else if (!j->is_early)
		j->size = node_work_size(s->c.node, j->work);
	j->journal = node_work_journal(s->c.node, j->work);
	node_query_guide(s->c.node, j->work, BOUNDARY_PAGE, &j->desk->boundaries);
	node_keys(s->c.node, &j->keys);
	s->c.unlock(s->c.arg);
	if (!j->keys.have || !j->work)
		return fail(ERR_REFUSED);
	j->advice = (struct boundary_advice){BOUNDARY_BY_CONTENTS, j->size, .read_end = j->size};
	/* Each fill ends a batch, so fill little only if chunks may be taken over unread. */
	j->map_len = j->desk->boundaries.has_guide ? MAP_START : WINDOW;
	(void)pthread_mutex_lock(&s->mutex);
	uint8_t *nothing = s->have_cutter ? NULL : calloc(1, CHUNK_BYTES_MAX);

	if (nothing) {
		cut_init(&s->cutter, j->keys.cut_key);
		s->zero_cut = cut_next(&s->cutter, (struct bytes){nothing, CHUNK_BYTES_MAX}, false);
		s->have_cutter = true;
	}
	free(nothing);
	bool ready = s->have_cutter;

	(void)pthread_mutex_unlock(&s->mutex);
	return ready ? ERR_OK : fail(ERR_NOMEM);
}

/* ---- committed drafts ---- */

static enum err ingest_committed(struct ingestion *j)
{
	enum err e = job_begin(j);

	if (e)
		return e;
	if (j->journal)
		return sqlite_recover(&(struct sqlite_source){j->journal, j->size, journal_read, j},
				      &j->recovery);
	if (j->size <= INLINE_BYTES_MAX)
		return job_inline(j);
	e = job_walk(j);
	return e ? e : job_manifest(j);
}

void ingestion_run(struct ingestion *j, uint64_t work)
{
	j->work = work;
	take_mark(j);
	j->err = ingest_committed(j);
	if (!j->err)
		j->err = files_data_check(j->context->c.files); /* I5 */
	free_buffers(j);
	j->hooks = (struct ingestion_hooks){0};
}

bool ingestion_has_new_blocks(const struct ingestion *j)
{
	return j->fresh_count > 0;
}

bool ingestion_reuses_blocks(const struct ingestion *j)
{
	return !j->err && j->has_duplicates;
}

bool ingestion_is_cheap_to_repeat(const struct ingestion *j)
{
	return j->size <= INGESTION_SMALL && !j->fresh_count;
}

void ingestion_fail(struct ingestion *j, enum err e)
{
	if (!j->err)
		j->err = e;
}

bool ingestion_report(struct ingestion *j)
{
	struct event ev = {.kind = EV_SEALED};

	if (j->err && j->fresh_count && job_tell_pieces(j) == ERR_NOSPC)
		return false; /* the next try would store them again */
	ev.sealed.work = j->work;
	ev.sealed.err = j->err;
	ev.sealed.recovery = j->journal ? &j->recovery : NULL;
	ev.sealed.manifest = wr_view(&j->manifest);
	ev.sealed.pieces = j->fresh;
	ev.sealed.pieces_count = j->fresh_count;
	ev.sealed.missing = j->missing;
	ev.sealed.missing_count = j->err == ERR_AGAIN ? j->missing_count : 0;
	return j->context->c.step(j->context->c.arg, &ev) != ERR_NOSPC;
}

/* ---- imports ---- */

enum err ingestion_begin_import(struct ingestion *j, uint64_t file, uint64_t size)
{
	assert(file && size > INLINE_BYTES_MAX);
	j->file = file;
	j->size = size;
	const enum err e = job_room(j);

	return e ? e : job_begin(j);
}

/* Store and report the chunks in the window.  No mark is held between writes, which may be late. */
static enum err import_window(struct ingestion *j)
{
	take_mark(j);
	enum err e = job_walk(j);

	if (e == ERR_NODATA)
		j->err = job_room(j);
	else
		j->err = e ? e : job_manifest(j);
	e = job_tell_pieces(j);
	release_mark(j);
	return j->err ? j->err : e;
}

enum err ingestion_write(struct ingestion *j, uint64_t off, struct bytes data)
{
	enum err e = ERR_OK;

	if (off != j->off + j->end || data.len > j->size - off)
		return fail(ERR_INVAL);
	for (size_t done = 0, n; !e && done < data.len; done += n) {
		n = MIN(data.len - done, j->room - j->end);
		memcpy(j->buf + j->end, data.at + done, n);
		j->end += n;
		if (j->end == j->room || j->off + j->end == j->size)
			e = import_window(j);
	}
	return e;
}

enum err ingestion_finish_import(struct ingestion *j)
{
	assert(j->file && j->start == 0 && !j->desk->boundaries.has_guide);
	j->size = j->advice.end = j->advice.read_end = j->off + j->end;
	assert(j->size > INLINE_BYTES_MAX);
	return import_window(j);
}

bool ingestion_is_complete(const struct ingestion *j)
{
	return j->off == j->size;
}

/* ---- early ingestion ---- */

/* Put the entries of the base's last node of a depth into a level, except the last one. */
static enum err take_last_node(struct ingestion *j, const struct manifest *base, uint8_t depth,
			       struct level *l)
{
	const struct ingestion_config *c = &j->context->c;

	*l = (struct level){.at = malloc(MANIFEST_NODE_MAX * sizeof(*l->at)),
			    .room = MANIFEST_NODE_MAX};
	if (!l->at)
		return fail(ERR_NOMEM);
	c->lock(c->arg);
	const enum err e = node_query_last_entries(c->node, base, depth, l->at, &l->count);

	c->unlock(c->arg);
	l->count = e ? 0 : l->count - 1;
	return e;
}

/*
 * Continue where the ingestion of the base has ended, in time that does not grow with the file.
 * Its last chunk and its last node of each depth were cut short by the end of the file, so they
 * are computed again.
 */
static enum err job_resume(struct ingestion *j, const struct manifest *base)
{
	j->base_depth = base->depth;
	for (uint8_t depth = 0; depth <= base->depth; depth++) {
		struct level *l = depth == 0   ? &j->level
				  : depth == 1 ? &j->nodes
					       : &j->upper[depth];
		const enum err e = take_last_node(j, base, depth, l);

		if (e)
			return e;
	}
	const struct entry last = j->level.at[j->level.count];
	const uint64_t hole = last.kind == ENTRY_HOLE ? last.len : 0;
	const uint64_t kept = hole - hole % j->context->zero_cut;

	if (last.len > base->size)
		return fail(ERR_DAMAGED);
	j->off = base->size - last.len + kept;
	j->level.holes = base->holes - MIN(base->holes, hole);
	return kept ? add_hole(j, kept) : ERR_OK;
}

static enum err ingest_early(struct ingestion *j, const struct early_job *early)
{
	enum err e = job_begin(j);

	if (!e && !early->is_first)
		e = job_resume(j, &early->base);
	if (!e && j->hooks.await_writer) {
		assert(!j->desk->boundaries.has_guide); /* Its advice would need the size. */
		j->size = j->advice.end = SIZE_UNKNOWN;
	}
	if (!e)
		e = job_walk(j);
	if (!e)
		e = files_data_check(j->context->c.files); /* I5 */
	return e ? e : job_manifest(j);
}

enum err ingestion_run_early(struct ingestion_context *context, const struct early_job *early,
			     struct ingestion_hooks hooks)
{
	struct ingestion *j = ingestion_new(context, hooks);

	if (!j) { /* The replica waits for a report. */
		(void)context->c.step(context->c.arg,
				      &(struct event){.kind = EV_SEALED, .sealed.work = early->no});
		return fail(ERR_NOMEM);
	}
	j->work = early->no;
	j->size = early->size;
	j->is_early = true;
	/* A copy needs the chunk boundaries of its original, which is found by its final size. */
	j->refuses_copy = early->is_first;
	take_mark(j);
	j->err = ingest_early(j, early);
	const enum err told = job_tell_pieces(j), e = j->err ? j->err : told;

	ingestion_free(j);
	return e;
}
