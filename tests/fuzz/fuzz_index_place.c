// SPDX-License-Identifier: MIT
/* fuzz_index_place.c - the file index.place, which names a directory for the daemon's sandbox */
#include "store/index_place.h"
#include <libgen.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char dir[PATHS_MAX];

	if (!index_place_parse((struct bytes){data, size}, dir))
		return 0;
	assert(dir[0] == '/' && strlen(dir) == strnlen((const char *)data, size));
	assert(memcmp(dir, data, strlen(dir)) == 0);
	const char *name = basename(dir);

	assert(bytes_prefix(bytes_text(name), bytes_text("peerfs-index-")));
	return 0;
}
