// SPDX-License-Identifier: MIT
/*
 * s3_profile.c - see s3_profile.h
 *
 * The files are INI files.  A key without a value opens a group of more deeply indented keys, which
 * apply to one AWS service.  Only the group "s3" counts here.
 */
#include "bucket/s3_profile.h"
#include "base/ini_line.h"
#include "base/text.h"
#include "bucket/s3_values.h"

/* Return true if a line that starts with [ is the header of the section. */
static bool is_header_of(struct bytes line, const char *name)
{
	const uint8_t *end = memchr(line.at, ']', line.len);

	if (!end)
		return false;
	const struct bytes title =
		text_trim((struct bytes){line.at + 1, (size_t)(end - line.at) - 1});
	struct bytes rest = title;

	if (!text_is_one_of(text_take_word(&rest), "profile") || !text_blank(rest))
		rest = title;
	return bytes_equal(s3_values_unquote(rest), bytes_text(name));
}

bool s3_profile_exists(struct bytes text, const char *name)
{
	struct bytes line;

	while (text_next_line(&text, &line)) {
		const struct ini_line ini = ini_line_parse(line);

		if (ini.kind == INI_LINE_HEADER && is_header_of(ini.rest, name))
			return true;
	}
	return false;
}

struct bytes s3_profile_get(struct bytes text, const char *name, const char *key)
{
	struct bytes line, found = {0};
	size_t skip_deeper_than = SIZE_MAX;
	bool is_wanted = false;

	while (text_next_line(&text, &line)) {
		const size_t indent = line.len - text_skip_blanks(line).len;
		const struct ini_line ini = ini_line_parse(line);
		const struct bytes value = text_trim(ini.rest);

		if (ini.kind == INI_LINE_HEADER) {
			is_wanted = is_header_of(ini.rest, name);
			skip_deeper_than = SIZE_MAX;
		}
		if (ini.kind != INI_LINE_PAIR || !is_wanted || indent > skip_deeper_than)
			continue;
		skip_deeper_than = value.len || text_is_one_of(ini.key, "s3") ? SIZE_MAX : indent;
		if (text_is_one_of(ini.key, key))
			found = value;
	}
	return found;
}

struct bytes s3_profile_without_comment(struct bytes value)
{
	for (size_t i = 1; i < value.len; i++)
		if ((value.at[i] == '#' || value.at[i] == ';') &&
		    (value.at[i - 1] == ' ' || value.at[i - 1] == '\t'))
			return text_trim((struct bytes){value.at, i});
	return value;
}
