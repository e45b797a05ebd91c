// SPDX-License-Identifier: MIT
/* fuzz_stignore.c - the translation of any .stignore keeps Syncthing's own files ignored */
#include "base/cleanup.h"
#include "base/ignore.h"
#include "base/text.h"
#include "cli/adopt/adopt_foreign.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t path[] = ".stversions\0file";
	auto_wr text = {0}, rules = {0};
	struct ignore_match match;

	if (size > IGNORE_BYTES_MAX || text_decode((struct bytes){data, size}, &text))
		return 0;
	wr_u8(&text, '\n');
	adopt_foreign_translate(wr_view(&text), &rules);
	struct ignore *list = ignore_parse(wr_view(&rules));

	assert(list && !rules.bad);
	assert(ignore_problem(list)[0] || ignore_match(list, BYTES_OF(path), false, &match));
	ignore_free(list);
	return 0;
}
