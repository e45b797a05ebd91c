// SPDX-License-Identifier: MIT
/*
 * rewrite.c - move the live blocks out of one pack, and remove the pack
 *
 * The pack is emptied from its end, in batches: append copies of the last live blocks to the store,
 * sync them, point their index rows at the copies, commit the index, and truncate the pack.  A
 * rewrite therefore needs free space for one batch only, and no hole punching.  After a crash a
 * block may exist twice.  Either copy is good, and the next count finds the other one dead.
 *
 * The journal has no pack addresses.  Only index rows do, and a rebuild takes those from the packs.
 * Readers are not waited for.  A read at an old address fails, because addresses are not reused,
 * and the reader then looks the block up again.
 *
 * I1  A block is dead only if its header is sound and the index has no row with its address.  If
 *     any part of the pack is damaged, the index is searched for the blocks in it.
 * I2  Bytes are cut off only when the committed index has no row for them, and its position in the
 *     packs is after this pack.
 * I3  A block that was found damaged stays until it is repaired.  The read error may be temporary.
 * I4  A pack is cut only after a live block.  A dropped one may be in the middle of a void.
 */
#include "store/rewrite.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"
#include <stdlib.h>

#define SCAN_ROWS 256 /* read in order while the folder is locked once */
#define LOOKUP_ROWS 8 /* the same for rows in random order */

struct block {
	struct pack_piece piece; /* first, for packs_compare() */
	uint64_t copy; /* the address of its copy */
	uint8_t kind;
};

struct rewrite {
	const struct rewrite_folder *f;
	struct packs *packs;
	const atomic_bool *cancel;
	uint32_t pack;
	struct block *blocks; /* still in the pack, by address */
	uint32_t count, room;
	uint32_t checked; /* so many of them were found in the index */
};

static enum err scan_part(const struct rewrite_folder *f, struct pack_piece *last,
			  rewrite_show *show, void *arg)
{
	enum err e = f->lock(f->arg);

	if (e)
		return e;
	for (unsigned k = 0; k < SCAN_ROWS && !e; k++) {
		uint8_t kind;

		e = mapping_next_piece(index_kv(f->index), &last->name, &last->addr, &kind,
				       &last->len);
		if (!e)
			e = show(arg, last, kind);
	}
	f->unlock(f->arg);
	return e;
}

enum err rewrite_scan_index(const struct rewrite_folder *f, rewrite_show *show, void *arg)
{
	struct pack_piece last = {.addr = 0};
	enum err e = ERR_OK;

	while (!e)
		e = scan_part(f, &last, show, arg);
	return e == ERR_NOENT ? ERR_OK : e;
}

/* ---- finding the live blocks ---- */

/* Lock the folder, unless the pack must stay (I3). */
static enum err lock_undamaged(struct rewrite *w)
{
	enum err e = w->f->lock(w->f->arg);

	if (e)
		return e;
	e = node_damage_in_pack(w->f->node, w->pack);
	if (e)
		w->f->unlock(w->f->arg);
	return e;
}

/* Remove the dead blocks from those that were added since the last call. */
static enum err drop_dead(struct rewrite *w)
{
	enum err e = w->f->lock(w->f->arg);

	if (e)
		return e;
	for (uint32_t k = w->checked; k < w->count && !e; k++) {
		struct block b = w->blocks[k];
		uint64_t addr = 0;

		e = mapping_piece(index_kv(w->f->index), &b.piece.name, &addr, &b.kind,
				  &b.piece.len);
		if (!e && addr == b.piece.addr)
			w->blocks[w->checked++] = b;
		if (e == ERR_NOENT)
			e = ERR_OK;
	}
	w->f->unlock(w->f->arg);
	w->count = w->checked;
	return e;
}

static enum err add_block(void *arg, const struct pack_piece *piece, uint8_t kind)
{
	struct rewrite *w = arg;

	if (*w->cancel)
		return ERR_CLOSED;
	if (piece->addr >> 32 != w->pack)
		return ERR_OK;
	struct block *grown = room_for_one(w->blocks, w->count, &w->room, sizeof(*grown));

	if (!grown)
		return fail(ERR_NOMEM);
	w->blocks = grown;
	w->blocks[w->count++] = (struct block){.piece = *piece, .kind = kind};
	return ERR_OK;
}

static enum err add_walked(void *arg, uint64_t addr, const struct pack_head *head)
{
	struct rewrite *w = arg;
	const struct pack_piece piece = {.addr = addr, .len = head->len, .name = head->name};
	const enum err e = add_block(w, &piece, head->kind);

	return e || w->count - w->checked < LOOKUP_ROWS ? e : drop_dead(w);
}

static enum err find_blocks(struct rewrite *w)
{
	uint64_t damaged = 0;
	enum err e = lock_undamaged(w);

	if (e)
		return e;
	w->f->unlock(w->f->arg);
	e = packs_walk_one(w->packs, w->pack, add_walked, w, &damaged);
	if (e)
		return e;
	if (!damaged)
		return drop_dead(w);
	w->count = 0; /* I1 */
	e = rewrite_scan_index(w->f, add_block, w);
	if (w->count)
		qsort(w->blocks, w->count, sizeof(*w->blocks), packs_compare);
	return e;
}

enum err rewrite_begin(const struct rewrite_folder *f, uint32_t pack, const atomic_bool *cancel,
		       struct rewrite **ret)
{
	struct rewrite *w = calloc(1, sizeof(*w));

	assert(marks_low(f->marks) >> 32 > pack);
	if (!w)
		return fail(ERR_NOMEM);
	*w = (struct rewrite){
		.f = f, .packs = files_packs(f->files), .cancel = cancel, .pack = pack};
	const enum err e = find_blocks(w);

	if (e) {
		rewrite_end(w);
		return e;
	}
	*ret = w;
	return ERR_OK;
}

void rewrite_end(struct rewrite *w)
{
	if (!w)
		return;
	free(w->blocks);
	free(w);
}

/* ---- moving them ---- */

/* Append a copy of a block.  b->copy stays 0 if the block has been freed meanwhile. */
static enum err copy_block(struct rewrite *w, struct block *b)
{
	if (!reserve_admits_contents(files_reserve(w->f->files)))
		return fail(ERR_NOSPC);
	uint8_t *bytes = malloc(b->piece.len);
	const struct bytes sealed = {bytes, b->piece.len};
	struct hash name = {{0}};

	if (!bytes)
		return fail(ERR_NOMEM);
	enum err e = packs_read(w->packs, b->piece.addr, bytes, b->piece.len);

	if (!e)
		hash_blake(sealed, &name);
	const bool sound = memcmp(&name, &b->piece.name, sizeof(name)) == 0;

	if (sound)
		e = packs_write(w->packs, b->kind, &name, sealed, &b->copy);
	free(bytes);
	if (sound || e)
		return e;
	struct event ev = {.kind = EV_DAMAGED,
			   .piece = {.name = b->piece.name, .addr = b->piece.addr}};

	e = w->f->step(w->f->arg, &ev);
	if (e == ERR_NOENT)
		return ERR_OK;
	return e ? e : ERR_DAMAGED; /* I3 */
}

/* Point the rows of the blocks [from, to) at their copies, if the rows are unchanged. */
static enum err move_rows(struct rewrite *w, uint32_t from, uint32_t to)
{
	enum err e = w->f->lock(w->f->arg);

	if (e)
		return e;
	for (const struct block *b = w->blocks + from; b < w->blocks + to && !e; b++) {
		if (!b->copy)
			continue;
		e = mapping_move_piece(index_kv(w->f->index), &b->piece.name, b->piece.addr,
				       b->copy);
		usage_drop(packs_usage(w->packs), e ? b->copy : b->piece.addr, b->piece.len, true);
		if (e == ERR_NOENT)
			e = ERR_OK;
	}
	w->f->unlock(w->f->arg);
	return e;
}

/* Move the blocks from position first on.  After an error, those that were copied are moved. */
static enum err move_blocks(struct rewrite *w, uint32_t first, uint64_t *copied)
{
	enum err copying = ERR_OK;
	uint32_t end = first;
	struct mark mark;

	marks_begin(w->f->marks, &mark);
	for (; end < w->count; end++) {
		struct block *b = &w->blocks[end];

		copying = *w->cancel ? ERR_CLOSED : copy_block(w, b);
		if (copying)
			break;
		if (!b->copy)
			continue;
		marks_wrote(w->f->marks, b->copy + b->piece.len);
		files_yield(w->f->files, b->copy, b->piece.len);
		*copied += PACK_HEAD + b->piece.len;
	}
	enum err e = packs_sync(w->packs);

	for (uint32_t k = first; k < end && !e; k += LOOKUP_ROWS)
		e = move_rows(w, k, MIN(k + LOOKUP_ROWS, end));
	marks_end(w->f->marks, &mark);
	if (e)
		return e;
	memmove(w->blocks + first, w->blocks + end, (w->count - end) * sizeof(*w->blocks));
	w->count -= end - first;
	return copying;
}

/* Forget the last blocks if they have been dropped since rewrite_begin().  I4 */
static enum err drop_dead_end(struct rewrite *w)
{
	while (w->count) {
		const uint32_t before_last = w->checked = w->count - 1;
		const enum err e = drop_dead(w);

		if (e || w->count > before_last)
			return e;
	}
	return ERR_OK;
}

/* I2 */
static enum err commit(struct rewrite *w)
{
	const struct rewrite_folder *f = w->f;
	const enum err e = lock_undamaged(w);

	if (e)
		return e;
	index_at(f->index, files_journal_end(f->files), marks_low(f->marks));
	f->unlock(f->arg);
	return index_flush(f->index);
}

enum err rewrite_step(struct rewrite *w, uint64_t max_bytes, uint64_t *copied)
{
	uint32_t first = w->count;

	for (uint64_t bytes = 0; first > 0; first--) {
		bytes += PACK_HEAD + w->blocks[first - 1].piece.len;
		if (!max_bytes || (bytes > max_bytes && first < w->count))
			break;
	}
	enum err e = first < w->count ? move_blocks(w, first, copied) : ERR_OK;

	if (!e)
		e = drop_dead_end(w);
	if (!e)
		e = commit(w);
	if (e)
		return e;
	if (!w->count)
		return packs_remove(w->packs, w->pack);
	const struct pack_piece *last = &w->blocks[w->count - 1].piece;

	e = packs_truncate(w->packs, last->addr + last->len);
	return e ? e : ERR_AGAIN;
}

enum err rewrite_wipe(struct rewrite *w)
{
	struct pack_piece *keep = calloc((size_t)w->count + 1, sizeof(*keep));
	enum err e = keep ? commit(w) : fail(ERR_NOMEM);

	for (uint32_t k = 0; k < w->count && !e; k++)
		keep[k] = w->blocks[k].piece;
	if (!e)
		e = packs_wipe(w->packs, w->pack, keep, w->count);
	free(keep);
	return e;
}
