// SPDX-License-Identifier: MIT
/*
 * paper_wire.c - the request with which a recovery key finds its folders: see paper_wire.h
 *
 *	request	length u16 (big-endian, 116), "PFSQ", nonce 32, tag 16, signature 64
 *	answer	length u16 (big-endian), a sealed box of the nonce and the folders' IDs
 */
#include "codec/paper_wire.h"
#include "base/cleanup.h"

#define MAGIC "PFSQ"
#define MAGIC_LEN 4

static_assert(sizeof(struct folder_id) == HASH_LEN, "a list of IDs is copied whole");
static_assert(PAPER_WIRE_ANSWER_MAX <= UINT16_MAX, "the length field holds every answer");

static const char context[] = "peerfs paper request";

struct challenge { /* the text that is tagged and signed */
	uint8_t b[sizeof(context) + PAPER_WIRE_NONCE];
};

static struct challenge challenge_of(const uint8_t nonce[PAPER_WIRE_NONCE])
{
	struct challenge c;

	memcpy(c.b, context, sizeof(context));
	memcpy(c.b + sizeof(context), nonce, PAPER_WIRE_NONCE);
	return c;
}

static void put_length(struct wr *w, size_t len)
{
	wr_u8(w, (uint8_t)(len >> 8));
	wr_u8(w, (uint8_t)len);
}

void paper_wire_encode_request(struct wr *w, const struct sign_pair *key,
			       const uint8_t nonce[PAPER_WIRE_NONCE])
{
	const struct challenge c = challenge_of(nonce);
	uint8_t signature[SIG_LEN];
	struct hash tag;

	hash_keyed(key->pub.b, BYTES_OF(c.b), &tag);
	sign_make(key, BYTES_OF(c.b), signature);
	put_length(w, PAPER_WIRE_REQUEST_LEN);
	wr_raw(w, MAGIC, MAGIC_LEN);
	wr_raw(w, nonce, PAPER_WIRE_NONCE);
	wr_raw(w, tag.b, PAPER_WIRE_TAG);
	wr_raw(w, signature, SIG_LEN);
}

enum err paper_wire_decode_request(struct bytes from, struct paper_wire_request *ret)
{
	struct rd r = rd_of(from);
	struct paper_wire_request request;
	const struct bytes magic = rd_bytes(&r, MAGIC_LEN);

	rd_copy(&r, request.nonce, sizeof(request.nonce));
	rd_copy(&r, request.tag, sizeof(request.tag));
	rd_copy(&r, request.signature, sizeof(request.signature));
	if (!rd_done(&r) || !bytes_equal(magic, bytes_text(MAGIC)))
		return fail(ERR_MALFORMED);
	*ret = request;
	return ERR_OK;
}

bool paper_wire_names(const struct paper_wire_request *request, const struct device_id *key)
{
	const struct challenge c = challenge_of(request->nonce);
	unsigned difference = 0;
	struct hash tag;

	hash_keyed(key->b, BYTES_OF(c.b), &tag);
	for (size_t k = 0; k < PAPER_WIRE_TAG; k++) /* in constant time */
		difference |= (unsigned)(tag.b[k] ^ request->tag[k]);
	return difference == 0;
}

bool paper_wire_proves(const struct paper_wire_request *request, const struct device_id *key)
{
	const struct challenge c = challenge_of(request->nonce);

	return sign_ok(key, BYTES_OF(c.b), request->signature);
}

enum err paper_wire_encode_answer(struct wr *w, const struct paper_wire_request *request,
				  const struct device_id *key,
				  const struct paper_wire_folders *folders, const uint8_t seed[32])
{
	auto_wr plain = {0};

	assert(folders->count >= 1 && folders->count <= PAPER_WIRE_FOLDERS_MAX);
	wr_raw(&plain, request->nonce, PAPER_WIRE_NONCE);
	wr_raw(&plain, folders->at, folders->count * HASH_LEN);
	if (plain.bad)
		return fail(ERR_NOMEM);
	put_length(w, BOX_OVERHEAD + plain.len);
	return seal_box(w, key, wr_view(&plain), seed);
}

enum err paper_wire_decode_answer(struct bytes from, const struct sign_pair *key,
				  const uint8_t nonce[PAPER_WIRE_NONCE],
				  struct paper_wire_folders *ret)
{
	const size_t head_len = BOX_OVERHEAD + PAPER_WIRE_NONCE;

	if (from.len <= head_len || from.len > PAPER_WIRE_ANSWER_MAX)
		return fail(ERR_MALFORMED);
	if ((from.len - head_len) % HASH_LEN != 0)
		return fail(ERR_MALFORMED);
	auto_free uint8_t *plain = malloc(from.len - BOX_OVERHEAD);

	if (!plain)
		return fail(ERR_NOMEM);
	const enum err e = seal_box_open(key, from, plain);

	if (e)
		return e;
	if (memcmp(plain, nonce, PAPER_WIRE_NONCE) != 0) /* an answer to an earlier request */
		return fail(ERR_FORGED);
	ret->count = (from.len - head_len) / HASH_LEN;
	memcpy(ret->at, plain + PAPER_WIRE_NONCE, from.len - head_len);
	return ERR_OK;
}
