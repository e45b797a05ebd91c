// SPDX-License-Identifier: MIT
/* fuzz_diff3.c - apart from line ends, a merged text is a subsequence of diff3's output */
#include "cli/conflicts/merge_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wr text = {0};

	(void)merge_text_parse((struct bytes){data, size}, &text);
	for (size_t i = 0, at = 0; i < text.len; i++) {
		if (text.at[i] == '\n' || text.at[i] == '\r')
			continue;
		while (at < size && data[at] != text.at[i])
			at++;
		assert(at < size);
		at++;
	}
	wr_fini(&text);
	return 0;
}
