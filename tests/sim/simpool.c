// SPDX-License-Identifier: MIT
/*
 * simpool.c - see simpool.h
 *
 * The sealer takes the same cuts and makes the same tree as the daemon's (store/sealer), in one go:
 * what it stores is synced before the core hears of it.
 */
#include "simpool.h"
#include "base/cleanup.h"
#include "blocks.h"
#include "codec/cut.h"
#include "deaths.h"
#include "needed.h"
#include "oracle_impl.h"
#include "replica/parts/query/node_query.h"
#include "simnode.h"
#include "thinning.h"
#include <stdlib.h>

#define MISSING_MAX 32
#define PIECES_MAX 40
#define CHUNK_PAGES 128 /* if chunks are split; a file of two chunks is then large enough */

struct entries {
	struct entry *at;
	uint32_t count, room;
};
struct job {
	struct job *next;
	struct simnode *n;
	uint64_t work, size;
	bool is_early;
	uint64_t start; /* of the bytes that level does not cover yet */
	enum err result;
	uint32_t first_piece; /* on the disk */
	struct node_keys keys;
	struct entries level;
	struct sealed_piece *fresh;
	uint32_t fresh_count, fresh_room;
	struct missing missing[MISSING_MAX];
	uint32_t missing_count;
	struct map *seen; /* id -> entry sealed in this job */
	struct reuse_search search;
	struct boundaries boundaries;
	struct wr buf, manifest;
};

static void add(struct entries *l, const struct entry *e)
{
	struct entry *last = l->count ? &l->at[l->count - 1] : NULL;

	if (last && last->kind == ENTRY_HOLE && e->kind == ENTRY_HOLE) {
		last->len += e->len;
		return;
	}
	if (l->count == l->room) {
		l->room = l->room ? l->room * 2 : 32;
		l->at = realloc(l->at, l->room * sizeof(*l->at));
		assert(l->at);
	}
	l->at[l->count++] = *e;
}

static void random_nonce(struct simnode *n, uint8_t nonce[SEAL_NONCE])
{
	dice_bytes(&n->w->dice, nonce, SEAL_NONCE);
}

static struct sealed_piece *add_fresh(struct job *j, const struct entry *e)
{
	if (j->fresh_count == j->fresh_room) {
		j->fresh_room = j->fresh_room ? j->fresh_room * 2 : 8;
		j->fresh = realloc(j->fresh, j->fresh_room * sizeof(*j->fresh));
		assert(j->fresh);
	}
	if (map_put(j->seen, BYTES_OF(e->id.b), (struct bytes){(const uint8_t *)e, sizeof(*e)}))
		abort();
	j->fresh[j->fresh_count] = (struct sealed_piece){.entry = *e};
	return &j->fresh[j->fresh_count++];
}

/* Take another device's chunk if it is here and has these bytes. */
static bool reuse(struct job *j, struct entry chunk, struct bytes plain, struct entry *ret)
{
	struct simnode *n = j->n;
	struct piece candidate;
	auto_wr has = {0};

	chunk.epoch = j->keys.newest.epoch;
	if (!n->w->p->resaves ||
	    !node_query_candidate(n->node, j->work, &j->search, &chunk, &candidate) ||
	    simpool_read(n, &candidate, 1, &has) || !bytes_equal(wr_view(&has), plain))
		return false;
	*ret = candidate.entry;
	add_fresh(j, ret)->addr = REUSE_ADDR;
	n->w->counts[COUNT_REUSED]++;
	world_say(n->w, "node %u: reuses block %02x%02x", n->no, ret->name.b[0], ret->name.b[1]);
	return true;
}

/* Seal and store a plaintext that nobody has, or take what there is. */
static void store(struct job *j, enum seal_kind kind, struct bytes plain, struct entry *e)
{
	struct bytes id = {e->id.b, HASH_LEN}, value;
	struct entry had;
	uint8_t nonce[SEAL_NONCE];

	bool known = node_known(j->n->node, e, plain, &had) == ERR_OK;
	if (!known && map_get(j->seen, id, &value)) {
		memcpy(&had, value.at, sizeof(had));
		known = true;
	}
	if (known || (kind == SEAL_CHUNK && reuse(j, *e, plain, &had))) {
		oracle_plain(j->n->w, kind, &e->id, plain, NULL);
		e->name = had.name;
		e->epoch = had.epoch;
		e->stored = had.stored;
		return;
	}
	random_nonce(j->n, nonce);
	struct wr w = {.at = malloc(1 + plain.len + SEAL_OVERHEAD)};
	w.room = 1 + plain.len + SEAL_OVERHEAD;
	wr_u8(&w, WIRE_DATA);
	seal_piece(&w, &j->keys.newest, &j->n->config.folder, kind, 0, (uint32_t)plain.len, plain,
		   nonce);
	assert(!w.bad);
	struct blob *message = blob_take(w.at, w.len);
	oracle_plain(j->n->w, kind, &e->id, plain, message);
	oracle_name(j->n->w, message, &e->name);
	e->epoch = j->keys.newest.epoch;
	e->stored = (uint32_t)w.len - 1;
	blocks_add(j->n, e, plain, message);
	struct sealed_piece *p = add_fresh(j, e);
	p->addr = simdisk_pack(&j->n->disk, (uint8_t)kind, &e->name, message);
	if (kind == SEAL_NODE) {
		uint8_t *copy = malloc(plain.len);
		assert(copy);
		memcpy(copy, plain.at, plain.len);
		p->plain = (struct bytes){copy, plain.len};
	}
}

/* The next bytes of the work from off, into buf. */
static enum err fill(struct job *j, uint64_t off, uint64_t len)
{
	static struct piece pieces[PIECES_MAX]; /* one job at a time: off the stack */
	enum err e = ERR_OK;

	wr_reset(&j->buf);
	while (!e && j->buf.len < len) {
		struct node_map map = {pieces, j->missing, PIECES_MAX, MISSING_MAX};
		e = node_work_map(j->n->node, j->work, off + j->buf.len, len - j->buf.len, &map);
		j->missing_count = map.missing_count;
		size_t before = j->buf.len;
		if (!e)
			e = simpool_read(j->n, pieces, map.count, &j->buf);
		if (!e && j->buf.len == before) {
			world_fail(j->n->w, "node %u: node_work_map() maps nothing at %llu of %llu",
				   j->n->no, (unsigned long long)off, (unsigned long long)j->size);
			return ERR_IO;
		}
	}
	if (!e && j->buf.len > len) {
		world_fail(j->n->w, "node %u: node_work_map() maps too much", j->n->no);
		return ERR_IO;
	}
	return e;
}

static bool all_zero(struct bytes b)
{
	return b.len == 0 || (b.at[0] == 0 && memcmp(b.at, b.at + 1, b.len - 1) == 0);
}

/* The same on all devices, as one folder has one such key. */
static void chunk_id(const struct job *j, struct bytes plain, struct hash *ret)
{
	if (j->n->w->p->real)
		hash_keyed(j->keys.id_key, plain, ret);
	else
		oracle_sum(plain, ret);
}

static bool repeats_old(const struct job *j, const struct entry *old, struct bytes plain)
{
	struct hash id;

	if (old->kind == ENTRY_HOLE)
		return all_zero(plain);
	chunk_id(j, plain, &id);
	return memcmp(&id, &old->id, sizeof(id)) == 0;
}

static enum err chunk(struct job *j, uint64_t off, const struct boundary_advice *advice,
		      uint64_t *len)
{
	const uint32_t fixed = j->n->w->p->chunk;
	const bool is_exact = advice->method == BOUNDARY_AT_END;
	const uint64_t most = fixed && !is_exact ? fixed - off % fixed : CHUNK_BYTES_MAX;
	const uint64_t want = MIN(advice->end - off, most);
	const size_t old_len = (size_t)MIN(advice->old.len, (uint64_t)CHUNK_BYTES_MAX);
	enum err e = fill(j, off, MAX(want, old_len));

	if (e)
		return e;
	struct bytes have = {j->buf.at, (size_t)want};
	if (!fixed && !is_exact)
		have.len = cut_next(&j->n->w->cutter, have, off + want == advice->end);
	if (old_len && old_len != have.len &&
	    repeats_old(j, &advice->old, (struct bytes){j->buf.at, old_len})) {
		have.len = old_len;
		j->n->w->counts[COUNT_REPEATED] += advice->old.kind == ENTRY_CHUNK;
	} else if (is_exact) {
		j->n->w->counts[COUNT_SPLIT] += j->boundaries.split_end != 0;
	}
	assert(have.len);
	struct entry entry = {.kind = ENTRY_HOLE, .len = have.len};
	if (!all_zero(have)) {
		entry.kind = ENTRY_CHUNK;
		chunk_id(j, have, &entry.id);
		j->search.off = off;
		store(j, SEAL_CHUNK, have, &entry);
	}
	add(&j->level, &entry);
	*len = have.len;
	return ERR_OK;
}

static enum err walk(struct job *j)
{
	const struct plan *p = j->n->w->p;

	node_query_guide(j->n->node, j->work, p->splits ? p->chunk / CHUNK_PAGES : BOUNDARY_PAGE,
			 &j->boundaries);
	for (uint64_t off = j->start, len = 0; off < j->size; off += len) {
		const struct boundary_advice advice =
			node_query_boundary(j->n->node, &j->boundaries, off, j->size);

		if (advice.method == BOUNDARY_REUSE) {
			add(&j->level, &advice.old);
			len = advice.old.len;
			continue;
		}
		enum err e = chunk(j, off, &advice, &len);
		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err accept_block(void *arg, const struct missing *block)
{
	(void)arg;
	(void)block;
	return ERR_OK;
}

/* Check that a draft with the bytes of its guide has got an equal manifest. */
static void check_unchanged(const struct job *j)
{
	const struct manifest *guide = &j->boundaries.guide;
	struct mapping_walk nodes = {.show = accept_block, .looks = UINT32_MAX};
	struct hash old_sum, new_sum;
	auto_wr old = {0};

	if (!j->boundaries.has_guide || guide->size != j->size)
		return;
	manifest_encode(&old, guide);
	if (manifest_equal(wr_view(&old), wr_view(&j->manifest)))
		return;
	if (mapping_walk(j->n->kv, guide, &nodes) || nodes.blind)
		return;
	if (oracle_content_sum(j->n->w, wr_view(&old), &old_sum) &&
	    oracle_content_sum(j->n->w, wr_view(&j->manifest), &new_sum) &&
	    memcmp(&old_sum, &new_sum, sizeof(old_sum)) == 0)
		world_fail(j->n->w, "node %u: unchanged bytes have got another manifest", j->n->no);
}

static void raise_level(struct job *j, uint8_t depth)
{
	struct entries up = {0};

	for (uint32_t from = 0; from < j->level.count;) {
		const struct entry *at = &j->level.at[from];
		struct entry node = {.kind = ENTRY_NODE};
		struct wr plain = {0};
		uint32_t n = 1;
		while (!node_ends(&at[n - 1], n) && from + n < j->level.count)
			n++;
		for (uint32_t k = 0; k < n; k++)
			node.len += at[k].len;
		node_id(j->keys.id_key, at, n, &node.id);
		node_encode(&plain, depth, at, n);
		assert(!plain.bad);
		store(j, SEAL_NODE, wr_view(&plain), &node);
		wr_fini(&plain);
		add(&up, &node);
		from += n;
	}
	free(j->level.at);
	j->level = up;
}

static enum err run(struct job *j)
{
	struct manifest m = {.size = j->size};

	if (j->size <= INLINE_BYTES_MAX) {
		enum err e = fill(j, 0, j->size);
		if (!e)
			manifest_inline(&j->manifest, wr_view(&j->buf));
		return e;
	}
	if (!j->n->w->cuts && !j->n->w->p->chunk)
		cut_init(&j->n->w->cutter, j->keys.cut_key);
	j->n->w->cuts = true;
	enum err e = walk(j);
	if (e)
		return e;
	for (uint32_t k = 0; k < j->level.count; k++)
		m.holes += j->level.at[k].kind == ENTRY_HOLE ? j->level.at[k].len : 0;
	for (; j->level.count > MANIFEST_ROOT_MAX; m.depth++)
		raise_level(j, m.depth);
	m.count = j->level.count;
	memcpy(m.at, j->level.at, m.count * sizeof(m.at[0]));
	manifest_encode(&j->manifest, &m);
	check_unchanged(j);
	return ERR_OK;
}

static void job_fini(struct job *j)
{
	for (uint32_t k = 0; k < j->fresh_count; k++)
		free((void *)(uintptr_t)j->fresh[k].plain.at);
	free(j->fresh);
	free(j->level.at);
	map_free(j->seen);
	map_free(j->search.by_id);
	wr_fini(&j->buf);
	wr_fini(&j->manifest);
	free(j);
}

/* Tell the node the result of a job, and free the job. */
static void finish(struct job *j)
{
	struct event ev = {.kind = EV_SEALED};
	struct simnode *n = j->n;

	ev.sealed.work = j->work;
	ev.sealed.err = j->is_early ? ERR_OK : j->result;
	ev.sealed.manifest = wr_view(&j->manifest);
	ev.sealed.pieces = j->fresh;
	ev.sealed.pieces_count = j->fresh_count;
	ev.sealed.missing = j->missing;
	ev.sealed.missing_count = ev.sealed.err == ERR_AGAIN ? j->missing_count : 0;
	for (uint32_t k = 0; k < ev.sealed.missing_count; k++)
		needed_missing(n, &j->missing[k].name);
	enum err e = simnode_step(n, &ev);
	if (j->is_early) {
		n->w->counts[COUNT_EARLY] += !e && !j->result;
	} else if (e == ERR_NOSPC) { /* the job is kept until there is room */
		world_timer_of(n, TIMER_SEAL, 5 * SIM_SECOND)->a = j->work;
	} else if (!j->result && !n->dying) {
		oracle_sealed(n, wr_view(&j->manifest));
		deaths_sealed(n, wr_view(&j->manifest));
		thinning_sealed(n, wr_view(&j->manifest));
		needed_sealed(n, wr_view(&j->manifest));
	}
	job_fini(j);
}

static struct job *job_new(struct simnode *n, uint64_t work)
{
	struct job *j = calloc(1, sizeof(*j));

	assert(j);
	j->n = n;
	j->work = work;
	j->seen = map_new();
	assert(j->seen);
	j->first_piece = n->disk.pieces_count;
	node_keys(n->node, &j->keys);
	return j;
}

/* A collection may run between the sealer's choice of a stored block and its answer. */
static void finish_later(struct job *j)
{
	struct simnode *n = j->n;

	j->next = n->jobs;
	n->jobs = j;
	world_timer_of(n, TIMER_SEALED,
		       world_about(n->w, world_chance(n->w, 4) ? SIM_SECOND / 2 : 5000))
		->a = j->work;
}

/* Take over all entries of the base except the last, without telling the node. */
static enum err resume(struct job *j, const struct manifest *base)
{
	for (;;) {
		struct entry entry;
		const enum err e = mapping_find(j->n->kv, base, j->start, &entry, &(uint64_t){0},
						&(struct missing){0});

		if (e || j->start + entry.len == base->size)
			return e;
		add(&j->level, &entry);
		j->start += entry.len;
	}
}

void simpool_ingest_early(struct simnode *n, uint64_t file)
{
	struct early_job early;

	if (!n->w->p->ingests || !n->node || n->dying)
		return;
	/* The replica has other rules for the report of a follower. */
	typeof(node_query_early_begin) *begin =
		n->no % 2 ? node_query_early_follow : node_query_early_begin;

	if (!begin(n->node, file, (struct early_folder){0}, &early))
		return;
	struct job *j = job_new(n, early.no);

	j->is_early = true;
	j->size = early.size;
	j->result = j->keys.have ? ERR_OK : ERR_REFUSED;
	if (!j->result && !early.is_first)
		j->result = resume(j, &early.base);
	if (!j->result)
		j->result = run(j);
	simdisk_sync_packs(&n->disk);
	world_say(n->w, "node %u: ingests file %llu early: %s", n->no, (unsigned long long)file,
		  err_text(j->result));
	if (world_chance(n->w, 4))
		finish_later(j);
	else
		finish(j);
}

void simpool_seal(struct simnode *n, uint64_t work)
{
	struct job *j = job_new(n, work);

	if (!j->keys.have) {
		world_fail(n->w, "node %u: ACT_SEAL without keys", n->no);
		job_fini(j);
		return;
	}
	j->size = node_work_size(n->node, work);
	j->result = run(j);
	simdisk_sync_packs(&n->disk);
	if (n->w->p->collects)
		finish_later(j);
	else
		finish(j);
}

void simpool_sealed(struct simnode *n, uint64_t work)
{
	struct job **link = &n->jobs;

	while ((*link)->work != work)
		link = &(*link)->next;
	struct job *j = *link;

	*link = j->next;
	finish(j);
}

uint32_t simpool_indexed_pieces(const struct simnode *n)
{
	uint32_t count = n->disk.pieces_count;

	for (const struct job *j = n->jobs; j; j = j->next)
		count = MIN(count, j->first_piece);
	return count;
}

void simpool_forget(struct simnode *n)
{
	while (n->jobs) {
		struct job *j = n->jobs;

		n->jobs = j->next;
		job_fini(j);
	}
}

void simpool_pair(struct sign_pair *p, uint8_t number)
{
	static struct sign_pair pairs[256]; /* making one takes longer than many a run's steps */
	static bool made[256];
	uint8_t seed[32] = {number};

	if (!made[number])
		sign_pair_init(&pairs[number], seed);
	made[number] = true;
	*p = pairs[number];
}

/* As folder/host: what was derived for an epoch is kept. */
static enum err keys_of(struct simnode *n, uint32_t epoch, struct seal_keys *ret)
{
	for (uint32_t k = 0; k < n->keys_count; k++) {
		if (n->keys[k].epoch == epoch) {
			*ret = n->keys[k];
			return ERR_OK;
		}
	}
	enum err e = node_keys_of(n->node, epoch, ret);
	if (!e && n->keys_count < ARRAY_LEN(n->keys))
		n->keys[n->keys_count++] = *ret;
	return e;
}

uint8_t *simpool_bundle(struct simnode *n, const struct action *a, size_t *len)
{
	struct bundle_head head = a->bundle.head;
	struct seal_keys keys;
	struct wr sealed = {0}, whole = {0};
	uint8_t nonce[SEAL_NONCE];

	if (keys_of(n, head.epoch, &keys)) {
		world_fail(n->w, "node %u: ACT_BUNDLE of an epoch without key", n->no);
		return NULL;
	}
	if (!n->liar)
		n->w->roster_head = head.roster;
	random_nonce(n, nonce);
	seal_piece(&sealed, &keys, &n->config.folder, SEAL_BUNDLE, 0, (uint32_t)a->bundle.len,
		   (struct bytes){a->bundle.body, a->bundle.len}, nonce);
	head.body = wr_view(&sealed);
	bundle_encode(&whole, &head);
	bundle_sign(&whole, 0, &n->config.device);
	assert(!whole.bad && whole.len <= BUNDLE_BYTES_MAX);
	wr_fini(&sealed);
	return wr_take(&whole, len);
}

/* Those of the epoch it says it is of.  ERR_NOENT: they are not known. */
static enum err piece_keys(struct simnode *n, struct bytes sealed, struct seal_keys *ret)
{
	struct seal_info info;
	enum err e = seal_peek(sealed, &info);

	if (!e && keys_of(n, info.epoch, ret))
		e = ERR_NOENT;
	return e;
}

/* Open a sealed piece, appended to w.  ERR_NOENT: its key is not known. */
static enum err open_piece(struct simnode *n, struct bytes sealed, enum seal_kind kind,
			   struct wr *w)
{
	struct seal_info info;
	struct seal_keys keys;
	enum err e = piece_keys(n, sealed, &keys);

	if (e)
		return e;
	size_t before = w->len;
	uint8_t *to = wr_span(w, sealed.len - SEAL_OVERHEAD);
	assert(to);
	e = seal_open(sealed, &keys, &n->config.folder, kind, to, &info);
	if (e)
		w->len = before;
	return e;
}

enum err simpool_open(struct simnode *n, struct bytes raw, bool verify, struct bundle **ret)
{
	struct bundle *b = calloc(1, sizeof(*b));
	struct wr plain = {0};
	size_t len;

	assert(b);
	b->raw = malloc(raw.len ? raw.len : 1);
	assert(b->raw);
	memcpy(b->raw, raw.at, raw.len);
	b->raw_len = raw.len;
	struct bytes whole = {b->raw, raw.len};
	enum err e = bundle_decode(whole, &b->head);
	if (!e && verify && !bundle_verify(whole, &b->head))
		e = ERR_FORGED;
	if (!e) {
		oracle_blake(n->w, whole, &b->hash); /* bundle_hash() */
		e = open_piece(n, b->head.body, SEAL_BUNDLE, &plain);
	}
	if (!e) {
		b->plain = wr_take(&plain, &len);
		e = bundle_records(b, len);
	}
	wr_fini(&plain);
	if (e && e != ERR_NOENT) {
		bundle_free(b);
		return e;
	}
	*ret = b;
	return ERR_OK;
}

enum err simpool_node(struct simnode *n, struct bytes sealed, struct wr *w)
{
	static struct entry at[MANIFEST_NODE_MAX]; /* one at a time: off the stack */
	uint8_t depth;
	uint32_t count;
	enum err e = open_piece(n, sealed, SEAL_NODE, w);

	return e ? e : node_decode(wr_view(w), &depth, at, &count);
}

enum err simpool_chunk(struct simnode *n, struct bytes sealed, struct wr *w)
{
	return open_piece(n, sealed, SEAL_CHUNK, w);
}

enum err simpool_body(struct simnode *n, struct bytes sealed, struct wr *w)
{
	return open_piece(n, sealed, SEAL_BUNDLE, w);
}

/* Its name and its seal, which stay what they are: so each piece is looked at once. */
static enum err check_piece(struct simnode *n, struct simpiece *s, const struct hash *want)
{
	struct bytes sealed = simdisk_sealed(s);
	struct wr plain = {0};
	struct seal_keys keys;
	struct hash name;

	if (s->opened && !simnode_is_rotten(n, &s->name))
		return memcmp(&s->name, want, sizeof(*want)) ? ERR_DAMAGED : ERR_OK;
	oracle_name(n->w, s->message, &name);
	enum err e = memcmp(&name, want, sizeof(name)) ? ERR_DAMAGED : ERR_OK;
	if (!e && !s->message->sound)
		e = open_piece(n, sealed, SEAL_CHUNK, &plain);
	else if (!e) /* somebody has opened it: but has this one the key? */
		e = piece_keys(n, sealed, &keys);
	wr_fini(&plain);
	s->opened = !e;
	s->message->sound |= !e;
	return e;
}

static enum err read_chunk(struct simnode *n, const struct piece *p, uint64_t len, struct wr *w)
{
	struct simpiece *s = simdisk_piece(&n->disk, p->addr);
	enum err e =
		s && s->len == p->entry.stored ? check_piece(n, s, &p->entry.name) : ERR_DAMAGED;
	struct wr plain = {0};

	if (e)
		return e;
	struct bytes sealed = simdisk_sealed(s);
	if (n->w->p->real)
		e = open_piece(n, sealed, SEAL_CHUNK, &plain);
	struct bytes b =
		n->w->p->real ? wr_view(&plain)
			      : (struct bytes){sealed.at + SEAL_HEAD, sealed.len - SEAL_OVERHEAD};
	if (!e && (p->from > b.len || len > b.len - p->from))
		e = ERR_DAMAGED;
	if (!e)
		wr_raw(w, b.at + p->from, len);
	wr_fini(&plain);
	return e;
}

enum err simpool_read(struct simnode *n, const struct piece *p, uint32_t count, struct wr *w)
{
	const size_t before = w->len;
	uint64_t len = 0;

	for (uint32_t k = 0; k < count; k++)
		len += p[k].len;
	(void)wr_span(w, len); /* room for all at once */
	w->len = before;
	for (uint32_t k = 0; k < count; k++) {
		enum err e = ERR_OK;
		uint8_t *to;
		switch (p[k].kind) {
		case PIECE_ZERO:
			to = wr_span(w, p[k].len);
			assert(to);
			memset(to, 0, p[k].len);
			break;
		case PIECE_INLINE:
			wr_raw(w, p[k].data, p[k].len);
			break;
		case PIECE_DATA:
			e = p[k].addr + p[k].len > n->disk.data.len ? ERR_DAMAGED : ERR_OK;
			if (!e)
				wr_raw(w, n->disk.data.at + p[k].addr, p[k].len);
			break;
		case PIECE_CHUNK:
			e = read_chunk(n, &p[k], p[k].len, w);
			break;
		}
		if (e && p[k].kind == PIECE_CHUNK && simnode_is_rotten(n, &p[k].entry.name))
			return e;
		if (e) {
			world_fail(n->w, "node %u: a mapped piece of kind %d is not there: %s",
				   n->no, (int)p[k].kind, err_text(e));
			return e;
		}
	}
	return ERR_OK;
}
