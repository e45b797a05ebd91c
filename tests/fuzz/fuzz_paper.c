// SPDX-License-Identifier: MIT
/*
 * fuzz_paper.c - the request PAPER, its answer, and a bucket's object with the keys
 *
 * Anybody who knows the public key can seal an answer, so the input is also tried as its plaintext.
 */
#include "base/cleanup.h"
#include "codec/bucket_format.h"
#include "codec/paper_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct sign_pair key;
static uint8_t seed[32], nonce[PAPER_WIRE_NONCE];
static struct paper_wire_folders folders;

/* Signatures are deterministic, so an accepted request is the one that the key would make. */
static void try_request(struct bytes input)
{
	struct paper_wire_request request;
	auto_wr again = {0};

	if (paper_wire_decode_request(input, &request))
		return;
	const bool names = paper_wire_names(&request, &key.pub);

	if (!paper_wire_proves(&request, &key.pub) || !names)
		return;
	paper_wire_encode_request(&again, &key, request.nonce);
	assert(bytes_equal(input, (struct bytes){again.at + 2, again.len - 2}));
}

static void try_plaintext(struct bytes input)
{
	auto_wr plain = {0};
	auto_wr box = {0};

	wr_raw(&plain, nonce, sizeof(nonce));
	wr_bytes(&plain, input);
	const enum err sealed = seal_box(&box, &key.pub, wr_view(&plain), seed);
	const enum err e = paper_wire_decode_answer(wr_view(&box), &key, nonce, &folders);
	const size_t count = input.len / HASH_LEN;

	assert(!sealed);
	assert(!e == (input.len % HASH_LEN == 0 && count >= 1 && count <= PAPER_WIRE_FOLDERS_MAX));
	assert(e || (folders.count == count && memcmp(folders.at, input.at, input.len) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct folder_id folder;

	if (!seed[0]) { /* These are the key and the nonce of the manual's examples. */
		memset(seed, 0x11, sizeof(seed));
		memset(nonce, 0x22, sizeof(nonce));
		sign_pair_init(&key, seed);
	}
	try_request(input);
	if (!paper_wire_decode_answer(input, &key, nonce, &folders))
		assert(size == BOX_OVERHEAD + sizeof(nonce) + folders.count * HASH_LEN);
	try_plaintext(input);
	if (!bucket_format_open_keys(input, &key, &folder))
		assert((size - BUCKET_FORMAT_HEAD) % BUCKET_FORMAT_KEYS_ENTRY == 0);
	return 0;
}
