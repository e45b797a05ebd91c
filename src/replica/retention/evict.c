// SPDX-License-Identifier: MIT
/*
 * evict.c - see evict.h
 *
 * That enough keepers have a version stays true, whatever becomes of its file.  So it is asked
 * once, when the file is taken in hand; only a pin, or a keeper that is no more or has found
 * damage, makes a round begin again.  A file that changes while pieces are doomed is looked at
 * again before any more are dropped.
 *
 * Old versions are not spared.  The keeper that has confirmed a chunk learns of every version that
 * shares it, and retains it for them by its own keep_versions.
 *
 * I1  each round takes only files that come later, by use, than those of the round before: it ends
 */
#include "replica/retention/evict.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/history.h"
#include "replica/tree/notes.h"
#include "replica/tree/times.h"

#define LOOKS_WORK (2 * VIEW_WORK_MS) /* of the view, in one step */
#define FILE_LOOKS_MAX (1u << 26) /* a member can make a file of more chunks than exist */

enum part { IDLE, CHOOSE, GATHER, SEALERS, SPARE, SPARE_HELD, DROP };
struct victim {
	int64_t used_ms;
	struct inode_id id;
};
struct evict {
	int64_t now_ms; /* the wall time of the running step */
	struct evict_config c;
	enum part part;
	struct inode_id under;
	uint64_t bytes, gathered, freed; /* bytes: still to be freed */
	struct victim done, last; /* I1: before this round, and with it */
	struct victim *victims;
	uint32_t count, room, next;
	bool everything; /* no number of bytes was given */
	bool more; /* files were left out of this round */
	bool dropped; /* something, in this round */
	struct inode_id at; /* of all inodes */
	struct holding_file file; /* in hand, while versions are left of it */
	size_t version;
	uint64_t off, file_looks;
	struct rkey held_row; /* the last one that was read */
	struct map *touched; /* inodes; NULL while idle */
	uint64_t reused_usec; /* when a version that is being sealed last took over a piece */
	struct map *doomed; /* names; NULL while idle */
};

struct evict *evict_new(const struct evict_config *c)
{
	struct evict *x = calloc(1, sizeof(*x));

	if (x)
		x->c = *c;
	return x;
}

static void end(struct evict *x)
{
	map_free(x->doomed);
	map_free(x->touched);
	free(x->victims);
	wr_fini(&x->file.versions);
	*x = (struct evict){.c = x->c, .freed = x->freed, .reused_usec = x->reused_usec};
}

void evict_free(struct evict *x)
{
	if (x)
		end(x);
	free(x);
}

static void begin_part(struct evict *x, enum part part)
{
	x->part = part;
	x->at = (struct inode_id){0, 0};
	x->version = x->file.versions.len;
}

void evict_doubt(struct evict *x)
{
	if (!x->part)
		return;
	map_free(x->doomed);
	x->doomed = NULL;
	x->count = x->next = 0;
	x->gathered = 0;
	x->more = x->dropped = false;
	x->last = x->done;
	begin_part(x, CHOOSE);
}

enum err evict_begin(struct evict *x, struct inode_id under, uint64_t bytes)
{
	if (x->part)
		return ERR_BUSY;
	x->touched = map_new();
	if (!x->touched)
		return fail(ERR_NOMEM);
	x->under = under;
	x->bytes = bytes;
	x->everything = bytes == UINT64_MAX;
	x->done.used_ms = INT64_MIN;
	x->part = CHOOSE;
	evict_doubt(x);
	return ERR_OK;
}

void evict_spare(struct evict *x, const struct hash *name)
{
	if (x->doomed && x->part != GATHER)
		(void)map_del(x->doomed, BYTES_OF(name->b));
}

void evict_reused(struct evict *x, const struct hash *name, uint64_t now)
{
	if (x->part > GATHER)
		evict_spare(x, name);
	else
		x->reused_usec = now;
}

void evict_touched(struct evict *x, struct inode_id id)
{
	uint8_t key[INODE_ID_LEN];

	if (x->part >= SPARE && map_put(x->touched, ids_key(key, id), (struct bytes){key, 0}))
		evict_doubt(x);
}

/* ---- choosing ---- */

static int victim_compare(const void *a, const void *b)
{
	const struct victim *x = a, *y = b;

	return x->used_ms != y->used_ms ? (x->used_ms < y->used_ms ? -1 : 1)
					: inode_compare(x->id, y->id);
}

static void keep_oldest(struct evict *x)
{
	if (x->count)
		qsort(x->victims, x->count, sizeof(x->victims[0]), victim_compare);
	x->more |= x->count > EVICT_FILES_MAX;
	x->count = MIN(x->count, (uint32_t)EVICT_FILES_MAX);
}

/* With all that is shown as one with it. */
static enum holding_word is_asked(void *evict, struct inode_id id)
{
	const struct evict *x = evict;
	struct inode_id part = x->under;

	for (uint32_t k = 1; !inode_equal(id, part); k++)
		if (!holding_part(x->c.view, x->under, k, &part))
			return HOLDING_SILENT;
	return HOLDING_YES;
}

/* It is one once something of it is found here. */
static enum err add_victim(struct evict *x)
{
	struct victim v = {x->file.wall_ms, x->file.id};
	enum err e = notes_used(x->c.kv, v.id, &v.used_ms);

	/* A use that is dated in the future came before the clock went back, so before all since.
	 */
	if (v.used_ms > x->now_ms + TIMES_TOLERANCE_MS)
		v.used_ms -= INT64_MAX;
	if ((e && e != ERR_NOENT) || victim_compare(&v, &x->done) <= 0)
		return e == ERR_NOENT ? ERR_OK : e;
	struct victim *p = room_for_one(x->victims, x->count, &x->room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	x->victims = p;
	p[x->count++] = v;
	if (x->count == 2 * EVICT_FILES_MAX)
		keep_oldest(x);
	return ERR_OK;
}

/* ---- pieces of the file in hand ---- */

/* ERR_EXIST: enough has been seen of it. */
static enum err look_at_piece(void *evict, const struct missing *m)
{
	struct evict *x = evict;
	struct bytes none = {m->name.b, 0};

	if (x->part >= SPARE)
		evict_spare(x, &m->name);
	if (x->part >= SPARE || m->kind != SEAL_CHUNK)
		return ERR_OK;
	enum err e = mapping_has(x->c.kv, &m->name);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (x->part == CHOOSE) {
		e = add_victim(x);
		return e ? e : ERR_EXIST;
	}
	if (map_count(x->doomed) == EVICT_PIECES_MAX)
		return ERR_EXIST;
	x->gathered += map_get(x->doomed, BYTES_OF(m->name.b), &none) ? 0 : m->stored;
	return map_put(x->doomed, BYTES_OF(m->name.b), (struct bytes){m->name.b, 0});
}

static enum err go_on_in_file(struct evict *x, uint32_t *looks)
{
	struct rd r = {.at = x->file.versions.at + x->version,
		       .end = x->file.versions.at + x->file.versions.len};
	const struct bytes version = rd_bytes(&r, rd_u32(&r));
	struct mapping_walk w = {look_at_piece, x, x->off, *looks, false};
	struct manifest m;
	enum err e = manifest_decode(version, &m);

	if (!e)
		e = mapping_walk(x->c.kv, &m, &w);
	x->file_looks += *looks - w.looks;
	*looks = w.looks;
	x->off = e || w.off >= m.size ? 0 : w.off;
	if (e || w.off >= m.size)
		x->version += 4 + version.len;
	if (e == ERR_EXIST || x->file_looks > FILE_LOOKS_MAX)
		x->version = x->file.versions.len;
	return e == ERR_EXIST || e == ERR_DAMAGED ? ERR_OK : e;
}

/* In hand, if it is a file that may go. */
static enum err take(struct evict *x, struct inode_id id)
{
	const struct holding_rule asked = {inode_equal(x->under, INODE_ROOT) ? NULL : is_asked, x};
	enum err e = holding_file(x->c.view, id, &x->file);

	x->version = x->file.versions.len;
	x->off = x->file_looks = 0;
	if (!e && x->part == CHOOSE && x->everything && x->c.asked &&
	    holding_is_under(x->c.view, id, &asked))
		e = x->c.asked(x->c.arg, id);
	if (e || !x->version)
		return e == ERR_NOENT || e == ERR_ISDIR ? ERR_OK : e;
	if (holding_is_under(x->c.view, id, &asked) && x->c.may_go(x->c.arg, id))
		x->version = 0;
	return ERR_OK;
}

static void empty_hand(struct evict *x)
{
	wr_reset(&x->file.versions);
	x->version = x->off = x->file_looks = 0;
}

static enum err take_version(void *evict, struct bytes manifest)
{
	struct wr *versions = &((struct evict *)evict)->file.versions;
	struct manifest root;

	if (manifest_decode(manifest, &root) || root.is_inline)
		return ERR_OK;
	wr_u32(versions, (uint32_t)manifest.len);
	wr_bytes(versions, manifest);
	return versions->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Take the versions of a file if it must stay. */
static enum err take_staying(struct evict *x, struct inode_id id)
{
	empty_hand(x);
	const enum err e = holding_file(x->c.view, id, &x->file);

	if (!e && x->file.versions.len && x->c.may_go(x->c.arg, id))
		empty_hand(x);
	return e == ERR_NOENT || e == ERR_ISDIR ? ERR_OK : e;
}

/* ---- the parts of a round ---- */

static enum err choose(struct evict *x)
{
	enum err e = holding_next(x->c.view, &x->at);

	if (e != ERR_NOENT)
		return e ? e : take(x, x->at);
	keep_oldest(x);
	x->doomed = map_new();
	begin_part(x, GATHER);
	return x->doomed ? ERR_OK : fail(ERR_NOMEM);
}

/* A file that did not fit whole is had again in the next round, as long as that frees something. */
static enum err gather(struct evict *x)
{
	const bool full = map_count(x->doomed) == EVICT_PIECES_MAX;

	if (x->next && !full)
		x->last = x->victims[x->next - 1];
	if (x->next < x->count && !full && x->gathered < x->bytes)
		return take(x, x->victims[x->next++].id);
	x->more |= full || x->next < x->count;
	begin_part(x, map_count(x->doomed) ? SEALERS : DROP);
	return ERR_OK;
}

/* The pieces that such a version has taken over are known only when it is sealed. */
static bool waits_for_sealers(const struct evict *x)
{
	return x->part == SEALERS && x->reused_usec &&
	       content_seals_since(x->c.content, x->reused_usec);
}

static enum err spare(struct evict *x)
{
	const enum err e = holding_next(x->c.view, &x->at);

	x->part = SPARE;
	if (e != ERR_NOENT)
		return e ? e : take_staying(x, x->at);
	x->part = SPARE_HELD;
	x->held_row.len = 0;
	empty_hand(x);
	return content_each_manifest(x->c.content, 0, take_version, x);
}

/* A change that is held back or quarantined may be unknown to the keepers. */
static enum err spare_held(struct evict *x)
{
	struct bytes manifest;

	empty_hand(x);
	if (history_next_held(x->c.view, &x->held_row, &manifest))
		return take_version(x, manifest);
	if (!x->c.view->bad)
		x->part = DROP;
	return x->c.view->bad;
}

static void end_round(struct evict *x)
{
	x->done = x->dropped || !x->next ? x->last : x->victims[x->next - 1];
	if (x->bytes && x->more)
		evict_doubt(x);
	else
		end(x);
}

static enum err drop(struct evict *x, struct step *s)
{
	struct hash name = {{0}};
	struct bytes key, value;
	uint32_t stored = 0;

	if (!map_next(x->doomed, BYTES_OF(name.b), false, &key, &value)) {
		end_round(x);
		return ERR_OK;
	}
	memcpy(name.b, key.at, HASH_LEN);
	(void)map_del(x->doomed, BYTES_OF(name.b));
	enum err e = mapping_drop_piece(x->c.kv, s, &name, &stored);
	x->dropped |= !e;
	x->freed += stored;
	x->bytes -= MIN(x->bytes, stored);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err spare_touched_or_drop(struct evict *x, struct step *s)
{
	uint8_t buffer[INODE_ID_LEN] = {0};
	struct bytes key, value;

	if (!map_count(x->doomed) || !map_next(x->touched, BYTES_OF(buffer), false, &key, &value))
		return drop(x, s);
	struct rd r = rd_of(key);
	const struct inode_id id = ids_rd_key_inode(&r);

	(void)map_del(x->touched, ids_key(buffer, id));
	return take_staying(x, id);
}

static enum err advance(struct evict *x, struct step *s, uint32_t *looks)
{
	if (x->version < x->file.versions.len)
		return go_on_in_file(x, looks);
	if (x->part == CHOOSE)
		return choose(x);
	if (x->part == GATHER)
		return gather(x);
	if (x->part == DROP || !map_count(x->doomed))
		return spare_touched_or_drop(x, s);
	return x->part == SPARE_HELD ? spare_held(x) : spare(x);
}

enum err evict_work(struct evict *x, struct step *s)
{
	x->now_ms = s->wall_ms;
	const uint64_t until = view_work(x->c.view) + LOOKS_WORK;
	enum err e = ERR_OK;

	for (uint32_t looks = EVICT_LOOKS;
	     evict_has_work(x) && !e && looks && view_work(x->c.view) < until; looks -= looks > 0)
		e = advance(x, s, &looks);
	return e;
}

bool evict_has_work(const struct evict *x)
{
	return x->part && !waits_for_sealers(x);
}

bool evict_is_busy(const struct evict *x)
{
	return x->part;
}

uint64_t evict_freed(const struct evict *x)
{
	return x->freed;
}
