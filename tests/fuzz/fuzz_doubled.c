// SPDX-License-Identifier: MIT
/* fuzz_doubled.c - the attribute that lists a device's doubled files, and their names */
#include "replica/tree/query/doubled.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes input = {data, size};
	struct doubled_pair pair;
	struct wr again = {0};
	uint8_t name[NAME_BYTES_MAX];
	size_t len;

	for (struct rd r = rd_of(input); doubled_next(&r, &pair);)
		doubled_encode(&again, &pair);
	assert(!again.len || bytes_prefix(input, wr_view(&again)));
	wr_fini(&again);
	if (name_ok(input) && doubled_original(input, name, &len))
		assert(len > 0 && len + strlen(" (from x)") <= size && name[0] == data[0]);
	return 0;
}
