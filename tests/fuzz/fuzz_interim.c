// SPDX-License-Identifier: MIT
/* fuzz_interim.c - an interim part is refused, or its ranges can be searched and encoded again */
#include "base/cleanup.h"
#include "codec/interim.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_part(const struct interim *part)
{
	const struct interim_range *ranges = (const void *)part->pending.at;
	struct interim again;
	auto_wr entries = {0};

	for (size_t k = 0; k < part->pending.len / sizeof(*ranges); k++)
		assert(interim_is_pending(part, &ranges[k].first) &&
		       !interim_is_pending(part, &ranges[k].end));
	enum err e = interim_encode(&entries, part);

	assert(!e);
	const uint32_t count = (uint32_t)(entries.len / sizeof(struct where));
	const struct ack_promise promise = {.through = vector_new((const void *)entries.at, count)};

	e = interim_decode(&promise, &again);
	assert(!e && again.previous == part->previous &&
	       vector_equal(again.through, part->through));
	assert(bytes_equal(wr_view(&again.pending), wr_view(&part->pending)));
	interim_fini(&again);
	vector_unref(promise.through);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rd input = rd_of((struct bytes){data, size});
	struct vector *through;
	struct interim part;

	if (vector_decode(&input, &through))
		return 0;
	if (!interim_decode(&(struct ack_promise){.through = through}, &part))
		check_part(&part);
	interim_fini(&part);
	vector_unref(through);
	return 0;
}
