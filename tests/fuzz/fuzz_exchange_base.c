// SPDX-License-Identifier: MIT
/* fuzz_exchange_base.c - any file loads as the base of a share, and its dump loads as the same */
#include "base/cleanup.h"
#include "base/hash.h"
#include "exchange/exchange_base.h"

static void check(struct bytes file)
{
	struct exchange_base base, copy;
	auto_wr dump = {}, again = {};

	exchange_base_init(&base);
	exchange_base_init(&copy);
	const size_t valid = exchange_base_load(&base, file);

	exchange_base_dump(&base, &dump);
	assert(valid <= file.len && dump.len <= valid);
	assert(exchange_base_load(&copy, wr_view(&dump)) == dump.len);
	exchange_base_dump(&copy, &again);
	assert(bytes_equal(wr_view(&dump), wr_view(&again)));
	assert(base.files == copy.files && base.bytes == copy.bytes);
	exchange_base_fini(&base);
	exchange_base_fini(&copy);
}

/* Copy the records of an input that has no checksums, and add those. */
static void seal(struct bytes input, struct wr *to)
{
	for (struct rd r = rd_of(input); rd_left(&r);) {
		const uint8_t *start = r.at;

		(void)rd_u8(&r);
		const uint32_t key_len = rd_u32(&r), value_len = rd_u32(&r);

		(void)rd_span(&r, key_len);
		(void)rd_span(&r, value_len);
		if (r.bad)
			return;
		const struct bytes record = {start, (size_t)(r.at - start)};

		wr_bytes(to, record);
		wr_u64(to, hash_xxh(record, 0));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_wr sealed = {};

	check((struct bytes){data, size});
	seal((struct bytes){data, size}, &sealed);
	check(wr_view(&sealed));
	return 0;
}
