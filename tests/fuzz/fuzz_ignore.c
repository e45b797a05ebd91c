// SPDX-License-Identifier: MIT
/* fuzz_ignore.c - ignore rules, which any writer can send: a path on the first line, then the rules
 */
#include "base/ignore.h"
#include "base/text.h"
#include "replica/special/toolfile.h"
#include "replica/special/trash_path.h"
#include <assert.h>
#include <regex.h>
#include <stdlib.h>

#define PATH_BYTES 258
#define USER_TRASH "^/*\\.Trash(-|/+)[0-9]+"

static enum trash_level expected_trash_level(const char *path)
{
	static const char *const patterns[] = {
		[TRASH_TOP] = "^/*\\.Trash/*$|" USER_TRASH "/*$",
		[TRASH_BIN] = USER_TRASH "/+[^/]+/*$",
		[TRASH_ENTRY] = USER_TRASH "/+[^/]+/+[^/]",
	};
	static regex_t compiled[ARRAY_LEN(patterns)];
	static bool is_compiled[ARRAY_LEN(patterns)];

	for (enum trash_level level = TRASH_TOP; level <= TRASH_ENTRY; level++) {
		if (!is_compiled[level] &&
		    regcomp(&compiled[level], patterns[level], REG_EXTENDED | REG_NOSUB))
			abort();
		is_compiled[level] = true;
		if (regexec(&compiled[level], path, 0, NULL, 0) == 0)
			return level;
	}
	return TRASH_OUTSIDE;
}

static void check_special_names(struct bytes path)
{
	char text[PATH_BYTES + 1] = "";

	for (size_t k = 0; k < path.len; k++)
		text[k] = (char)(path.at[k] ? path.at[k] : '/');
	assert(trash_path_level(path) == expected_trash_level(text));
	assert(toolfile_subject(path, ~0U).len <= path.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t path[PATH_BYTES];
	size_t len = 0;
	struct ignore_match m, below;

	for (; len < size && len < sizeof(path) - 3 && data[len] != '\n'; len++)
		path[len] = data[len] == '/' ? 0 : data[len];
	const size_t rules = MIN(len + 1, size);
	struct ignore *list = ignore_parse((struct bytes){data + rules, size - rules});

	check_special_names((struct bytes){data, len});
	check_special_names((struct bytes){path, len});
	memcpy(path + len++, "\0x", 3);
	assert(list);
	const struct ignore_layers layers = {&(struct ignore_layer){list, 0}, 1};
	const bool is = ignore_match(list, (struct bytes){path, len}, true, &m);
	size_t start = 0;

	while (m.line && (bytes_prefix(text_after(m.pattern, start), bytes_text("(?i)")) ||
			  bytes_prefix(text_after(m.pattern, start), bytes_text("(?d)"))))
		start += 4;
	assert(is == (m.line && !bytes_prefix(text_after(m.pattern, start), bytes_text("!"))));
	(void)ignore_match_inside(layers, (struct bytes){path, len + 2}, len, false, &below);
	if (text_detect((struct bytes){data + rules, size - rules}).unit_size == 1)
		assert(!m.line || memmem(data, size, m.pattern.at, m.pattern.len));
	assert(ignore_match_after(layers, (struct bytes){path, len}, m.name_at, true, &below) ==
		       is &&
	       below.line == m.line);
	if (is) /* nothing takes back what is below it */
		assert(ignore_match(list, (struct bytes){path, len + 2}, false, &below) &&
		       below.line == m.line);
	ignore_free(list);
	return 0;
}
