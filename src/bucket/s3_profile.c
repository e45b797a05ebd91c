// SPDX-License-Identifier: MIT
/*
 * s3_profile.c - see s3_profile.h
 *
 * The files are INI files.  A key without a value opens a group of more deeply indented keys, which
 * apply to one AWS service.  Only the group "s3" counts here.
 */
#include "bucket/s3_profile.h"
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
		line = text_trim(line);
		if (line.len && line.at[0] == '[' && is_header_of(line, name))
			return true;
	}
	return false;
}

static bool split(struct bytes line, struct bytes *key, struct bytes *value)
{
	for (size_t i = 0; i < line.len; i++) {
		if (line.at[i] != '=' && line.at[i] != ':')
			continue;
		*key = text_trim((struct bytes){line.at, i});
		*value = text_trim(text_after(line, i + 1));
		return true;
	}
	return false;
}

struct bytes s3_profile_get(struct bytes text, const char *name, const char *key)
{
	struct bytes line, found = {0}, this_key, value;
	size_t skip_deeper_than = SIZE_MAX;
	bool is_wanted = false;

	while (text_next_line(&text, &line)) {
		const size_t indent = line.len - text_skip_blanks(line).len;

		line = text_trim(line);
		if (!line.len || line.at[0] == '#' || line.at[0] == ';')
			continue;
		if (line.at[0] == '[') {
			is_wanted = is_header_of(line, name);
			skip_deeper_than = SIZE_MAX;
			continue;
		}
		if (!is_wanted || indent > skip_deeper_than || !split(line, &this_key, &value))
			continue;
		skip_deeper_than = value.len || text_is_one_of(this_key, "s3") ? SIZE_MAX : indent;
		if (text_is_one_of(this_key, key))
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
