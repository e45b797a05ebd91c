// SPDX-License-Identifier: MIT
/*
 * helper_cache.c - which blocks a helper must hold, and the eviction of the others
 *
 * A helper has no tree, so it evicts single blocks, roughly the oldest first.  It serves devices
 * that are never online together, so the receipt of any member is enough.  A block that it has
 * acknowledged to "peerfs wait --helper" is *held*.  The member has sent its bundles before, so a
 * keeper that promises those bundles has the block, or has a version that replaced it.
 *
 * The held blocks are listed in the index, which is committed before an acknowledgement is sent.
 * The journal does not have them.  After a rebuild of the index, all blocks are held instead, until
 * the keepers have promised the bundles that were here at that start.
 *
 * Rows: STATE_HELD -> nothing: the following rows list every held block, and perhaps others
 *       STATE_HELD, the first 8 bytes of a block's id -> nothing
 *
 * I1  An acknowledged block is not evicted until enough keepers of the whole folder have promised,
 *     without exclusions, the bundles that the helper had when it acknowledged the block.
 * I2  Whenever memory is short, more blocks are held, never fewer.
 */
#include "replica/retention/helper_cache.h"
#include "base/map.h"
#include "replica/db/schema.h"
#include "replica/transfer/gate.h"
#include "replica/transfer/mapping.h"

#define NAME_BYTES 8
#define SAMPLE_BLOCKS                                                                              \
	1024 /* examined in one step; hashes are random, so they are a fair sample                 \
	      */
#define SAMPLE_SHARE 8 /* the oldest eighth of a sample may be evicted */
#define SWEEP_ROWS 256 /* examined in one step */

static struct bytes name_of(const struct hash *block)
{
	return (struct bytes){block->b, NAME_BYTES};
}

static bool add_name(struct helper_cache *c, const struct hash *block)
{
	if (!c->names)
		c->names = map_new();
	return c->names && map_count(c->names) < HELPER_CACHE_NAMES_MAX &&
	       !map_put(c->names, name_of(block), (struct bytes){block->b, 0});
}

static void remove_name(struct helper_cache *c, const struct hash *block)
{
	if (c->names)
		(void)map_del(c->names, name_of(block));
}

static bool is_held(const struct helper_cache *c, const struct hash *block)
{
	struct bytes value;

	return c->holds_all != (c->names && map_get(c->names, name_of(block), &value));
}

static void set_through(struct helper_cache *c, const struct vector *bundles)
{
	vector_ref(bundles);
	vector_unref(c->through);
	c->through = bundles;
}

static void reset(struct helper_cache *c, bool holds_all, const struct vector *bundles)
{
	map_free(c->names);
	c->names = NULL;
	c->holds_all = holds_all;
	c->is_sweeping = true;
	c->swept = 0;
	set_through(c, bundles);
}

static void end_eviction(struct helper_cache *c)
{
	receipts_end(c->batch);
	free(c->sample);
	c->batch = NULL;
	c->sample = NULL;
	c->goal = 0;
}

void helper_cache_fini(struct helper_cache *c)
{
	end_eviction(c);
	reset(c, false, NULL);
}

/* ---- rows ---- */

static const uint8_t complete_row[] = {TABLE_STATE, STATE_HELD};

static struct step_key row_of(uint64_t name)
{
	struct step_key key;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, STATE_HELD);
	step_key_u64(&key, name);
	return key;
}

/* Find the first listed block from *name on.  Only the start of ret is set.  ERR_NOENT. */
static enum err next_row(struct kv *kv, uint64_t *name, struct hash *ret)
{
	const struct step_key from = row_of(*name);
	struct bytes key, value;
	const enum err e =
		kv_next_in(kv, step_key_view(&from), sizeof(complete_row), false, &key, &value);

	if (e)
		return e;
	if (key.len != from.len)
		return fail(ERR_DAMAGED);
	*name = bytes_get_be64(key.at + sizeof(complete_row));
	bytes_put_be64(ret->b, *name);
	return ERR_OK;
}

/* Return ERR_OK if the id of a stored block begins with prefix, and otherwise ERR_NOENT. */
static enum err find_stored(struct kv *kv, struct bytes prefix)
{
	struct step_key from;
	struct bytes key, value;

	step_key_init(&from, TABLE_PIECE);
	step_key_raw(&from, prefix.at, prefix.len);
	return kv_next_in(kv, step_key_view(&from), from.len, false, &key, &value);
}

/* A listed block that is not stored was never acknowledged, or has been collected. */
static enum err load_names(struct helper_cache *c, struct kv *kv)
{
	struct hash block = {{0}};
	uint64_t name = 0;

	do {
		enum err e = next_row(kv, &name, &block);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = find_stored(kv, name_of(&block));
		if (!e && !add_name(c, &block))
			return ERR_FULL;
		if (e && e != ERR_NOENT)
			return e;
	} while (++name);
	return ERR_OK;
}

enum err helper_cache_load(struct helper_cache *c, struct kv *kv, const struct vector *bundles,
			   bool holds_all)
{
	struct bytes value;
	enum err e = kv_get(kv, BYTES_OF(complete_row), &value);

	if (e && e != ERR_NOENT)
		return e;
	c->is_saved = !e;
	if (holds_all || (!c->is_saved && find_stored(kv, bytes_text("")) != ERR_NOENT))
		return ERR_OK;
	reset(c, false, bundles);
	e = load_names(c, kv);
	if (e)
		reset(c, true, bundles); /* I2 */
	return e == ERR_FULL ? ERR_OK : e;
}

static enum err sweep_rows(struct helper_cache *c, struct kv *kv)
{
	struct hash block = {{0}};

	for (uint32_t k = 0; k < SWEEP_ROWS && c->is_sweeping; k++) {
		enum err e = next_row(kv, &c->swept, &block);
		const struct step_key row = row_of(c->swept);

		c->is_sweeping = !e && ++c->swept;
		if (!e && !is_held(c, &block))
			e = kv_del(kv, step_key_view(&row));
		if (e && e != ERR_NOENT)
			return e;
	}
	return ERR_OK;
}

enum err helper_cache_save(struct helper_cache *c, struct kv *kv)
{
	enum err e = ERR_OK;

	if (c->holds_all && c->is_saved)
		e = kv_del(kv, BYTES_OF(complete_row));
	if (!c->holds_all && !c->is_saved)
		e = kv_put(kv, BYTES_OF(complete_row), bytes_text(""));
	if (e)
		return e;
	c->is_saved = !c->holds_all;
	return c->holds_all ? ERR_OK : sweep_rows(c, kv);
}

/* ---- held blocks ---- */

void helper_cache_hold_all(struct helper_cache *c, const struct vector *bundles)
{
	reset(c, true, bundles);
}

enum err helper_cache_hold(struct helper_cache *c, struct kv *kv, const struct hash *block,
			   const struct vector *bundles)
{
	const struct step_key row = row_of(bytes_get_be64(block->b));

	set_through(c, bundles);
	if (c->holds_all)
		remove_name(c, block);
	if (is_held(c, block))
		return ERR_OK;
	if (add_name(c, block))
		return kv_put(kv, step_key_view(&row), bytes_text(""));
	reset(c, true, bundles); /* I2 */
	return ERR_OK;
}

bool helper_cache_stored(struct helper_cache *c, const struct hash *block)
{
	return c->holds_all ? add_name(c, block) : !is_held(c, block);
}

static bool is_kept(struct keepers *keepers, const struct vector *bundles)
{
	return keepers_with_all(keepers, bundles) >= keepers_wanted(keepers);
}

/* A fork renumbers bundles, and no keeper promises a rejected one.  All bundles that are applied
 * now take their place. */
bool helper_cache_release(struct helper_cache *c, struct keepers *keepers, const struct log *log,
			  uint64_t now)
{
	if ((!c->holds_all && !c->names) || now < c->grace_usec)
		return false;
	const bool is_exact = c->through && !log_fork_since(log, c->through);

	if (!(is_exact && is_kept(keepers, c->through)) &&
	    (log_waiting(log) || !is_kept(keepers, log_applied(log))))
		return false; /* I1 */
	reset(c, false, NULL);
	return true;
}

/* ---- eviction ---- */

struct candidate {
	uint64_t addr;
	struct hash name;
	uint32_t stored;
};

struct helper_sample {
	size_t count, asked, dropped;
	struct candidate blocks[SAMPLE_BLOCKS]; /* the oldest first */
};

/* Packs are numbered in the order of their creation. */
static int by_age(const void *a, const void *b)
{
	return u64_compare(((const struct candidate *)a)->addr,
			   ((const struct candidate *)b)->addr);
}

static enum err take_sample(struct helper_cache *c, struct kv *kv, struct candidate *ret,
			    size_t *count)
{
	for (uint32_t k = 0; k < SAMPLE_BLOCKS; k++) {
		uint64_t addr;
		uint32_t stored;
		uint8_t kind;
		const enum err e = mapping_next_piece(kv, &c->cursor, &addr, &kind, &stored);

		if (e == ERR_NOENT) {
			c->cursor = (struct hash){{0}};
			c->empty_laps++;
			return ERR_OK;
		}
		if (e)
			return e;
		if (!is_held(c, &c->cursor))
			ret[(*count)++] = (struct candidate){addr, c->cursor, stored};
	}
	return ERR_OK;
}

void helper_cache_begin(struct helper_cache *c, uint64_t bytes)
{
	c->goal = c->holds_all && !(c->names && map_count(c->names)) ? 0 : bytes;
	c->empty_laps = c->refused = 0;
}

static enum err renew_sample(struct helper_cache *c, struct kv *kv)
{
	free(c->sample);
	c->sample = calloc(1, sizeof(*c->sample));
	if (!c->sample)
		return fail(ERR_NOMEM);
	const enum err e = take_sample(c, kv, c->sample->blocks, &c->sample->count);

	qsort(c->sample->blocks, c->sample->count, sizeof(c->sample->blocks[0]), by_age);
	return e;
}

static bool has_share_left(const struct helper_sample *sample, size_t more)
{
	return (sample->dropped + more) * SAMPLE_SHARE < sample->count;
}

static bool has_candidates(const struct helper_sample *sample)
{
	return sample && sample->asked < sample->count && has_share_left(sample, 0);
}

/* Ask about as many blocks as may go, and about more if many have been refused. */
static enum err ask_for_receipts(struct helper_cache *c, struct receipts *receipts)
{
	const struct receipts_terms terms = {
		.from = RECEIPTS_FROM_MEMBERS, .needed = 1, .gives_up = true};
	struct helper_sample *sample = c->sample;
	uint64_t bytes = 0;

	c->batch = receipts_begin(receipts, &terms);
	if (!c->batch)
		return fail(ERR_NOMEM);
	while (sample->asked < sample->count && !receipts_is_full(c->batch)) {
		const bool is_enough = bytes >= c->goal || !has_share_left(sample, c->batch->count);

		if (is_enough && c->batch->count >= c->refused)
			break;
		bytes += sample->blocks[sample->asked].stored;
		receipts_add(c->batch, &sample->blocks[sample->asked++].name, 0);
	}
	receipts_start(c->batch);
	return ERR_OK;
}

static enum err drop_on_receipts(struct helper_cache *c, struct step *s)
{
	for (uint32_t k = 0; k < c->batch->count && c->goal; k++) {
		const struct hash *name = &c->batch->blocks[k].name;
		uint32_t stored = 0;

		if (is_held(c, name)) /* I1: it was acknowledged meanwhile */
			continue;
		const enum err e = gate_drop_copy(s->kv, s, c->batch, k, &stored);

		c->refused += e == ERR_REFUSED;
		if (e == ERR_REFUSED || e == ERR_NOENT)
			continue;
		if (e)
			return e;
		remove_name(c, name);
		c->goal -= MIN(c->goal, (uint64_t)stored);
		c->freed += stored;
		c->sample->dropped++;
		c->empty_laps = c->refused = 0;
	}
	receipts_end(c->batch);
	c->batch = NULL;
	return ERR_OK;
}

static enum err advance(struct helper_cache *c, struct receipts *receipts, struct step *s)
{
	if (c->batch)
		return drop_on_receipts(c, s);
	if (has_candidates(c->sample))
		return ask_for_receipts(c, receipts);
	/* The first lap may have begun in the middle. */
	if (c->empty_laps > 1 || c->refused >= SAMPLE_BLOCKS) {
		end_eviction(c);
		return ERR_OK;
	}
	return renew_sample(c, s->kv);
}

enum err helper_cache_work(struct helper_cache *c, struct receipts *receipts, struct step *s)
{
	if (!c->goal || receipts_is_waiting(c->batch))
		return ERR_OK;
	const enum err e = advance(c, receipts, s);

	if (e || !c->goal)
		end_eviction(c);
	return e;
}
