// SPDX-License-Identifier: MIT
/* fuzz_share_ignore.c - any rule file can be rewritten for a directory below it */
#include "base/cleanup.h"
#include "cli/members/share/share_ignore.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_wr lines = {0};

	share_ignore_rebase((struct bytes){data, size}, "a/b", &lines);
	assert(!lines.bad);
	assert(!lines.len || lines.at[lines.len - 1] == '\n');
	return 0;
}
