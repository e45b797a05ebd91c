// SPDX-License-Identifier: MIT
/* fuzz_ignore.c - ignore rules, which any writer can send: a path on the first line, then the rules
 */
#include "base/ignore.h"
#include "base/text.h"
#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t path[256 + 2];
	size_t len = 0;
	struct ignore_match m, below;

	for (; len < size && len < sizeof(path) - 3 && data[len] != '\n'; len++)
		path[len] = data[len] == '/' ? 0 : data[len];
	const size_t rules = MIN(len + 1, size);
	struct ignore *list = ignore_parse((struct bytes){data + rules, size - rules});

	memcpy(path + len++, "\0x", 3);
	assert(list);
	const bool is = ignore_match(&list, 1, (struct bytes){path, len}, true, &m);
	size_t start = 0;

	while (m.line && (bytes_prefix(text_after(m.pattern, start), bytes_text("(?i)")) ||
			  bytes_prefix(text_after(m.pattern, start), bytes_text("(?d)"))))
		start += 4;
	assert(is == (m.line && !bytes_prefix(text_after(m.pattern, start), bytes_text("!"))));
	(void)ignore_match_inside(&list, 1, (struct bytes){path, len + 2}, len, false, &below);
	if (text_detect((struct bytes){data + rules, size - rules}).unit_size == 1)
		assert(!m.line || memmem(data, size, m.pattern.at, m.pattern.len));
	assert(ignore_match_after(&list, 1, (struct bytes){path, len}, m.name_at, true, &below) ==
		       is &&
	       below.line == m.line);
	if (is) /* nothing takes back what is below it */
		assert(ignore_match(&list, 1, (struct bytes){path, len + 2}, false, &below) &&
		       below.line == m.line);
	ignore_free(list);
	return 0;
}
