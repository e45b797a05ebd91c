// SPDX-License-Identifier: MIT
/*
 * fuzz_beacon.c - any datagram is refused, or is a beacon that its device would make byte for byte
 *
 * A fuzzer cannot guess a tag, and whoever knows the folder's id need not: so the input is also
 * tried as a change to a true beacon, on the wire and under the seal.
 */
#include "codec/beacon.h"

#define CLEAR (5 + SEAL_NONCE)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct folder_id folder = {{7}};
static struct sign_pair pair;

static void try(struct bytes datagram)
{
	uint8_t again[BEACON_LEN];
	struct beacon b;

	if (beacon_decode(datagram, &folder, &b))
		return;
	assert(memcmp(&b.device, &pair.pub, sizeof(b.device)) == 0);
	beacon_encode(again, &b, &folder, &pair, datagram.at + CLEAR - SEAL_NONCE);
	assert(bytes_equal(datagram, BYTES_OF(again)));
}

static void change(uint8_t *at, size_t len, struct bytes by)
{
	for (size_t k = 0; k < MIN(len, by.len); k++)
		at[k] ^= by.at[k];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t seed[32] = {1}, nonce[SEAL_NONCE] = {2};
	static const char context[] = "peerfs beacon";
	const struct bytes input = {data, size};
	uint8_t wire[BEACON_LEN], plain[BEACON_LEN - CLEAR - SEAL_TAG];
	struct hash key;

	sign_pair_init(&pair, seed);
	try(input);
	beacon_encode(wire, &(struct beacon){.port = 1, .device = pair.pub}, &folder, &pair, nonce);
	hash_keyed(folder.b, BYTES_OF(context), &key);
	const bool opens = seal_plain_open(key.b, nonce,
					   (struct bytes){wire + CLEAR, BEACON_LEN - CLEAR}, plain);
	assert(opens);
	change(plain, sizeof(plain), input);
	seal_plain(key.b, nonce, BYTES_OF(plain), wire + CLEAR);
	try(BYTES_OF(wire));
	change(wire, sizeof(wire), input);
	try(BYTES_OF(wire));
	return 0;
}
