// SPDX-License-Identifier: MIT
/*
 * hostpatch.c - make a patch of a block, and rebuild a block from a patch: see hostpatch.h
 *
 * I1  As in hostseed.c, a rebuilt ciphertext is used only if it has the requested id.  Any other
 *     result may have reused a nonce.  It is wiped, and so is its hash.
 * I2  A block is decrypted for a patch only if the other device has its key too.  A patch is
 *     plaintext, and whether one succeeds tells its sender something about the bases.
 * I3  A base is never downloaded from a bucket.
 */
#include "folder/hostpatch.h"
#include "base/cleanup.h"
#include "folder/host_impl.h"
#include "replica/parts/keeping/node_pieces.h"
#include "replica/transfer/mapping.h"

struct patcher {
	struct host *host;
	uint64_t session;
	bool is_sender; /* The other device has asked for this work, and is charged for it. */
};

static bool may_decrypt(const struct patcher *p, const struct seal_info *info)
{
	struct host *h = p->host;

	host_lock(h);
	bool may = node_pieces_shares_key(h->node, p->session, info->epoch); /* I2 */

	if (may && p->is_sender)
		may = node_pieces_charge_patch(h->node, p->session, info->plain_len);
	host_unlock(h);
	return may;
}

static size_t plain_limit(uint8_t kind)
{
	return kind == SEAL_NODE ? NODE_BYTES_MAX : CHUNK_BYTES_MAX;
}

static bool append_plaintext(const struct patcher *p, struct bytes block, struct wr *to)
{
	auto_free uint8_t *plain = nullptr;
	struct seal_info info;
	struct seal_keys keys;
	size_t len;

	if (seal_peek(block, &info) || info.kind == SEAL_BUNDLE)
		return false;
	if (!may_decrypt(p, &info) || host_keys(p->host, info.epoch, &keys))
		return false;
	const enum err e = pool_open(block, &keys, &p->host->folder, (enum seal_kind)info.kind,
				     plain_limit(info.kind), &plain, &len);

	explicit_bzero(&keys, sizeof(keys));
	if (e)
		return false;
	wr_raw(to, plain, len);
	return !to->bad;
}

/* If a rewrite moves the base meanwhile, other bytes may be read.  The patch then fails (I1). */
static bool append_base(const struct patcher *p, const struct hash *name, struct wr *to)
{
	struct host *h = p->host;
	uint64_t addr;
	uint32_t len;
	uint8_t kind;

	host_lock(h);
	const enum err e = mapping_piece(index_kv(h->index), name, &addr, &kind, &len);

	host_unlock(h);
	if (e)
		return false;
	if (offload_is_remote(packs_offload(files_packs(h->files)),
			      (uint32_t)(addr >> 32))) /* I3 */
		return false;
	auto_free uint8_t *block = malloc(len);

	if (!block || files_pack_read(h->files, addr, block, len))
		return false;
	return append_plaintext(p, (struct bytes){block, len}, to);
}

bool hostpatch_make(struct host *h, uint64_t session, const struct patch_request *request,
		    struct bytes block, struct wr *message)
{
	const struct patcher p = {.host = h, .session = session, .is_sender = true};
	struct patch patch = {.name = request->name};
	struct seal_info info;
	auto_wr plain = {0};
	auto_wr bases = {0};
	auto_wr difference = {0};

	if (seal_peek(block, &info) || !append_plaintext(&p, block, &plain))
		return false;
	for (uint32_t k = 0; k < request->bases.count; k++)
		if (append_base(&p, &request->bases.at[k], &bases))
			patch.bases.at[patch.bases.count++] = request->bases.at[k];
	if (!patch.bases.count || bases.bad)
		return false;
	/* A smaller gain is not worth the receiver's work. */
	const size_t limit = block.len - block.len / 8;

	if (pool_diff(wr_view(&bases), wr_view(&plain), limit, &difference))
		return false;
	patch.kind = info.kind;
	patch.epoch = info.epoch;
	memcpy(patch.nonce, block.at + SEAL_HEAD - SEAL_NONCE, SEAL_NONCE);
	patch.difference = wr_view(&difference);
	wire_encode(message, &(struct wire_message){.type = WIRE_PATCH, .patch = patch});
	return !message->bad && message->len <= limit;
}

static bool seal_as_stated(struct host *h, const struct patch *patch, struct bytes plain,
			   struct wr *ret)
{
	struct seal_keys keys;
	struct hash name = {0};

	if (host_keys(h, patch->epoch, &keys))
		return false;
	const enum err e =
		pool_seal(ret, &keys, &h->folder, (enum seal_kind)patch->kind, plain, patch->nonce);

	explicit_bzero(&keys, sizeof(keys));
	if (!e)
		hash_blake(wr_view(ret), &name);
	if (!e && memcmp(&name, &patch->name, sizeof(name)) == 0)
		return true;
	if (ret->len) /* I1 */
		explicit_bzero(ret->at, ret->len);
	explicit_bzero(&name, sizeof(name));
	wr_reset(ret);
	return false;
}

bool hostpatch_rebuild(struct host *h, uint64_t session, const struct patch *patch, struct wr *ret)
{
	const struct patcher p = {.host = h, .session = session, .is_sender = false};
	auto_wr bases = {0};
	auto_wr plain = {0};

	assert(ret->len == 0);
	for (uint32_t k = 0; k < patch->bases.count; k++)
		if (!append_base(&p, &patch->bases.at[k], &bases))
			return false;
	if (pool_undiff(wr_view(&bases), patch->difference, plain_limit(patch->kind), &plain))
		return false;
	return seal_as_stated(h, patch, wr_view(&plain), ret);
}
