// SPDX-License-Identifier: MIT
/*
 * blocks.c - every block that was ever sealed: see blocks.h
 *
 * The table is filled by the simulated sealer and never shrinks.  Manifests are expanded from it,
 * so the oracle knows the blocks of a version even when no device has its manifest nodes.
 */
#include "blocks.h"
#include "codec/manifest.h"
#include "replica/node_impl.h"
#include "replica/transfer/mapping.h"
#include "simnode.h"

struct blocks {
	struct block_list all; /* owns the blocks */
	struct map *by_name; /* name -> struct block * */
	struct map *by_manifest; /* manifest -> struct block_list *, owned */
};

static void *get_pointer(struct map *m, struct bytes key)
{
	struct bytes value;
	void *p = NULL;

	if (map_get(m, key, &value))
		memcpy(&p, value.at, sizeof(p));
	return p;
}

static void put_pointer(struct map *m, struct bytes key, void *p)
{
	if (map_put(m, key, (struct bytes){(const uint8_t *)&p, sizeof(p)}))
		abort();
}

static void append(struct block_list *list, struct block *block)
{
	if (list->count == list->room) {
		list->room = list->room ? list->room * 2 : 8;
		list->at = realloc(list->at, list->room * sizeof(struct block *));
		assert(list->at);
	}
	list->at[list->count++] = block;
}

void blocks_init(struct world *w)
{
	w->blocks = calloc(1, sizeof(*w->blocks));
	assert(w->blocks);
	w->blocks->by_name = map_new();
	w->blocks->by_manifest = map_new();
	assert(w->blocks->by_name && w->blocks->by_manifest);
}

void blocks_fini(struct world *w)
{
	struct blocks *b = w->blocks;
	struct bytes key = {NULL, 0};
	struct bytes value;

	for (bool more = map_next(b->by_manifest, key, false, &key, &value); more;
	     more = map_next(b->by_manifest, key, true, &key, &value)) {
		struct block_list *list = get_pointer(b->by_manifest, key);

		assert(list);
		free(list->at);
		free(list);
	}
	for (uint32_t k = 0; k < b->all.count; k++) {
		blob_drop(b->all.at[k]->message);
		blob_drop(b->all.at[k]->plain);
		free(b->all.at[k]->found_for);
		free(b->all.at[k]);
	}
	free(b->all.at);
	map_free(b->by_name);
	map_free(b->by_manifest);
	free(b);
}

void blocks_add(struct simnode *author, const struct entry *entry, struct bytes plain,
		struct blob *message)
{
	const bool is_node = entry->kind == ENTRY_NODE;

	if (blocks_find(author->w, &entry->name))
		return;
	struct block *block = malloc(sizeof(*block));

	assert(block);
	*block = (struct block){.name = entry->name,
				.kind = is_node ? SEAL_NODE : SEAL_CHUNK,
				.author = author->no,
				.message = blob_ref(message),
				.plain = is_node ? blob_copy(plain) : NULL};
	append(&author->w->blocks->all, block);
	put_pointer(author->w->blocks->by_name, BYTES_OF(entry->name.b), block);
}

struct block *blocks_find(struct world *w, const struct hash *name)
{
	return get_pointer(w->blocks->by_name, BYTES_OF(name->b));
}

const struct block_list *blocks_all(struct world *w)
{
	return &w->blocks->all;
}

static void append_entries(struct world *w, struct block_list *list, const struct entry *entries,
			   uint32_t count)
{
	for (uint32_t k = 0; k < count; k++) {
		struct block *block =
			entries[k].kind == ENTRY_HOLE ? NULL : blocks_find(w, &entries[k].name);

		if (block)
			append(list, block);
	}
}

const struct block_list *blocks_of(struct world *w, struct bytes manifest)
{
	static const struct block_list empty;
	static struct entry children[MANIFEST_NODE_MAX]; /* too large for the stack */
	struct manifest m;

	if (!manifest.len || manifest_decode(manifest, &m) || m.is_inline)
		return &empty;
	struct block_list *list = get_pointer(w->blocks->by_manifest, manifest);

	if (list)
		return list;
	list = calloc(1, sizeof(*list));
	assert(list);
	append_entries(w, list, m.at, m.count);
	for (uint32_t k = 0; k < list->count; k++) {
		const struct blob *plain = list->at[k]->plain;
		uint32_t count;
		uint8_t depth;

		if (plain && !node_decode(blob_view(plain), &depth, children, &count))
			append_entries(w, list, children, count);
	}
	put_pointer(w->blocks->by_manifest, manifest, list);
	return list;
}

static bool has_durable_copy(const struct simnode *n, const struct hash *name)
{
	const struct simdisk *disk = &n->disk;
	uint32_t stored;
	uint64_t addr;
	uint8_t kind;

	if (n->node && !n->dying) {
		if (mapping_piece(n->node->kv, name, &addr, &kind, &stored))
			return false;
		const struct simpiece *piece = simdisk_piece(disk, addr);

		if (piece && piece < disk->pieces + disk->pieces_synced)
			return true;
	}
	for (uint32_t k = 0; k < disk->pieces_synced; k++)
		if (disk->pieces[k].state == SIMPIECE_STORED &&
		    memcmp(&disk->pieces[k].name, name, sizeof(*name)) == 0)
			return true;
	return false;
}

bool blocks_is_durable_on(const struct simnode *n, const struct block *block)
{
	return has_durable_copy(n, &block->name);
}

bool blocks_has_copy(struct simnode *asker, const struct block *block)
{
	const struct world *w = asker->w;

	for (const struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		const bool removed =
			n->removed && node_role(asker->node, &n->config.device.pub) == ROLE_NONE;

		if (!n->liar && (n->role != ROLE_HELPER || block->promised) && !removed &&
		    has_durable_copy(n, &block->name))
			return true;
	}
	return false;
}

void blocks_say_holders(struct world *w, struct bytes manifest)
{
	const struct block_list *list = blocks_of(w, manifest);

	for (uint32_t k = 0; k < list->count && w->verbose; k++) {
		const struct block *block = list->at[k];
		uint64_t holders = 0;

		for (uint32_t j = 0; j < w->count; j++)
			holders |= (uint64_t)has_durable_copy(&w->nodes[j], &block->name) << j;
		world_say(w, "  block %02x%02x of node %u is on the nodes in mask %llx",
			  block->name.b[0], block->name.b[1], block->author,
			  (unsigned long long)holders);
	}
}

void blocks_supply(struct simnode *n, const struct block *block)
{
	struct event ev = {.kind = EV_PIECE};

	ev.piece.name = block->name;
	ev.piece.kind = block->kind;
	ev.piece.stored = (uint32_t)block->message->len - 1;
	ev.piece.addr = simdisk_pack(&n->disk, block->kind, &block->name, blob_ref(block->message));
	if (block->plain)
		ev.piece.plain = blob_view(block->plain);
	simdisk_sync_packs(&n->disk);
	(void)simnode_step(n, &ev);
}
