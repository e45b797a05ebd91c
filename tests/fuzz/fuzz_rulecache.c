// SPDX-License-Identifier: MIT
/* fuzz_rulecache.c - the store's copy of the nested rule files is decoded whole or not at all */
#include "base/cleanup.h"
#include "fuse/ignore/rulecache.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	auto_wr file = {0}, again = {0};
	struct rulecache_entry entry;

	wr_bytes(&file, input);
	rulecache_seal(&file);
	struct rd r = rulecache_open(wr_view(&file));

	assert(rd_left(&r) == size);
	while (rulecache_next(&r, &entry))
		rulecache_put(&again, &entry);
	assert(bytes_prefix(input, wr_view(&again)));
	if (!size)
		return 0;
	file.at[data[0] % file.len] ^= 1;
	r = rulecache_open(wr_view(&file));
	assert(!rulecache_next(&r, &entry));
	return 0;
}
