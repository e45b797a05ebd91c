// SPDX-License-Identifier: MIT
/* fuzz_import_batch.c - a file that decodes from a batch is within its limits, and encodes again */
#include "base/cleanup.h"
#include "base/ids.h"
#include "mount/import_batch.h"
#include <linux/limits.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rd r = rd_of((struct bytes){data, size});
	auto_wr again = {};

	for (struct import_batch_file file; import_batch_decode(&r, &file);) {
		const size_t before = again.len;

		assert(file.path.len < PATH_MAX && file.contents.len <= IMPORT_BATCH_FILE_BYTES);
		assert(import_batch_name(&file).len <= NAME_BYTES_MAX);
		import_batch_encode(&again, &file);
		assert(again.len - before == import_batch_size(&file));
		assert(again.len == size - rd_left(&r));
	}
	assert(!again.len || memcmp(again.at, data, again.len) == 0);
	return 0;
}
