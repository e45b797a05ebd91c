// SPDX-License-Identifier: MIT
/*
 * loss_scan.c - find the contents that only one device has, by receipts
 *
 * A block is at stake if the subject has it and a version needs it.  It is lost unless it has a
 * receipt.  A device that leaves accepts any member's receipt.  For the removal of another device,
 * only this device and the keepers of the version count.  Any other copy is in a cache, which may
 * still evict it on a receipt from the subject.  A pass takes the blocks in batches, in the order
 * of their files, so that disks read sequentially:
 *
 *	FILL    collect blocks that have no receipt yet
 *	LOCATE  ask another subject which of them it has; if it does not answer, it may have all
 *	VERIFY  get receipts for those at stake
 *	FETCH   wait for missing manifest nodes, and for lost blocks if the policy says so
 *
 * Sometimes the tree does not tell which blocks are needed: a helper has no tree, quarantined
 * changes are not in it, and a missing manifest node may refer to any block.  A device that leaves
 * then ends the pass with all its stored blocks.  Another device is not held up by a node that
 * nobody has: the chunks that the node may reuse are in the history, which is saved anyway.
 *
 * A last readable version matters only if nobody can supply the current one.  If it lacks a
 * receipt, its file becomes a suspect, and the next pass needs receipts for all of the current
 * version.
 *
 * I1  each block is fetched at most once, and each file becomes a suspect once, so the passes end
 * I2  a fetched block counts only after a later pass has got a receipt for it
 * I3  a receipt counts only for versions with the same keepers as the one that it was given for
 */
#include "replica/parts/copies/loss_scan.h"
#include "base/cleanup.h"
#include "codec/features.h"
#include "replica/parts/copies/block_flags.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/copies/loss_walk.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/transfer/mapping.h"
#include "replica/transfer/receipts.h"
#include "replica/tree/rows.h"

#define ITEMS_MAX (RECEIPTS_BLOCKS_MAX - 1) /* LOCATE adds WIRE_STAYS */
#define STEP_ROWS 512
#define SLICE_LOOKS 64
#define SLICES_MAX (1u << 21) /* of one version, whose manifest may claim any size */
#define STALL_USEC (60 * SECOND_USEC) /* without a block that arrives */
#define ASIDE_MAX 256

enum block_flag {
	HAS_RECEIPT = 1 << 0,
	MUST_STAY_HERE = 1 << 1, /* the receipt is this device's own */
	WAS_REQUESTED = 1 << 2,
};

struct item {
	struct missing block;
	uint64_t caches; /* see find_caches(); 0 if the subject is this device */
	enum loss_kind kind;
	struct inode_id file;
	uint64_t unit; /* numbers the file or earlier version, which is counted once */
	bool is_at_stake;
	bool is_fallback; /* of a last readable version */
	bool is_unread; /* a manifest node whose children are unknown */
	bool is_unpromised; /* such a node of a current file that no other keeper has promised */
	bool is_awaited;
};

struct cursor { /* zeroed for each pass */
	enum { FILL, LOCATE, VERIFY, FETCH } phase;
	enum { VERSIONS, STORE, EXHAUSTED } source;
	struct loss_walk walk;
	struct map *changed, *revisited; /* files, by ids_key(); NULL: none */
	struct loss_version version;
	uint64_t caches; /* of that version */
	bool is_in_version; /* some of its blocks are still to be added */
	uint64_t offset, unit;
	uint32_t slices;
	uint64_t counted[LOSS_KINDS]; /* the last unit */
	struct inode_id unlisted; /* a file with a node that cannot be fetched, or zeros */
	bool needs_store; /* the versions do not account for all stored blocks */
	enum loss_kind store_kind; /* what those blocks may then belong to */
	struct hash store_position;
	struct receipts_batch *batch;
	uint32_t count, awaited; /* items */
	uint64_t stall_usec;
};

struct loss_scan {
	struct node *n;
	enum loss_command command;
	struct device_id subject;
	bool is_self, has_stalled;
	struct block_flags flags;
	struct map *suspects; /* by ids_key() */
	struct map *givers;
	uint64_t verified;
	struct loss_pass pass;
	struct cursor at;
	struct item items[ITEMS_MAX];
};

static bool is_undecided(const struct node_aside *a, const struct device_id *author)
{
	if (!a->bundles)
		return false;
	if (a->why == ASIDE_LIMIT && a->is_rejected)
		return false;
	if (author)
		return device_equal(&a->device, author);
	return a->why != ASIDE_CAUSES; /* The decision is about the changes that these wait for. */
}

bool loss_has_undecided(struct node *n, const struct device_id *author)
{
	auto_free struct node_aside *all = calloc(ASIDE_MAX, sizeof(*all));

	if (!all)
		return true;
	const uint32_t count = node_aside(n, all, ASIDE_MAX);

	for (const struct node_aside *a = all; a < all + count; a++)
		if (is_undecided(a, author))
			return true;
	return count == ASIDE_MAX; /* The list may be incomplete. */
}

struct loss_scan *loss_scan_new(struct node *n, enum loss_command command,
				const struct device_id *subject)
{
	struct loss_scan *s = calloc(1, sizeof(*s));

	if (!s)
		return NULL;
	s->n = n;
	s->command = command;
	s->subject = *subject;
	s->is_self = device_equal(subject, &n->config.device.pub);
	s->suspects = map_new();
	s->givers = map_new();
	loss_scan_rewind(s);
	if (s->suspects && s->givers)
		return s;
	loss_scan_free(s);
	return NULL;
}

void loss_scan_rewind(struct loss_scan *s)
{
	receipts_end(s->at.batch);
	loss_walk_fini(&s->at.walk);
	map_free(s->at.changed);
	map_free(s->at.revisited);
	memset(&s->at, 0, sizeof(s->at));
	/* Another device's last readable versions are history here. */
	s->at.walk.with_last_readable = s->is_self;
	s->at.walk.with_history = loss_policy(s->command, LOSS_HISTORY) != LOSS_PROCEED;
	s->pass = (struct loss_pass){0};
}

void loss_scan_free(struct loss_scan *s)
{
	if (!s)
		return;
	loss_scan_rewind(s);
	block_flags_clear(&s->flags);
	map_free(s->suspects);
	map_free(s->givers);
	free(s);
}

static void count_loss(struct loss_scan *s, enum loss_kind kind, struct inode_id file,
		       uint64_t unit)
{
	assert(unit > 0);
	if (s->at.counted[kind] == unit)
		return;
	s->at.counted[kind] = unit;
	if (!s->pass.losses.count[kind]++)
		s->pass.losses.example[kind] = file;
}

/* Return the key under which an item's receipt is noted.  It changes when the file is moved out of
 * a keeper's directory, because that keeper may then evict it (I3). */
static struct hash receipt_key(const struct item *item)
{
	struct hash key = item->block.name;

	bytes_put_be64(key.b, bytes_get_be64(key.b) ^ item->caches);
	return key;
}

static bool has_receipt(const struct loss_scan *s, const struct item *item)
{
	const struct hash key = receipt_key(item);
	const uint8_t flags = block_flags_get(&s->flags, &key);

	if (!(flags & HAS_RECEIPT))
		return false;
	if (flags & MUST_STAY_HERE)
		return mapping_has(s->n->kv, &item->block.name) == ERR_OK;
	return true;
}

static bool is_suspect(const struct loss_scan *s, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];

	return map_get(s->suspects, ids_key(key, file), &(struct bytes){NULL, 0});
}

/* ---- FILL ---- */

/* Guess whether another subject has the version, in case it does not answer. */
static bool may_have_version(const struct loss_scan *s)
{
	const struct device_id author = node_author_device(s->n, s->at.version.dot.inc);
	struct holding_rule rule;

	if (s->at.version.kind != LOSS_HISTORY)
		return true;
	return device_equal(&author, &s->subject) ||
	       keepers_rule(s->n->keepers, &s->subject, &rule);
}

static enum err add_block(void *scan, const struct missing *block)
{
	struct loss_scan *s = scan;
	const struct loss_version *v = &s->at.version;
	const enum err absent = mapping_has(s->n->kv, &block->name);
	struct item item = {
		.block = {.name = block->name, .kind = block->kind, .stored = block->stored},
		.caches = s->at.caches,
		.kind = v->kind,
		.file = v->file,
		.unit = s->at.unit,
		.is_at_stake = s->is_self ? !absent : may_have_version(s),
		.is_fallback = v->kind == LOSS_LAST_READABLE,
		.is_unread = block->kind == SEAL_NODE && !mapping_has_node(s->n->kv, &block->name)};

	if (absent && absent != ERR_NOENT)
		return absent;
	if (!item.is_unread && has_receipt(s, &item))
		return ERR_OK;
	if (v->kind == LOSS_CURRENT && item.is_unread)
		item.is_unpromised = !grade_count(s->n, v->file, COPY_PROMISED, &s->subject);
	/* Unless a member has this block, the last readable version is still needed. */
	if (v->kind == LOSS_CURRENT && absent && is_suspect(s, v->file)) {
		item.kind = LOSS_LAST_READABLE;
		item.is_at_stake = true;
	}
	const bool matters = item.is_at_stake || item.is_unpromised;

	if (s->is_self && !matters) /* For another subject, LOCATE decides that. */
		return ERR_OK;
	if (s->at.count == ITEMS_MAX)
		return ERR_FULL;
	s->items[s->at.count++] = item;
	return ERR_OK;
}

/* Add some blocks of the version.  One that cannot be examined counts as lost. */
static enum err add_slice(struct loss_scan *s, uint32_t *rows)
{
	struct cursor *at = &s->at;
	struct mapping_walk walk = {
		.show = add_block, .arg = s, .off = at->offset, .looks = SLICE_LOOKS};
	struct manifest manifest;
	enum err e = ERR_DAMAGED;

	if (at->slices++ < SLICES_MAX && !manifest_decode(at->version.manifest, &manifest))
		e = mapping_walk(s->n->kv, &manifest, &walk);
	*rows += SLICE_LOOKS - walk.looks;
	at->offset = walk.off;
	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	if (e == ERR_FULL)
		return ERR_OK;
	if (e)
		count_loss(s, at->version.kind, at->version.file, at->unit);
	if (e || walk.off >= manifest.size)
		at->is_in_version = false;
	return ERR_OK;
}

/* Decide as the keeper itself does, before it evicts a file or drops an earlier version. */
static bool keeps(struct view *view, const struct holding_rule *rule, const struct loss_version *v)
{
	if (v->kind == LOSS_CURRENT)
		return holding_is_under(view, v->file, rule);
	return !holding_stayed_outside(view, v->file, rule, v->timestamp);
}

/* Find the other keepers that do not keep a version, as a set of keepers_bit(). */
static enum err find_caches(const struct loss_scan *s, const struct loss_version *v, uint64_t *ret)
{
	const struct device_id *keeper;
	struct holding_rule rule;

	*ret = 0;
	for (uint32_t k = 0; (keeper = keepers_next(s->n->keepers, &k));) {
		if (device_equal(keeper, &s->subject) ||
		    !keepers_rule(s->n->keepers, keeper, &rule))
			continue;
		if (rule.of && !keeps(s->n->view, &rule, v))
			*ret |= keepers_bit(s->n->keepers, keeper);
		if (s->n->view->bad)
			return s->n->view->bad;
	}
	return ERR_OK;
}

static enum err next_version(struct loss_scan *s)
{
	struct cursor *at = &s->at;
	struct loss_version next;
	const enum err e = loss_walk_next(&at->walk, s->n->view, &next);

	if (!at->revisited)
		s->pass.files = at->walk.files;
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (next.kind == LOSS_LAST_READABLE && is_suspect(s, next.file))
		return ERR_OK;
	if (next.kind == LOSS_HELD && !s->is_self) /* all its history is saved anyway */
		next.kind = LOSS_HISTORY;
	at->unit += next.kind == LOSS_HISTORY || !inode_equal(next.file, at->version.file);
	at->version = next;
	at->is_in_version = true;
	at->offset = at->slices = 0;
	return s->is_self ? ERR_OK : find_caches(s, &next, &at->caches);
}

/* Find what any stored block may belong to.  Returns false if the versions account for all. */
static bool find_kind_of_store(const struct loss_scan *s, enum loss_kind *ret)
{
	if (!s->is_self) /* Another device's blocks cannot be listed. */
		return false;
	if (core_own_role(s->n) == ROLE_HELPER)
		*ret = LOSS_CURRENT;
	else if (!inode_none(s->at.unlisted))
		*ret = LOSS_UNLISTED;
	else if (loss_has_undecided(s->n, NULL))
		*ret = LOSS_QUARANTINED;
	else
		return false;
	return true;
}

static enum err add_stored_block(struct loss_scan *s)
{
	struct cursor *at = &s->at;
	struct item item = {.kind = at->store_kind,
			    .file = at->unlisted,
			    .unit = at->unit + 1,
			    .is_at_stake = true};
	uint64_t address;

	if (!at->needs_store)
		return ERR_NOENT;
	if (s->pass.losses.count[at->store_kind]) /* One loss of this kind decides. */
		return ERR_NOENT;
	assert(at->count < ITEMS_MAX);
	const enum err e = mapping_next_piece(s->n->kv, &at->store_position, &address,
					      &item.block.kind, &item.block.stored);

	item.block.name = at->store_position;
	if (!e && !has_receipt(s, &item))
		s->items[at->count++] = item;
	return e;
}

/* Return ERR_OK when the batch is full, or has the last blocks of its source. */
static enum err fill(struct loss_scan *s)
{
	struct cursor *at = &s->at;
	const uint64_t reads_until = kv_disk_reads(s->n->kv) + KV_STEP_READS;
	enum err e = ERR_OK;

	for (uint32_t rows = 0; !e && at->count < ITEMS_MAX; rows++) {
		if (rows >= STEP_ROWS || kv_disk_reads(s->n->kv) >= reads_until)
			return ERR_BUSY;
		if (at->source == STORE)
			e = add_stored_block(s);
		else
			e = at->is_in_version ? add_slice(s, &rows) : next_version(s);
	}
	if (e != ERR_NOENT)
		return e;
	if (at->count)
		return ERR_OK;
	at->source++;
	at->needs_store = find_kind_of_store(s, &at->store_kind);
	return ERR_BUSY;
}

/* ---- LOCATE and VERIFY ---- */

static enum err begin_batch(struct loss_scan *s, const struct receipts_terms *terms)
{
	receipts_end(s->at.batch);
	s->at.batch = receipts_begin(&s->n->receipts, terms);
	return s->at.batch ? ERR_OK : fail(ERR_NOMEM);
}

static enum err start_locate(struct loss_scan *s)
{
	const struct receipts_terms terms = {
		.from = RECEIPTS_FROM_MEMBERS, .needed = 1, .trusts_all = true, .only = s->subject};
	const enum err e = begin_batch(s, &terms);

	if (e)
		return e;
	for (uint32_t i = 0; i < s->at.count; i++)
		receipts_add(s->at.batch, &s->items[i].block.name, 0);
	receipts_add(s->at.batch, &WIRE_STAYS, 0);
	receipts_start(s->at.batch);
	s->at.phase = LOCATE;
	return ERR_BUSY;
}

static void end_locate(struct loss_scan *s)
{
	assert(s->at.batch->phase == RECEIPTS_DONE);
	assert(s->at.batch->count == s->at.count + 1); /* The last one is WIRE_STAYS. */
	const bool has_answered = receipts_suffice(s->at.batch, s->at.count);

	if (!has_answered) /* The guesses of may_have_version() remain. */
		return;
	for (uint32_t i = 0; i < s->at.count; i++) {
		struct item *item = &s->items[i];

		item->is_at_stake = receipts_suffice(s->at.batch, i);
		/* A keeper that cannot read a promised file now may be able to do so later. */
		if (!item->is_at_stake && item->kind == LOSS_CURRENT)
			item->is_at_stake = grade_of(s->n, item->file, &s->subject) >= COPY_LAPSED;
	}
}

static enum err start_verify(struct loss_scan *s)
{
	const struct receipts_terms leaving = {.from = RECEIPTS_FROM_MEMBERS, .needed = 1};
	const struct receipts_terms removing = {.from = RECEIPTS_FROM_KEEPERS,
						.needed = 1,
						.without = s->subject,
						.counts_self = true};
	const enum err e = begin_batch(s, s->is_self ? &leaving : &removing);

	if (e)
		return e;
	for (const struct item *item = s->items; item < s->items + s->at.count; item++) {
		if (!item->is_at_stake)
			continue;
		receipts_add(s->at.batch, &item->block.name, 0);
		receipts_exclude(s->at.batch, item->caches);
	}
	receipts_start(s->at.batch);
	s->at.phase = VERIFY;
	return ERR_BUSY;
}

static enum err note_givers(struct loss_scan *s)
{
	enum err e = ERR_OK;

	for (uint32_t i = 0; !e && i < spread_count(s->n->spread); i++) {
		const struct peer *p = spread_at(s->n->spread, i);

		if (receipts_may_rely_on(s->at.batch, p->session))
			e = map_put(s->givers, BYTES_OF(p->device.b), bytes_text(""));
	}
	return e;
}

static enum err note_receipts(struct loss_scan *s)
{
	uint32_t position = 0;
	bool has_any = false;

	assert(s->at.batch->phase == RECEIPTS_DONE);
	for (const struct item *item = s->items; item < s->items + s->at.count; item++) {
		if (!item->is_at_stake || !receipts_suffice(s->at.batch, position++))
			continue;
		const struct hash key = receipt_key(item);
		const uint8_t old = block_flags_get(&s->flags, &key);
		/* The block may have been evicted since this device gave its receipt. */
		const bool is_own = s->at.batch->blocks[position - 1].has_own;
		const enum err e = block_flags_set(&s->flags, &key,
						   HAS_RECEIPT | (old & WAS_REQUESTED) |
							   (is_own ? MUST_STAY_HERE : 0));

		if (e)
			return e;
		s->verified += old & HAS_RECEIPT ? 0 : item->block.stored;
		has_any = true;
	}
	assert(position == s->at.batch->count);
	s->pass.keeper_is_fetching |= s->at.batch->keeper_is_fetching;
	return has_any ? note_givers(s) : ERR_OK;
}

/* ---- FETCH ---- */

/* Request a block for the next pass (I2).  Returns ERR_NODATA if that is not possible. */
static enum err request(struct loss_scan *s, struct item *item, uint64_t *room)
{
	const struct hash *name = &item->block.name;
	const uint8_t flags = block_flags_get(&s->flags, name);
	const struct waiter waiter = {WAITER_RESTORE, item->is_unread};

	if (flags & WAS_REQUESTED) /* I1 */
		return ERR_NODATA;
	if (s->has_stalled || !fetch_peers(s->n->fetch))
		return ERR_NODATA;
	/* History must not displace current files, which are about to lose a holder too. */
	if (item->kind == LOSS_HISTORY && !item->is_unread && item->block.stored > *room)
		return ERR_NODATA;
	*room -= MIN(*room, item->block.stored);
	item->is_awaited = mapping_has(s->n->kv, name) == ERR_NOENT;
	if (item->is_awaited &&
	    fetch_want(s->n->fetch, &item->block, FETCH_PIN, waiter) == ERR_NOMEM)
		return ERR_NOMEM;
	s->pass.must_repeat = true;
	return block_flags_set(&s->flags, name, flags | WAS_REQUESTED);
}

static enum err judge(struct loss_scan *s, struct item *item, uint64_t *room)
{
	const bool is_lost = item->is_at_stake && !has_receipt(s, item);
	const bool hides_blocks = item->is_unread && (item->is_at_stake || item->is_unpromised);
	uint8_t key[INODE_ID_LEN];

	if (!is_lost && !hides_blocks)
		return ERR_OK;
	if (item->is_fallback) {
		assert(s->is_self); /* Only then does the walk list such versions. */
		s->pass.must_repeat = true;
		return map_put(s->suspects, ids_key(key, item->file), bytes_text(""));
	}
	if (hides_blocks || loss_policy(s->command, item->kind) == LOSS_FETCH) {
		const enum err e = request(s, item, room);

		if (e != ERR_NODATA)
			return e;
	}
	/* Any stored block may be below this node, so all of them need receipts. */
	if (s->is_self && hides_blocks && item->kind != LOSS_HISTORY)
		s->at.unlisted = item->file;
	if (is_lost) {
		count_loss(s, item->kind, item->file, item->unit);
		return ERR_OK;
	}
	assert(hides_blocks);
	if (item->kind == LOSS_HISTORY) /* A version that cannot be examined counts as lost. */
		count_loss(s, LOSS_HISTORY, item->file, item->unit);
	else if (!s->is_self && item->is_at_stake) /* The subject may have blocks below the node. */
		count_loss(s, LOSS_UNLISTED, item->file, item->unit);
	return ERR_OK;
}

static enum err end_verify(struct loss_scan *s, uint64_t room)
{
	enum err e = note_receipts(s);

	receipts_end(s->at.batch);
	s->at.batch = NULL;
	for (uint32_t i = 0; !e && i < s->at.count; i++)
		e = judge(s, &s->items[i], &room);
	s->at.phase = FETCH;
	s->at.awaited = 0;
	return e ? e : ERR_BUSY;
}

static enum err await_blocks(struct loss_scan *s)
{
	uint32_t awaited = 0;

	for (const struct item *item = s->items; item < s->items + s->at.count; item++)
		awaited += item->is_awaited && fetch_is_wanted(s->n->fetch, &item->block.name);
	if (awaited != s->at.awaited)
		s->at.stall_usec = s->n->now + STALL_USEC;
	s->at.awaited = awaited;
	if (awaited && fetch_peers(s->n->fetch) && s->n->now < s->at.stall_usec)
		return ERR_AGAIN;
	s->has_stalled |= awaited > 0;
	s->at.count = 0;
	s->at.phase = FILL;
	return ERR_BUSY;
}

enum err loss_scan_step(struct loss_scan *s, uint64_t room)
{
	if (s->at.source == EXHAUSTED)
		return ERR_OK;
	if (receipts_is_waiting(s->at.batch))
		return ERR_AGAIN;
	switch (s->at.phase) {
	case FILL:
		break;
	case LOCATE:
		end_locate(s);
		return start_verify(s);
	case VERIFY:
		return end_verify(s, room);
	case FETCH:
		return await_blocks(s);
	}
	const enum err e = fill(s);

	if (e)
		return e;
	return s->is_self ? start_verify(s) : start_locate(s);
}

void loss_scan_note_change(struct loss_scan *s, struct inode_id file)
{
	uint8_t key[INODE_ID_LEN];

	if (!s->at.changed)
		s->at.changed = map_new();
	if (!s->at.changed || map_put(s->at.changed, ids_key(key, file), bytes_text("")))
		s->pass.must_repeat = true; /* The next pass sees the file anyway. */
}

bool loss_scan_revisit(struct loss_scan *s)
{
	struct cursor *at = &s->at;

	assert(at->source == EXHAUSTED);
	if (!at->changed)
		return false;
	loss_walk_fini(&at->walk);
	map_free(at->revisited);
	at->revisited = at->changed;
	at->changed = nullptr;
	at->walk = (struct loss_walk){.with_last_readable = s->is_self, .only = at->revisited};
	at->source = VERSIONS;
	return true;
}

const struct loss_pass *loss_scan_pass(const struct loss_scan *s)
{
	return &s->pass;
}

uint64_t loss_scan_verified(const struct loss_scan *s)
{
	return s->verified;
}

const struct map *loss_scan_givers(const struct loss_scan *s)
{
	return s->givers;
}
