// SPDX-License-Identifier: MIT
/* patch_wire.c - the bodies of WIRE_PATCH_ASK and WIRE_PATCH: see patch_wire.h */
#include "codec/patch_wire.h"
#include "codec/manifest.h"

static void put_bases(struct wr *w, const struct patch_bases *bases)
{
	assert(bases->count > 0 && bases->count <= PATCH_BASES_MAX);
	wr_u8(w, bases->count);
	wr_raw(w, bases->at, bases->count * sizeof(bases->at[0]));
}

static bool get_bases(struct rd *r, struct patch_bases *ret)
{
	ret->count = rd_u8(r);
	if (ret->count == 0 || ret->count > PATCH_BASES_MAX)
		return false;
	rd_copy(r, ret->at, ret->count * sizeof(ret->at[0]));
	return !r->bad;
}

void patch_wire_put_request(struct wr *w, const struct patch_request *request)
{
	wr_raw(w, request->name.b, HASH_LEN);
	put_bases(w, &request->bases);
}

bool patch_wire_next_request(struct bytes *requests, struct patch_request *ret)
{
	struct rd r = rd_of(*requests);
	struct patch_request request = {0};

	rd_copy(&r, request.name.b, HASH_LEN);
	if (!get_bases(&r, &request.bases))
		return false;
	*ret = request;
	*requests = (struct bytes){r.at, rd_left(&r)};
	return true;
}

void patch_wire_encode_ask(struct wr *w, const struct patch_ask *ask)
{
	assert(ask->count > 0 && ask->count <= PATCH_REQUESTS_MAX);
	wr_u32(w, ask->count);
	wr_bytes(w, ask->requests);
}

enum err patch_wire_decode_ask(struct rd *r, struct patch_ask *ret)
{
	const uint32_t count = rd_u32(r);
	const struct bytes requests = rd_bytes(r, rd_left(r));
	struct bytes rest = requests;
	struct patch_request request;

	if (r->bad || count == 0 || count > PATCH_REQUESTS_MAX)
		return fail(ERR_MALFORMED);
	for (uint32_t k = 0; k < count; k++)
		if (!patch_wire_next_request(&rest, &request))
			return fail(ERR_MALFORMED);
	if (rest.len)
		return fail(ERR_MALFORMED);
	*ret = (struct patch_ask){count, requests};
	return ERR_OK;
}

void patch_wire_encode(struct wr *w, const struct patch *patch)
{
	assert(patch->kind == SEAL_CHUNK || patch->kind == SEAL_NODE);
	assert(patch->difference.len > 0 && patch->difference.len <= CHUNK_BYTES_MAX);
	wr_raw(w, patch->name.b, HASH_LEN);
	wr_u8(w, patch->kind);
	wr_u32(w, patch->epoch);
	wr_raw(w, patch->nonce, SEAL_NONCE);
	put_bases(w, &patch->bases);
	wr_bytes(w, patch->difference);
}

enum err patch_wire_decode(struct rd *r, struct patch *ret)
{
	struct patch patch = {0};

	rd_copy(r, patch.name.b, HASH_LEN);
	patch.kind = rd_u8(r);
	patch.epoch = rd_u32(r);
	rd_copy(r, patch.nonce, SEAL_NONCE);
	if (!get_bases(r, &patch.bases))
		return fail(ERR_MALFORMED);
	if (patch.kind != SEAL_CHUNK && patch.kind != SEAL_NODE)
		return fail(ERR_MALFORMED);
	patch.difference = rd_bytes(r, rd_left(r));
	if (patch.difference.len == 0 || patch.difference.len > CHUNK_BYTES_MAX)
		return fail(ERR_MALFORMED);
	*ret = patch;
	return ERR_OK;
}
