// SPDX-License-Identifier: MIT
/*
 * web_text.c - names as hexadecimal from the page, and as safe text to it
 *
 * Names are arbitrary bytes that other devices have chosen.  The page never has to decode them: it
 * shows the escaped form and sends back the hexadecimal one.
 */
#include "cli/web/web_text.h"
#include "base/escape.h"
#include "base/ids.h"
#include "base/wr.h"
#include "os/field.h"
#include "os/paths.h"

char *web_text_from_hex(const json_t *value)
{
	const size_t len = json_string_length(value) / 2;
	char *text = json_is_string(value) && len < PATHS_ENTRY_MAX ? calloc(1, len + 1) : NULL;

	if (text && ids_unhex(json_string_value(value), (uint8_t *)text, len) &&
	    strlen(text) == len)
		return text;
	free(text);
	return NULL;
}

static struct bytes bytes_of(const json_t *string)
{
	return (struct bytes){(const uint8_t *)json_string_value(string),
			      json_string_length(string)};
}

static void escape_string(json_t *string, bool keeps_lines)
{
	struct bytes rest = bytes_of(string);
	struct wr out = {0};

	while (rest.len) {
		const uint8_t first = rest.at[0];
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next_in_name(bytes_of(string), &rest, safe);
		if (keeps_lines && (first == '\t' || first == '\n' || first == '\r'))
			wr_u8(&out, first);
		else
			wr_bytes(&out, bytes_text(safe));
	}
	if (out.bad || json_string_setn(string, (const char *)out.at, out.len) < 0)
		(void)json_string_set(string, "");
	wr_fini(&out);
}

/* Make sure that a name has both forms.  The daemon sends the hexadecimal one only for a name that
 * is not UTF-8, and its text then has replacement characters. */
static void add_both_forms(json_t *object, const char *key)
{
	const json_t *name = json_object_get(object, key);
	char hex_key[16];

	if (!json_is_string(name))
		return;
	(void)snprintf(hex_key, sizeof(hex_key), "%s_hex", key);
	const json_t *known = json_object_get(object, hex_key);
	char *other = known ? web_text_from_hex(known) : malloc(2 * json_string_length(name) + 1);

	if (other && !known)
		ids_hex(bytes_of(name), other);
	if (other)
		field_set(object, known ? key : hex_key, json_string_nocheck(other));
	free(other);
}

/* A value can have several parents, so all names get their two forms before any is escaped. */
static void add_hex_forms(json_t *value)
{
	static const char *const keys[] = {"name", "path", "mount", "after", "to"};

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		add_both_forms(value, keys[i]);
	for (size_t i = 0; i < json_array_size(value); i++)
		add_hex_forms(json_array_get(value, i));
	for (void *it = json_object_iter(value); it; it = json_object_iter_next(value, it))
		add_hex_forms(json_object_iter_value(it));
}

static void escape_value(json_t *value, bool keeps_lines)
{
	if (json_is_string(value))
		escape_string(value, keeps_lines);
	for (size_t i = 0; i < json_array_size(value); i++)
		escape_value(json_array_get(value, i), false);
	for (void *it = json_object_iter(value); it; it = json_object_iter_next(value, it))
		escape_value(json_object_iter_value(it),
			     strcmp(json_object_iter_key(it), "lines") == 0);
}

void web_text_escape(json_t *object)
{
	add_hex_forms(object);
	escape_value(object, false);
}

struct http_reply web_text_reply(json_t *take_answer)
{
	web_text_escape(take_answer);
	char *body = json_dumps(take_answer, JSON_COMPACT);

	json_decref(take_answer);
	return (struct http_reply){.status = 200,
				   .type = "application/json",
				   .body = body,
				   .len = body ? strlen(body) : 0};
}
