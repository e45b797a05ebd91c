// SPDX-License-Identifier: MIT
/*
 * simpatch.c - make patches and rebuild their blocks: see simpatch.h
 *
 * The simulator has no zstd.  A difference is a list of copies from the bases (offset u32, length
 * u32) and of new bytes (NEW_BYTES u32, length u32, the bytes).
 *
 * Bases are lost by eviction, collection, purges and damage.  That rarely happens while a request
 * is on its way, so each device also fails to read one base in eight.  One device in five stands
 * for another version of zstd, and rebuilds no block correctly.
 */
#include "simpatch.h"
#include "base/cleanup.h"
#include "oracle.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/transfer/mapping.h"
#include "simnet.h"
#include "simnode.h"
#include "simpool.h"

constexpr uint32_t NEW_BYTES = UINT32_MAX;
constexpr size_t MATCH_MIN = 32;
constexpr size_t SEARCHES_MAX = 16; /* in vain, for one block */

static bool append_plaintext(struct simnode *n, uint64_t peer, struct bytes block, struct wr *to)
{
	struct seal_info info;

	if (seal_peek(block, &info) || !node_pieces_shares_key(n->node, peer, info.epoch))
		return false;
	return (info.kind == SEAL_NODE ? simpool_node(n, block, to)
				       : simpool_chunk(n, block, to)) == ERR_OK;
}

static bool append_base(struct simnode *n, uint64_t peer, const struct hash *name, struct wr *to)
{
	auto_wr plain = {0};
	uint64_t addr;
	uint32_t len;
	uint8_t kind;

	if (mapping_piece(n->kv, name, &addr, &kind, &len) || world_chance(n->w, 8))
		return false;
	const struct simpiece *base = simdisk_piece(&n->disk, addr);

	if (!base || !append_plaintext(n, peer, simdisk_sealed(base), &plain))
		return false;
	wr_bytes(to, wr_view(&plain));
	return true;
}

static void diff(struct bytes bases, struct bytes plain, struct wr *to)
{
	const size_t stride = MAX(MATCH_MIN, plain.len / SEARCHES_MAX);

	for (size_t at = 0, len; at < plain.len; at += len) {
		const size_t left = plain.len - at;
		const uint8_t *match =
			left < MATCH_MIN ? NULL
					 : memmem(bases.at, bases.len, plain.at + at, MATCH_MIN);

		len = match ? MATCH_MIN : MIN(left, stride);
		while (match && len < left && match + len < bases.at + bases.len &&
		       match[len] == plain.at[at + len])
			len++;
		wr_u32(to, match ? (uint32_t)(match - bases.at) : NEW_BYTES);
		wr_u32(to, (uint32_t)len);
		if (!match)
			wr_raw(to, plain.at + at, len);
	}
}

static bool undiff(struct bytes bases, struct bytes difference, struct wr *to)
{
	struct rd r = rd_of(difference);

	while (rd_left(&r) && !r.bad) {
		const uint32_t from = rd_u32(&r), len = rd_u32(&r);

		if (from == NEW_BYTES)
			wr_bytes(to, rd_bytes(&r, len));
		else if (bases.at && (uint64_t)from + len <= bases.len)
			wr_raw(to, bases.at + from, len);
		else
			return false;
	}
	return !r.bad && to->len > 0 && to->len <= CHUNK_BYTES_MAX;
}

struct blob *simpatch_make(struct simnode *n, const struct action *a, struct bytes block)
{
	const struct patch_bases *asked = &a->stored.bases;
	struct patch patch = {.name = a->stored.name};
	struct seal_info info;
	auto_wr plain = {0};
	auto_wr bases = {0};
	auto_wr difference = {0};
	auto_wr message = {0};

	if (seal_peek(block, &info) || !append_plaintext(n, a->stored.peer, block, &plain))
		return NULL;
	for (uint32_t k = 0; k < asked->count; k++)
		if (append_base(n, a->stored.peer, &asked->at[k], &bases))
			patch.bases.at[patch.bases.count++] = asked->at[k];
	if (!patch.bases.count)
		return NULL;
	diff(wr_view(&bases), wr_view(&plain), &difference);
	if (difference.len >= plain.len)
		return NULL;
	patch.kind = info.kind;
	patch.epoch = info.epoch;
	memcpy(patch.nonce, block.at + SEAL_HEAD - SEAL_NONCE, SEAL_NONCE);
	patch.difference = wr_view(&difference);
	wire_encode(&message, &(struct wire_message){.type = WIRE_PATCH, .patch = patch});
	return blob_copy(wr_view(&message));
}

static bool has_other_zstd(const struct simnode *n)
{
	return (n->no + n->w->p->seed) % 5 == 0;
}

struct blob *simpatch_rebuild(struct simnode *n, uint64_t peer, const struct patch *patch)
{
	struct seal_keys keys;
	struct hash name;
	auto_wr bases = {0};
	auto_wr plain = {0};
	auto_wr message = {0};

	for (uint32_t k = 0; k < patch->bases.count; k++)
		if (!append_base(n, peer, &patch->bases.at[k], &bases))
			return NULL;
	if (has_other_zstd(n) || node_keys_of(n->node, patch->epoch, &keys))
		return NULL;
	if (!undiff(wr_view(&bases), patch->difference, &plain))
		return NULL;
	wr_u8(&message, WIRE_DATA);
	seal_piece(&message, &keys, &n->config.folder, (enum seal_kind)patch->kind, 0,
		   (uint32_t)plain.len, wr_view(&plain), patch->nonce);
	struct blob *block = blob_copy(wr_view(&message));

	oracle_name(n->w, block, &name);
	if (memcmp(&name, &patch->name, sizeof(name)) == 0)
		return block;
	blob_drop(block);
	return NULL;
}
