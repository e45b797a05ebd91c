// SPDX-License-Identifier: MIT
/*
 * reachable.c - the marks of one collection: see reachable.h
 *
 * The blocks are listed in the order of their names, into an array of 16 bytes each.  A block that
 * is stored after the listing has passed its name is not in the array, so it is never dropped.
 *
 * A manifest node is queued whenever its mark rises, which happens a bounded number of times.  The
 * cost is therefore linear in the stored nodes, however often hostile manifests repeat them.
 *
 * Following the nodes file by file would read the index in random order.  The leaves, which are
 * nearly all of them, can therefore wait in a batch, which is read in order.
 *
 * I1  a node whose plaintext is here has passed its mark on to its children, or is queued or
 * batched
 */
#include "replica/retention/reachable.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/db/schema.h"
#include "replica/transfer/gate.h"
#include <stdlib.h>

#define PREFIX_LEN 12 /* of a name; nobody can find a second block that starts with the same */
#define BUCKET_SLOTS 4 /* on average, because names are hashes */

struct slot {
	uint8_t prefix[PREFIX_LEN];
	unsigned stored : 20;
	unsigned is_node : 1; /* its plaintext was here when it was listed */
	unsigned is_damaged : 1;
	unsigned mark : 10; /* pack() */
};
static_assert(sizeof(struct slot) == 16, "a million blocks take 16 MB");
static_assert(ENTRY_STORED_MAX < 1u << 20, "the length of a block fits");

enum source { SOURCE_BLOCKS, SOURCE_NODES, SOURCE_DAMAGED, SOURCES }; /* rows with a block's name */

struct cursor { /* in one source */
	struct hash name;
	uint32_t stored;
	enum { CURSOR_NEW, CURSOR_AT_ROW, CURSOR_AT_END } state;
};

struct queued {
	struct missing node;
	struct reach mark;
};

struct reachable {
	struct kv *kv;
	struct reachable_hooks hooks;
	struct cursor cursors[SOURCES];
	struct slot *slots;
	uint32_t count, capacity;
	uint64_t marked_bytes;
	uint32_t *starts; /* for each bucket_of(), its first slot; then the count */
	uint8_t *batched; /* a bit for each slot */
	uint32_t next_batched; /* the slots before it are not batched */
	struct map *late; /* name -> mark, of nodes that came after the listing */
	struct queued *queue;
	uint32_t queued, queue_capacity;
	struct wr plain; /* of the node that is being followed */
};

struct reachable *reachable_new(struct kv *kv, const struct reachable_hooks *hooks)
{
	struct reachable *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->kv = kv;
	r->hooks = *hooks;
	r->late = map_new();
	if (r->late)
		return r;
	free(r);
	return NULL;
}

void reachable_free(struct reachable *r)
{
	if (!r)
		return;
	map_free(r->late);
	wr_fini(&r->plain);
	free(r->queue);
	free(r->batched);
	free(r->starts);
	free(r->slots);
	free(r);
}

static struct step_key key_of(enum table table, const uint8_t *name, size_t len)
{
	struct step_key key;

	step_key_init(&key, (uint8_t)table);
	step_key_raw(&key, name, len);
	return key;
}

/* ---- listing ---- */

/* Find the first name in a source that starts with a prefix, or else that is after a whole name. */
static enum err find_name(struct kv *kv, enum source source, struct bytes from, bool after,
			  struct hash *ret)
{
	static const uint8_t tables[] = {TABLE_PIECE, TABLE_NODE, TABLE_STATE};
	struct bytes found, value;
	struct step_key key;

	step_key_init(&key, tables[source]);
	if (source == SOURCE_DAMAGED)
		step_key_u8(&key, STATE_DAMAGED);
	const size_t head = key.len;

	step_key_raw(&key, from.at, from.len);
	const enum err e =
		kv_next_in(kv, step_key_view(&key), after ? head : key.len, after, &found, &value);

	if (e)
		return e;
	if (found.len != head + HASH_LEN)
		return fail(ERR_DAMAGED);
	memcpy(ret->b, found.at + head, HASH_LEN);
	return ERR_OK;
}

static enum err advance(struct reachable *r, enum source source)
{
	struct cursor *c = &r->cursors[source];
	const struct bytes from = {c->name.b, c->state == CURSOR_NEW ? 0 : HASH_LEN};
	uint64_t addr;
	uint8_t kind;
	const enum err e = source == SOURCE_BLOCKS
				   ? mapping_next_piece(r->kv, &c->name, &addr, &kind, &c->stored)
				   : find_name(r->kv, source, from, true, &c->name);

	c->state = e ? CURSOR_AT_END : CURSOR_AT_ROW;
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Return the slot for a name that is not below any listed one, or NULL without memory. */
static struct slot *last_slot(struct reachable *r, const struct hash *name)
{
	if (r->count && memcmp(r->slots[r->count - 1].prefix, name->b, PREFIX_LEN) == 0)
		return &r->slots[r->count - 1];
	struct slot *slots = room_for_one(r->slots, r->count, &r->capacity, sizeof(*slots));

	if (!slots)
		return NULL;
	r->slots = slots;
	slots[r->count] = (struct slot){.stored = 0};
	memcpy(slots[r->count].prefix, name->b, PREFIX_LEN);
	return &slots[r->count++];
}

static uint32_t buckets(const struct reachable *r)
{
	return r->count / BUCKET_SLOTS + 1;
}

static uint32_t bucket_of(const struct reachable *r, const uint8_t *name)
{
	return (uint32_t)((bytes_get_be64(name) >> 32) * buckets(r) >> 32);
}

/* A binary search of all slots would miss the processor's cache at most of its steps. */
static enum err end_listing(struct reachable *r)
{
	free(r->starts);
	r->starts = calloc((size_t)buckets(r) + 1, sizeof(*r->starts));
	free(r->batched);
	r->batched = calloc(r->count / 8 + 1, 1);
	if (!r->starts || !r->batched)
		return fail(ERR_NOMEM);
	for (uint32_t k = 0; k < r->count; k++)
		r->starts[bucket_of(r, r->slots[k].prefix) + 1]++;
	for (uint32_t k = 0; k < buckets(r); k++)
		r->starts[k + 1] += r->starts[k];
	return ERR_NOENT;
}

enum err reachable_list(struct reachable *r)
{
	const struct cursor *next = NULL;

	for (const struct cursor *c = r->cursors; c < r->cursors + SOURCES; c++) {
		if (c->state == CURSOR_NEW)
			return advance(r, (enum source)(c - r->cursors));
		if (c->state == CURSOR_AT_ROW &&
		    (!next || memcmp(&c->name, &next->name, HASH_LEN) < 0))
			next = c;
	}
	if (!next)
		return end_listing(r);
	const enum source source = (enum source)(next - r->cursors);
	struct slot *slot = last_slot(r, &next->name);

	if (!slot)
		return fail(ERR_NOMEM);
	if (source == SOURCE_BLOCKS)
		slot->stored = MIN(next->stored, ENTRY_STORED_MAX) & 0xfffff;
	else if (source == SOURCE_NODES)
		slot->is_node = true;
	else
		slot->is_damaged = true;
	return advance(r, source);
}

/* ---- marking ---- */

enum grip { UNREACHED, REACHED, OWN_HISTORY, RELIED_ON }; /* three flags in two bits */

static unsigned grip_of(struct reach m)
{
	if (m.relied_on)
		return RELIED_ON;
	if (m.is_own_history)
		return OWN_HISTORY;
	return m.reached ? REACHED : UNREACHED;
}

static uint16_t pack(struct reach m)
{
	return (uint16_t)((unsigned)(m.class | m.youth << 4 | m.complete << 9) | grip_of(m) << 7);
}

static struct reach unpack(unsigned bits)
{
	const unsigned grip = bits >> 7 & 3;

	return (struct reach){.class = bits & 15,
			      .youth = bits >> 4 & 7,
			      .reached = grip != UNREACHED,
			      .relied_on = grip == RELIED_ON,
			      .is_own_history = grip == OWN_HISTORY,
			      .complete = bits >> 9 & 1};
}

/* Return the packed mark that covers two packed marks. */
static uint16_t join(unsigned a, unsigned b)
{
	return (uint16_t)(MAX(a & 15, b & 15) | MAX(a & 0x70, b & 0x70) |
			  MAX(a & 0x180, b & 0x180) | ((a | b) & 0x200));
}

static int compare_prefix(const void *name, const void *slot)
{
	return memcmp(name, ((const struct slot *)slot)->prefix, PREFIX_LEN);
}

static struct slot *find(const struct reachable *r, const struct hash *name)
{
	const uint32_t *start = &r->starts[bucket_of(r, name->b)];

	if (start[0] == start[1])
		return NULL;
	return bsearch(name->b, r->slots + start[0], start[1] - start[0], sizeof(*r->slots),
		       compare_prefix);
}

static enum err enqueue(struct reachable *r, const struct missing *node, struct reach mark)
{
	struct queued *queue =
		room_for_one(r->queue, r->queued, &r->queue_capacity, sizeof(*queue));

	if (!queue)
		return fail(ERR_NOMEM);
	r->queue = queue;
	queue[r->queued++] = (struct queued){*node, mark};
	return ERR_OK;
}

static enum err mark_slot(struct reachable *r, struct slot *slot, const struct missing *block,
			  struct reach mark, bool is_leaf)
{
	const uint16_t joined = join(slot->mark, pack(mark));
	const size_t position = (size_t)(slot - r->slots);

	if (joined == slot->mark)
		return ERR_OK;
	if (!slot->mark)
		r->marked_bytes += slot->stored;
	slot->mark = joined & 0x3ffu;
	if (slot->is_node && is_leaf && mark.is_batched) {
		assert(!r->next_batched);
		r->batched[position / 8] |= (uint8_t)(1u << position % 8);
		return ERR_OK;
	}
	struct reach below = unpack(joined);

	below.is_batched = mark.is_batched;
	below.version = mark.version;
	/* A hostile entry may call a node a chunk, so the listing decides (I1). */
	return slot->is_node ? enqueue(r, block, below) : ERR_OK;
}

static enum err mark_late_node(struct reachable *r, const struct missing *node, struct reach mark)
{
	const struct step_key key = key_of(TABLE_NODE, node->name.b, HASH_LEN);
	struct bytes value;
	uint16_t old = 0;

	if (map_get(r->late, BYTES_OF(node->name.b), &value))
		memcpy(&old, value.at, sizeof(old));
	const uint16_t joined = join(old, pack(mark));

	if (joined == old)
		return ERR_OK;
	enum err e = kv_get(r->kv, step_key_view(&key), &value);

	if (e == ERR_NOENT)
		return mark.complete ? r->hooks.unread(r->hooks.arg, node, mark) : ERR_OK;
	if (!e)
		e = map_put(r->late, BYTES_OF(node->name.b),
			    (struct bytes){(const uint8_t *)&joined, sizeof(joined)});
	struct reach below = unpack(joined);

	below.version = mark.version;
	return e ? e : enqueue(r, node, below);
}

/* Mark an entry of a root or node that has the given depth. */
static enum err mark_entry(struct reachable *r, const struct entry *entry, uint8_t depth,
			   struct reach mark)
{
	const bool is_node = entry->kind == ENTRY_NODE;
	const struct missing block = {.name = entry->name,
				      .kind = is_node ? SEAL_NODE : SEAL_CHUNK,
				      .stored = entry->stored};

	if (entry->kind == ENTRY_HOLE)
		return ERR_OK;
	if (r->hooks.block)
		r->hooks.block(r->hooks.arg, &entry->name);
	struct slot *slot = find(r, &entry->name);
	const enum err e = slot ? mark_slot(r, slot, &block, mark, depth == 1) : ERR_OK;

	if (e || !is_node || (slot && slot->is_node))
		return e;
	return mark_late_node(r, &block, mark);
}

enum err reachable_mark(struct reachable *r, struct bytes manifest, struct reach mark)
{
	struct manifest root;

	if (manifest_decode(manifest, &root) || root.is_inline)
		return ERR_OK;
	mark.reached = true;
	for (uint32_t k = 0; k < root.count; k++) {
		const enum err e = mark_entry(r, &root.at[k], root.depth, mark);

		if (e)
			return e;
	}
	return ERR_OK;
}

enum err reachable_mark_block(struct reachable *r, const struct hash *name, struct reach mark)
{
	struct slot *slot = find(r, name);

	if (r->hooks.block)
		r->hooks.block(r->hooks.arg, name);
	mark.reached = true;
	return slot ? mark_slot(r, slot, &(struct missing){.name = *name}, mark, false) : ERR_OK;
}

enum err reachable_follow(struct reachable *r, uint32_t *ret_children)
{
	struct bytes plain;
	struct entry child;

	*ret_children = 0;
	if (!r->queued)
		return ERR_NOENT;
	const struct queued next = r->queue[--r->queued];
	const struct step_key key = key_of(TABLE_NODE, next.node.name.b, HASH_LEN);
	enum err e = kv_get(r->kv, step_key_view(&key), &plain);

	if (e) /* this collection has dropped it already */
		return e == ERR_NOENT ? ERR_OK : e;
	wr_reset(&r->plain);
	wr_bytes(&r->plain, plain);
	if (r->plain.bad)
		return fail(ERR_NOMEM);
	struct rd entries = rd_of(wr_view(&r->plain));
	const uint8_t depth = rd_u8(&entries);

	(void)rd_span(&entries, NODE_HEAD - 1);
	for (; !e && rd_left(&entries); ++*ret_children)
		e = entry_decode(&entries, &child) ? fail(ERR_DAMAGED)
						   : mark_entry(r, &child, depth, next.mark);
	return e;
}

enum err reachable_next_batched(struct reachable *r)
{
	while (r->next_batched < r->count) {
		const uint32_t position = r->next_batched++;

		if (!(r->batched[position / 8] >> position % 8 & 1))
			continue;
		const struct slot *slot = &r->slots[position];
		struct missing node = {.kind = SEAL_NODE};
		const enum err e =
			find_name(r->kv, SOURCE_NODES, BYTES_OF(slot->prefix), false, &node.name);

		if (e != ERR_NOENT)
			return e ? e : enqueue(r, &node, unpack(slot->mark));
	}
	return ERR_NOENT;
}

/* ---- results ---- */

bool reachable_has(const struct reachable *r, const struct hash *name)
{
	const struct slot *slot = find(r, name);

	return slot && slot->stored;
}

bool reachable_lists_root(const struct reachable *r, struct bytes manifest)
{
	struct manifest root;

	if (manifest_decode(manifest, &root) || root.is_inline)
		return false;
	for (uint32_t k = 0; k < root.count; k++)
		if (root.at[k].kind != ENTRY_HOLE && find(r, &root.at[k].name))
			return true;
	return false;
}

uint64_t reachable_marked_bytes(const struct reachable *r)
{
	return r->marked_bytes;
}

uint32_t reachable_count(const struct reachable *r)
{
	return r->count;
}

struct reach reachable_mark_at(const struct reachable *r, uint32_t position)
{
	return unpack(r->slots[position].mark);
}

uint32_t reachable_stored_at(const struct reachable *r, uint32_t position)
{
	return r->slots[position].stored;
}

bool reachable_is_node_at(const struct reachable *r, uint32_t position)
{
	return r->slots[position].is_node;
}

static enum err drop_from(struct reachable *r, struct step *s, enum source source,
			  const struct slot *slot, uint32_t *ret_stored)
{
	struct hash name;
	const enum err e = find_name(r->kv, source, BYTES_OF(slot->prefix), false, &name);

	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	if (source == SOURCE_BLOCKS)
		return gate_drop_dead(r->kv, s, &name, ret_stored);
	if (source == SOURCE_DAMAGED)
		return r->hooks.drop_damaged(r->hooks.arg, &name);
	const struct step_key key = key_of(TABLE_NODE, name.b, HASH_LEN);

	return kv_del(r->kv, step_key_view(&key));
}

enum err reachable_drop_at(struct reachable *r, struct step *s, uint32_t position,
			   uint32_t *ret_stored)
{
	struct slot *slot = &r->slots[position];

	slot->stored = 0;
	*ret_stored = 0;
	enum err e = drop_from(r, s, SOURCE_BLOCKS, slot, ret_stored);

	if (!e && slot->is_node)
		e = drop_from(r, s, SOURCE_NODES, slot, ret_stored);
	return e || !slot->is_damaged ? e : drop_from(r, s, SOURCE_DAMAGED, slot, ret_stored);
}

enum err reachable_name_at(struct reachable *r, uint32_t position, struct hash *ret)
{
	return find_name(r->kv, SOURCE_BLOCKS, BYTES_OF(r->slots[position].prefix), false, ret);
}

void reachable_set_dropped(struct reachable *r, uint32_t position)
{
	r->slots[position].stored = 0;
}
