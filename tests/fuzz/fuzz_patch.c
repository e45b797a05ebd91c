// SPDX-License-Identifier: MIT
/*
 * fuzz_patch.c - the messages for patches, and the differences in them
 *
 * The input is taken as a message, as a difference, and as a base that is followed by a plaintext.
 */
#include "base/cleanup.h"
#include "codec/wire.h"
#include "store/pool.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_difference(struct bytes base, struct bytes difference)
{
	auto_wr plain = {0};
	const enum err e = pool_undiff(base, difference, NODE_BYTES_MAX, &plain);

	assert(e ? plain.len == 0 : plain.len > 0 && plain.len <= NODE_BYTES_MAX);
}

static void check_requests(struct patch_ask ask)
{
	struct patch_request request;
	uint32_t count = 0;

	for (; patch_wire_next_request(&ask.requests, &request); count++)
		assert(request.bases.count > 0 && request.bases.count <= PATCH_BASES_MAX);
	assert(count == ask.count && ask.requests.len == 0);
}

static void check_message(struct bytes input)
{
	struct wire_message m;
	auto_wr again = {0};

	if (input.at[0] != WIRE_PATCH && input.at[0] != WIRE_PATCH_ASK)
		return;
	if (wire_decode(input, &m))
		return;
	wire_encode(&again, &m);
	assert(bytes_equal(wr_view(&again), input));
	if (m.type == WIRE_PATCH)
		check_difference(input, m.patch.difference);
	else
		check_requests(m.patch_ask);
}

/* This also shows that a rejected difference has left nothing in zstd's contexts. */
static void check_round_trip(struct bytes base, struct bytes plain)
{
	auto_wr difference = {0};
	auto_wr back = {0};
	enum err e = pool_diff(base, plain, SIZE_MAX, &difference);

	assert(!e);
	e = pool_undiff(base, wr_view(&difference), plain.len - 1, &back);
	assert(e == ERR_MALFORMED);
	e = pool_undiff(base, wr_view(&difference), plain.len, &back);
	assert(!e && bytes_equal(wr_view(&back), plain));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};

	if (size < 2)
		return 0;
	check_message(input);
	check_difference(input, input);
	check_round_trip((struct bytes){data, size / 2},
			 (struct bytes){data + size / 2, size - size / 2});
	return 0;
}
