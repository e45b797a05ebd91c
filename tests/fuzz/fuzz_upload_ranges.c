// SPDX-License-Identifier: MIT
/* fuzz_upload_ranges.c - the "ranges" of an upload.  An input is [OLD_SIZE, SIZE, RANGES]. */
#include "daemon/rpc/edit/file_patch.h"

static uint64_t size_at(const json_t *input, size_t index)
{
	return (uint64_t)MAX(json_integer_value(json_array_get(input, index)), 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto_t *input = json_loadb((const char *)data, size, 0, nullptr);
	const uint64_t old_size = size_at(input, 0), new_size = size_at(input, 1);
	const json_t *ranges = json_array_get(input, 2);
	uint64_t end = 0, added = 0;

	if (!file_patch_is_valid(ranges, old_size, new_size))
		return 0;
	for (size_t i = 0; i < json_array_size(ranges); i++) {
		const struct span range = file_patch_range(ranges, i);

		assert(range.len > 0 && range.off >= end);
		assert(range.off < new_size && range.len <= new_size - range.off);
		end = range.off + range.len;
		if (end > old_size)
			added += end - MAX(range.off, old_size);
	}
	assert(added == new_size - MIN(old_size, new_size)); /* The sender brings every new byte. */
	return 0;
}
