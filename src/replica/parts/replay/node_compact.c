// SPDX-License-Identifier: MIT
/*
 * node_compact.c - snapshots, and the rules by which journal entries die: see node_compact.h
 *
 * Below the horizon, a journal is replayed much like that of a device that only received the
 * changes: own records come with their bundles, as they do in a rebuild of the tree.  The snapshot
 * then adds the unpublished records and the drafts, as loading them from the index would.  Their
 * age does not matter, so a file that stays open holds nothing up.
 *
 * The blocks that this device has encrypted (TABLE_KNOWN) are all listed in manifests, which the
 * journal has anyway.  A fingerprint says which of a manifest's entries they are.  It covers the
 * whole entry, so that a base version from another device cannot add a false one.
 *
 * The floor (floor.h) replaces further entries.  Before it, only the last of several dates stays.
 *
 * A private replica has no bundles.  It keeps the records that are not superseded instead.
 *
 * I1  an entry is dropped only if the snapshot or the current rows make it unnecessary, never
 *     because of another entry that a filter may drop
 * I2  tombstones stay while a private replica is filtered: a record after the horizon must find
 *     the directories that it names
 * I3  fingerprints exist only before the start, so a rebuild never matches them in the live tree
 */
#include "replica/parts/replay/node_compact.h"
#include "base/map.h"
#include "codec/segment.h"
#include "replica/content/content_replay.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/gc/node_tidy.h"
#include "replica/retention/working_set.h"
#include "replica/tree/query/holding.h"
#include "replica/tree/query/superseded.h"
#include "replica/tree/rows.h"

#define ID_PREFIX_LEN 4 /* finds the block's row */
#define FINGERPRINT_LEN (ID_PREFIX_LEN + 8)
#define FINGERPRINTS_BYTES_MAX ((size_t)1024 * FINGERPRINT_LEN) /* in one entry */

struct node_compact {
	uint64_t horizon; /* offset of the snapshot's payload, or 0 */
	struct map *fingerprints; /* during a replay: those that no manifest has matched yet */
	bool running; /* a struct compact exists */
};

/* When an entry below the horizon is dead. */
enum rule {
	KEEP, /* never; this is the rule of every kind that is not in the table */
	IN_SNAPSHOT, /* always */
	UNTIL_INGESTED, /* when no draft uses its bytes; until then, each start verifies them */
	UNTIL_COLLECTED, /* when its blocks have lost their rows */
	UNTIL_REPLACED, /* when the row in TABLE_STATE holds the body of a later entry */
	UNTIL_REPAIRED, /* when the repository is not queued */
	UNTIL_UNUSED, /* when the working set no longer needs it */
	UNTIL_SUPERSEDED /* record by record */
};

/* J_OWN, J_RECORDS, J_SEALED and J_STAGED are translated first: node_compact_translate(). */
static const struct {
	uint8_t rule;
	uint8_t state_key;
} rules[UINT8_MAX + 1] = {
	[J_RECORDS] = {.rule = IN_SNAPSHOT},
	[J_WORK] = {.rule = IN_SNAPSHOT},
	[J_TRUNCATE] = {.rule = IN_SNAPSHOT},
	[J_TOUCH] = {.rule = IN_SNAPSHOT},
	[J_CUT] = {.rule = IN_SNAPSHOT},
	[J_DISCARD] = {.rule = IN_SNAPSHOT},
	[J_BESIDE] = {.rule = IN_SNAPSHOT},
	[J_COPY] = {.rule = IN_SNAPSHOT},
	[J_UNCUT] = {.rule = IN_SNAPSHOT},
	[J_SIDECAR] = {.rule = IN_SNAPSHOT},
	[J_HOLD] = {.rule = IN_SNAPSHOT},
	[J_IMAGE] = {.rule = IN_SNAPSHOT},
	[J_CLOSED] = {.rule = IN_SNAPSHOT},
	[J_SNAPSHOT] = {.rule = IN_SNAPSHOT},
	[J_DRAFT] = {.rule = IN_SNAPSHOT},
	[J_PLAIN] = {.rule = IN_SNAPSHOT},
	[J_WRITE] = {.rule = UNTIL_INGESTED},
	[J_PIECES] = {.rule = UNTIL_COLLECTED},
	[J_NODE] = {.rule = UNTIL_COLLECTED},
	[J_KNOWN] = {.rule = UNTIL_COLLECTED},
	[J_CLOCKS] = {.rule = UNTIL_REPLACED, .state_key = STATE_EXPIRY},
	[J_GIT] = {.rule = UNTIL_REPAIRED, .state_key = STATE_GIT},
	[J_USED] = {.rule = UNTIL_UNUSED},
	[J_APPLIED] = {.rule = UNTIL_SUPERSEDED},
};

struct postponed { /* an entry that has not been passed on yet */
	struct wr body; /* empty: there is none */
	uint64_t at;
};

struct compact {
	struct node *node;
	struct map *ranges; /* of the data log that the snapshot's drafts use */
	struct postponed earlier, date,
		fingerprints; /* J_KNOWN, J_DATE and J_KNOWN, in this order */
	struct wr body; /* of an entry that is rewritten */
	compact_sink *sink;
	void *arg;
	compact_may_have *may_have; /* NULL: the rows are looked up */
	void *may_have_arg;
};

/* ---- snapshots ---- */

static enum err write_snapshot(struct compact *c, struct wr *ret)
{
	struct node *n = c->node;
	struct actions acts = {0};
	struct step s = {.kv = n->kv, .acts = &acts};
	uint64_t op, t;
	size_t mark;

	outbox_clock(n->outbox, &op, &t);
	struct wr *w = step_entry(&s, J_SNAPSHOT, &mark);

	wr_u64(w, op);
	wr_u64(w, t);
	step_entry_end(&s, mark);
	enum err e = outbox_snapshot(n->outbox, &s, COMPACT_SNAPSHOT_MAX);

	if (!e)
		e = content_replay_snapshot(n->content, &s, COMPACT_SNAPSHOT_MAX, c->ranges);
	if (!e)
		e = step_sound(&s);
	if (!e)
		wr_bytes(ret, wr_view(&acts.journal));
	actions_fini(&acts);
	if (e)
		return e == ERR_TOOBIG ? ERR_AGAIN : e;
	return ret->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Write a row again, because the index commits a new position only along with a row. */
static enum err touch_index(struct kv *kv)
{
	static const uint8_t key[] = {TABLE_STATE, STATE_CLOCK};
	struct wr copy = {0};
	struct bytes row;
	enum err e = kv_get(kv, BYTES_OF(key), &row);

	if (e)
		return e == ERR_NOENT ? ERR_AGAIN : e;
	wr_bytes(&copy, row);
	e = copy.bad ? fail(ERR_NOMEM) : kv_put(kv, BYTES_OF(key), wr_view(&copy));
	wr_fini(&copy);
	return e;
}

enum err node_compact_begin(struct node *n, struct wr *snapshot, struct compact **ret)
{
	assert(!n->compact->running);
	if (node_trust_waits(n, &node_compact_part))
		return ERR_AGAIN; /* it is not decided yet which records the tree has */
	struct compact *c = calloc(1, sizeof(*c));

	if (!c)
		return fail(ERR_NOMEM);
	c->node = n;
	c->ranges = map_new();
	enum err e = c->ranges ? write_snapshot(c, snapshot) : fail(ERR_NOMEM);

	if (!e)
		e = touch_index(n->kv);
	if (e) {
		node_compact_end(c);
		return e;
	}
	n->compact->running = true;
	if (n->config.is_private)
		node_tidy_hold(n, true); /* I2 */
	*ret = c;
	return ERR_OK;
}

void node_compact_avoid_lookups(struct compact *c, compact_may_have *may_have, void *arg)
{
	c->may_have = may_have;
	c->may_have_arg = arg;
}

void node_compact_end(struct compact *c)
{
	if (!c)
		return;
	c->node->compact->running = false;
	if (c->node->config.is_private)
		node_tidy_hold(c->node, false); /* I2 may have held tombstones back */
	map_free(c->ranges);
	wr_fini(&c->earlier.body);
	wr_fini(&c->date.body);
	wr_fini(&c->fingerprints.body);
	wr_fini(&c->body);
	free(c);
}

uint64_t node_compact_horizon(const struct node *n)
{
	return n->compact->horizon;
}

void node_compact_set_horizon(struct node *n, uint64_t at)
{
	n->compact->horizon = at;
}

/* ---- entries ---- */

enum err node_compact_next_entry(struct rd *payload, uint64_t end, struct compact_entry *ret)
{
	ret->kind = (enum journal_kind)rd_u8(payload);
	ret->body = rd_bytes(payload, rd_u32(payload));
	ret->at = end - rd_left(payload) - ret->body.len;
	return payload->bad ? fail(ERR_DAMAGED) : ERR_OK;
}

/* Reduce an entry to the part of its body that a cursor has left. */
static enum err reduce(struct compact_entry *entry, enum journal_kind kind, const struct rd *rest)
{
	entry->kind = kind;
	entry->at += entry->body.len - rd_left(rest);
	entry->body = (struct bytes){rest->at, rd_left(rest)};
	return rest->bad ? fail(ERR_DAMAGED) : ERR_OK;
}

static void skip_vector(struct rd *r)
{
	(void)rd_span(r, (size_t)rd_u32(r) * 2 * sizeof(uint64_t));
}

enum err node_compact_publish(struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);

	skip_vector(&r);
	(void)rd_span(&r, (size_t)rd_u32(&r) * sizeof(uint64_t)); /* clocks */
	r.bad |= rd_u32(&r) == 0;
	return reduce(entry, J_PUBLISHED, &r);
}

/* Translate an entry below the horizon. */
static enum err translate(const struct node *n, struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);

	if (entry->kind == J_OWN && n->config.is_private)
		return ERR_NOENT;
	if (entry->kind == J_RECORDS && n->config.is_private)
		return reduce(entry, J_APPLIED, &r);
	if (entry->kind == J_OWN)
		return node_compact_publish(entry);
	if (entry->kind == J_SEALED || entry->kind == J_STAGED) {
		(void)rd_u64(&r); /* draft */
		(void)rd_span(&r, rd_u32(&r)); /* manifest */
		return reduce(entry, J_PIECES, &r);
	}
	return rules[(uint8_t)entry->kind].rule == IN_SNAPSHOT ? ERR_NOENT : ERR_OK;
}

enum err node_compact_translate(const struct node *n, struct compact_entry *entry)
{
	if (entry->kind == J_PLAIN) /* it changes nothing in the replica */
		return ERR_NOENT;
	if (entry->at >= n->compact->horizon)
		return entry->kind == J_OWN && n->config.is_private ? ERR_NOENT : ERR_OK;
	return entry->kind == J_WRITE ? ERR_NOENT : translate(n, entry);
}

/* ---- fingerprints ---- */

static void fingerprint_of(const struct entry *block, uint8_t ret[FINGERPRINT_LEN])
{
	uint8_t encoded[ENTRY_BYTES];
	struct wr w = {.at = encoded, .room = sizeof(encoded)};
	struct hash hash;

	entry_encode(&w, block);
	hash_blake(wr_view(&w), &hash);
	memcpy(ret, block->id.b, ID_PREFIX_LEN);
	memcpy(ret + ID_PREFIX_LEN, hash.b, FINGERPRINT_LEN - ID_PREFIX_LEN);
}

/* Return ERR_OK if a row of TABLE_KNOWN has this fingerprint, and ERR_NOENT if none has. */
static enum err find_known(struct kv *kv, const uint8_t fingerprint[FINGERPRINT_LEN])
{
	struct step_key from;

	step_key_init(&from, TABLE_KNOWN);
	step_key_raw(&from, fingerprint, ID_PREFIX_LEN);
	for (;;) {
		uint8_t found[FINGERPRINT_LEN];
		struct bytes key, value;
		struct entry block;
		const enum err e =
			kv_next_in(kv, step_key_view(&from), 1 + ID_PREFIX_LEN, true, &key, &value);

		if (e)
			return e;
		struct rd r = rd_of(value);

		if (key.len != 1 + HASH_LEN || entry_decode(&r, &block))
			return fail(ERR_DAMAGED);
		fingerprint_of(&block, found);
		if (memcmp(found, fingerprint, FINGERPRINT_LEN) == 0)
			return ERR_OK;
		from.len = 0;
		step_key_raw(&from, key.at, key.len);
	}
}

static enum err replay_known(struct node_compact *state, struct bytes body)
{
	enum err e = body.len % FINGERPRINT_LEN ? fail(ERR_DAMAGED) : ERR_OK;

	if (!state->fingerprints)
		state->fingerprints = map_new();
	if (!state->fingerprints)
		return fail(ERR_NOMEM);
	for (size_t at = 0; !e && at < body.len; at += FINGERPRINT_LEN)
		e = map_put(state->fingerprints, (struct bytes){body.at + at, FINGERPRINT_LEN},
			    bytes_text(""));
	return e;
}

static bool has_fingerprints(const struct node *n)
{
	return n->compact->fingerprints && map_count(n->compact->fingerprints);
}

/* Match the encoded manifest entries that follow a header of some length. */
static enum err match_entries(struct node *n, struct bytes encoded, size_t header)
{
	struct rd r = rd_of(encoded);
	struct entry block;
	enum err e = ERR_OK;

	(void)rd_span(&r, header);
	while (!e && has_fingerprints(n) && rd_left(&r) && !entry_decode(&r, &block)) {
		uint8_t fingerprint[FINGERPRINT_LEN];

		fingerprint_of(&block, fingerprint);
		if (map_del(n->compact->fingerprints, BYTES_OF(fingerprint)))
			e = mapping_put_known(n->kv, &block);
	}
	return e;
}

static enum err match_manifest(struct node *n, struct bytes manifest)
{
	struct manifest m;

	if (!has_fingerprints(n) || manifest_decode(manifest, &m) || m.is_inline)
		return ERR_OK;
	return match_entries(n, manifest, MANIFEST_TREE_HEAD);
}

static enum err match_block_list(struct node *n, struct rd *r)
{
	struct entry block;
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(r); !e && count && !entry_decode(r, &block); count--)
		e = match_entries(n, rd_bytes(r, rd_u32(r)), NODE_HEAD);
	return e;
}

enum err node_compact_each_record(struct bytes body, compact_record_visitor *visit, void *arg)
{
	struct record_arena *arena = record_arena_new();
	struct rd r = rd_of(body);
	enum err e = arena ? ERR_OK : fail(ERR_NOMEM);

	skip_vector(&r);
	for (uint32_t count = rd_u32(&r); !e && count; count--) {
		struct record record;

		e = record_decode(&r, arena, &record);
		if (!e)
			e = visit(arg, &record);
	}
	record_arena_free(arena);
	return e == ERR_MALFORMED ? fail(ERR_DAMAGED) : e;
}

static enum err match_record(void *node, const struct record *r)
{
	return r->kind == REC_CONTENT ? match_manifest(node, r->content.content) : ERR_OK;
}

enum err node_compact_match(struct node *n, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);

	if (!has_fingerprints(n))
		return ERR_OK;
	if (entry->kind == J_RECORDS || entry->kind == J_APPLIED)
		return node_compact_each_record(entry->body, match_record, n);
	if (entry->kind == J_NODE)
		return match_entries(n, entry->body, HASH_LEN + NODE_HEAD);
	if (entry->kind == J_PIECES)
		return match_block_list(n, &r);
	if (entry->kind != J_SEALED && entry->kind != J_STAGED)
		return ERR_OK;
	(void)rd_u64(&r); /* draft */
	const enum err e = match_manifest(n, rd_bytes(&r, rd_u32(&r)));

	return e ? e : match_block_list(n, &r);
}

static enum err match_inode(struct node *n, struct inode_id id)
{
	auto_inode row = {0};
	enum err e = ERR_OK;

	if (!cells_inode(n->view, id, &row))
		return n->view->bad;
	for (uint32_t k = 0; !e && row.type == TYPE_FILE && k < row.heads_count; k++)
		e = match_manifest(n, row.heads[k].content);
	return e;
}

static enum err match_history(struct node *n)
{
	auto_past version = {0};
	struct rkey at = {0};
	enum err e = ERR_OK;

	while (!e && has_fingerprints(n)) {
		const enum history_found found = history_scan(n->view, &at, NULL, &version);

		if (found == HISTORY_FOUND_END)
			return n->view->bad;
		if (found == HISTORY_FOUND_VERSION)
			e = match_manifest(n, version.h.content);
	}
	return e;
}

enum err node_compact_match_tree(struct node *n)
{
	struct inode_id id = {0, 0};
	enum err e = ERR_OK;

	while (!e && has_fingerprints(n)) {
		e = holding_next(n->view, &id);
		if (!e)
			e = match_inode(n, id);
	}
	return e == ERR_NOENT ? match_history(n) : e;
}

/* ---- replay ---- */

enum err node_compact_replay_snapshot(struct tree_state *tree, const struct compact_entry *entry)
{
	const uint64_t floor_at = has_fingerprints(tree->node) ? node_floor_get(tree->node)->at : 0;
	struct rd r = rd_of(entry->body);
	const uint64_t op = rd_u64(&r), t = rd_u64(&r);

	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	outbox_set_clock(tree->outbox, op, t);
	return floor_at && floor_at < entry->at ? node_compact_match_tree(tree->node) : ERR_OK;
}

/* Replay J_DRAFT or J_KNOWN. */
static enum err node_compact_replay(struct node *n, const struct compact_entry *entry)
{
	struct bytes base;

	if (entry->kind == J_KNOWN)
		return replay_known(n->compact, entry->body);
	const enum err e = content_replay_draft(n->content, entry->body, &base);

	return e ? e : match_manifest(n, base);
}

/* Append the inode of an own record that stands for a use of a file, and the time of that use. */
static void note_use(struct wr *uses, const struct record *r)
{
	const bool writes = (r->kind == REC_INODE && r->ino.type == TYPE_FILE) ||
			    (r->kind == REC_CONTENT && !r->content.dropped);

	if (!writes && !(r->kind == REC_LINK && r->link.has_place))
		return;
	ids_key_inode(uses, r->inode);
	wr_u64(uses, writes ? (uint64_t)r->wall_ms : 0);
}

enum err node_compact_replay_bundle(struct tree_state *tree, const struct compact_entry *entry,
				    struct bundle *take)
{
	const enum log_came came = entry->kind == J_PUBLISHED ? LOG_CAME_OWN
				   : entry->kind == J_HELD    ? LOG_CAME_HELD
							      : LOG_CAME;
	struct wr uses = {0};
	enum err e = ERR_OK;

	node_saw_clocks(tree, take);
	node_late_replay(tree, take);
	for (uint32_t k = 0; !e && k < take->count && !log_rebuilding(tree->log); k++) {
		e = match_record(tree->node, &take->records[k]);
		if (came == LOG_CAME_OWN)
			note_use(&uses, &take->records[k]);
	}
	if (!e && uses.bad)
		e = fail(ERR_NOMEM);
	if (e)
		bundle_free(take);
	else
		e = log_replay(tree->log, tree->step, take, entry->at, came);
	for (struct rd r = rd_of(wr_view(&uses)); !e && rd_left(&r);) {
		const struct inode_id file = ids_rd_key_inode(&r);

		e = working_set_replay_change(tree->node->working_set, file, (int64_t)rd_u64(&r));
	}
	wr_fini(&uses);
	return e;
}

/* Forget the fingerprints that nothing has matched. */
static void node_compact_replay_end(struct node *n)
{
	map_free(n->compact->fingerprints);
	n->compact->fingerprints = NULL;
}

/* ---- the filter ---- */

static enum err pass_on(struct postponed *p, enum journal_kind kind, compact_sink *sink, void *arg)
{
	const struct compact_entry entry = {.kind = kind, .body = wr_view(&p->body), .at = p->at};

	if (p->body.bad)
		return fail(ERR_NOMEM);
	const enum err e = entry.body.len ? sink(arg, &entry) : ERR_OK;

	wr_reset(&p->body);
	return e;
}

enum err node_compact_flush(struct compact *c, compact_sink *sink, void *arg)
{
	enum err e = pass_on(&c->earlier, J_KNOWN, sink, arg);

	if (!e)
		e = pass_on(&c->date, J_DATE, sink, arg);
	return e ? e : pass_on(&c->fingerprints, J_KNOWN, sink, arg);
}

static void postpone(struct postponed *p, struct bytes more, uint64_t at)
{
	if (!p->body.len)
		p->at = at;
	wr_bytes(&p->body, more);
}

/* Replace the postponed date.  It keeps its offset, so the fingerprints before it stay apart. */
static enum err postpone_date(struct compact *c, const struct compact_entry *entry)
{
	if (c->fingerprints.body.bad)
		return fail(ERR_NOMEM);
	postpone(&c->earlier, wr_view(&c->fingerprints.body), c->fingerprints.at);
	wr_reset(&c->fingerprints.body);
	wr_reset(&c->date.body);
	postpone(&c->date, entry->body, entry->at);
	return ERR_OK;
}

static enum err keep(struct compact *c, const struct compact_entry *entry)
{
	const enum err e = node_compact_flush(c, c->sink, c->arg);

	return e ? e : c->sink(c->arg, entry);
}

/* Keep an entry if a lookup has found its row. */
static enum err keep_if_found(struct compact *c, const struct compact_entry *entry, enum err lookup)
{
	return lookup == ERR_NOENT ? ERR_OK : lookup ? lookup : keep(c, entry);
}

/*
 * Keep a fingerprint whose block still has its row.  Fingerprints are collected into one entry,
 * which starts where the first of them came from.  It fits, because each has replaced at least as
 * many bytes.
 */
static enum err filter_fingerprint(struct compact *c, const uint8_t *fingerprint, uint64_t at)
{
	const enum err e = c->may_have ? ERR_OK : find_known(c->node->kv, fingerprint);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	postpone(&c->fingerprints, (struct bytes){fingerprint, FINGERPRINT_LEN}, at);
	return ERR_OK;
}

static enum err filter_known(struct compact *c, const struct compact_entry *entry)
{
	enum err e = entry->body.len % FINGERPRINT_LEN ? fail(ERR_DAMAGED) : ERR_OK;

	for (size_t at = 0; !e && at < entry->body.len; at += FINGERPRINT_LEN)
		e = filter_fingerprint(c, entry->body.at + at, entry->at);
	return e;
}

static enum err filter_node(struct compact *c, const struct compact_entry *entry)
{
	struct step_key key;
	struct bytes row;

	if (entry->body.len < HASH_LEN)
		return fail(ERR_DAMAGED);
	step_key_init(&key, TABLE_NODE);
	step_key_raw(&key, entry->body.at, HASH_LEN);
	if (c->may_have)
		return keep_if_found(c, entry, c->may_have(c->may_have_arg, step_key_view(&key)));
	return keep_if_found(c, entry, kv_get(c->node->kv, step_key_view(&key), &row));
}

/* Turn a block list into fingerprints and J_NODE entries. */
static enum err filter_blocks(struct compact *c, const struct compact_entry *entry)
{
	const uint64_t end = entry->at + entry->body.len;
	struct rd r = rd_of(entry->body);
	enum err e = ERR_OK;

	for (uint32_t count = rd_u32(&r); !e && count; count--) {
		const uint64_t item_at = end - rd_left(&r);
		uint8_t fingerprint[FINGERPRINT_LEN];
		struct entry block;

		if (entry_decode(&r, &block))
			return fail(ERR_DAMAGED);
		const struct bytes plain = rd_bytes(&r, rd_u32(&r));

		if (r.bad)
			return fail(ERR_DAMAGED);
		fingerprint_of(&block, fingerprint);
		e = filter_fingerprint(c, fingerprint, item_at + SEGMENT_ENTRY_HEAD);
		if (e || block.kind != ENTRY_NODE)
			continue;
		wr_reset(&c->body);
		wr_bytes(&c->body, BYTES_OF(block.name.b));
		wr_bytes(&c->body, plain);
		const struct compact_entry node = {.kind = J_NODE,
						   .body = wr_view(&c->body),
						   .at = end - rd_left(&r) - c->body.len};

		e = c->body.bad ? fail(ERR_NOMEM) : filter_node(c, &node);
	}
	return e;
}

static bool is_write_in_use(const struct compact *c, struct bytes body)
{
	struct rd r = rd_of(body);
	struct bytes last, first;
	uint8_t key[sizeof(uint64_t)];

	(void)rd_span(&r, 2 * sizeof(uint64_t)); /* draft and file offset */
	const uint64_t len = rd_u64(&r), addr = rd_u64(&r);

	bytes_put_be64(key, addr);
	return map_next(c->ranges, BYTES_OF(key), false, &last, &first) &&
	       bytes_get_be64(first.at) < addr + len;
}

static enum err filter_state(struct compact *c, const struct compact_entry *entry)
{
	const uint8_t key[] = {TABLE_STATE, rules[entry->kind].state_key};
	struct bytes row;
	const enum err e = kv_get(c->node->kv, BYTES_OF(key), &row);

	if (e && e != ERR_NOENT)
		return e;
	return e || bytes_equal(row, entry->body) ? keep(c, entry) : ERR_OK;
}

/* If only the end of a repair is dropped, a replay queues one that finds nothing to do. */
static enum err filter_repair(struct compact *c, const struct compact_entry *entry)
{
	struct rd r = rd_of(entry->body);
	struct step_key key;
	struct bytes row;

	step_key_init(&key, TABLE_STATE);
	step_key_u8(&key, rules[entry->kind].state_key);
	step_key_u64(&key, rd_u64(&r));
	step_key_u64(&key, rd_u64(&r));
	return keep_if_found(c, entry, kv_get(c->node->kv, step_key_view(&key), &row));
}

/* Return true if the journal has, and will keep, an own bundle with this version. */
static bool is_published_here(void *node, struct dot version)
{
	struct node *n = node;

	return log_is_own(n->log, version.inc, &n->config.device.pub) &&
	       log_applied_dot(n->log, version) && !log_base_has_dot(n->log, version);
}

struct kept_records {
	struct compact *compact;
	uint32_t count;
};

static enum err filter_record(void *arg, const struct record *r)
{
	struct kept_records *kept = arg;
	struct node *n = kept->compact->node;
	bool superseded;
	const enum err e =
		superseded_record(n->view, r, content_busy(n->content, r->inode), &superseded);

	if (e || superseded)
		return e;
	if (r->kind == REC_INODE && r->ino.has_origin)
		return fail(ERR_NOTSUP); /* it needs another inode; one writer has no conflicts */
	record_encode(&kept->compact->body, r);
	kept->count++;
	return ERR_OK;
}

static enum err filter_records(struct compact *c, const struct compact_entry *entry)
{
	struct kept_records kept = {.compact = c};

	wr_reset(&c->body);
	wr_u32(&c->body, 0); /* an empty vector */
	wr_u32(&c->body, 0);
	const enum err e = node_compact_each_record(entry->body, filter_record, &kept);

	if (e || !kept.count)
		return e;
	if (c->body.bad)
		return fail(ERR_NOMEM);
	wr_patch_u32(&c->body, sizeof(uint32_t), kept.count);
	return keep(c, &(struct compact_entry){
			       .kind = J_APPLIED, .body = wr_view(&c->body), .at = entry->at});
}

static enum err filter_entry(struct compact *c, const struct compact_entry *entry)
{
	struct node *n = c->node;
	const struct floor *floor = node_floor_get(n);
	const struct part *owner = part_of_entry(n, entry->kind);

	if (floor_replaces(floor, entry->kind, entry->body, entry->at) ||
	    node_floor_replaces_branch(n, entry->kind, entry->body, entry->at) ||
	    (owner && owner->needs && !owner->needs(n, entry)))
		return ERR_OK;
	if (entry->kind == J_DATE && entry->at < floor->at)
		return postpone_date(c, entry);
	switch (rules[entry->kind].rule) {
	case UNTIL_INGESTED:
		return is_write_in_use(c, entry->body) ? keep(c, entry) : ERR_OK;
	case UNTIL_COLLECTED:
		return entry->kind == J_NODE    ? filter_node(c, entry)
		       : entry->kind == J_KNOWN ? filter_known(c, entry)
						: filter_blocks(c, entry);
	case UNTIL_REPLACED:
		return filter_state(c, entry);
	case UNTIL_REPAIRED:
		return filter_repair(c, entry);
	case UNTIL_UNUSED:
		return working_set_needs_entry(n->working_set, entry->body, is_published_here, n)
			       ? keep(c, entry)
			       : ERR_OK;
	case UNTIL_SUPERSEDED:
		return filter_records(c, entry);
	default:
		return keep(c, entry);
	}
}

enum err node_compact_filter(struct compact *c, uint64_t at, struct bytes payload,
			     compact_sink *sink, void *arg)
{
	enum err e = ERR_OK;

	assert(at + payload.len <= c->node->compact->horizon);
	c->sink = sink;
	c->arg = arg;
	for (struct rd r = rd_of(payload); !e && rd_left(&r);) {
		struct compact_entry entry;

		e = node_compact_next_entry(&r, at + payload.len, &entry);
		if (!e)
			e = translate(c->node, &entry);
		if (e == ERR_NOENT)
			e = ERR_OK;
		else if (!e)
			e = filter_entry(c, &entry);
	}
	if (e || c->earlier.body.len + c->fingerprints.body.len < FINGERPRINTS_BYTES_MAX)
		return e;
	return node_compact_flush(c, sink, arg);
}

static void begin_step(struct node *n, const struct event *ev)
{
	if (ev->kind == EV_START)
		node_compact_replay_end(n);
}

static void check(struct node *n)
{
	assert(!n->compact->fingerprints); /* I3 */
}

const struct part node_compact_part = {
	PART_STATE(compact),
	.waits_for = DOUBT_UNSETTLED | DOUBT_OWN_HIDDEN | DOUBT_LOAD_UNSAVED,
	.fini = node_compact_replay_end,
	.entries = {J_DRAFT, J_KNOWN},
	.replay = node_compact_replay,
	.begin_step = begin_step,
	.check = check,
};
