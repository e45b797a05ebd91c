// SPDX-License-Identifier: MIT
/*
 * fuzz_web.c - no request adds an option to a command, and no name reaches the page unescaped
 *
 * The input is the name of an action, a newline, and its JSON.  The whole input also serves as a
 * file's name and contents.
 */
#include "base/escape.h"
#include "cli/web/web_action.h"
#include "cli/web/web_text.h"
#include "os/field.h"
#include "os/paths.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool starts_with(const char *text, const char *prefix)
{
	return bytes_prefix(bytes_text(text), bytes_text(prefix));
}

static void check_arguments(const json_t *arguments)
{
	bool has_separator = false;

	for (size_t i = 1; i < json_array_size(arguments); i++) {
		const json_t *argument = json_array_get(arguments, i);
		const char *word = json_string_value(argument);

		assert(word[0] && strlen(word) == json_string_length(argument));
		has_separator |= strcmp(word, "--") == 0;
		assert(has_separator || starts_with(word, "--at=") ||
		       starts_with(word, "--keep=") || starts_with(word, "--role=") ||
		       strcmp(word, "--yes") == 0 || strcmp(word, "--print") == 0 ||
		       strcmp(word, "--revoke") == 0);
	}
	assert(has_separator == (arguments != NULL));
}

/* Check that escaping a string again would change nothing but the allowed characters. */
static void check_safe(const char *text, const char *allowed)
{
	for (struct bytes rest = bytes_text(text); rest.len;) {
		const char *at = (const char *)rest.at;
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next(&rest, safe);
		assert(starts_with(at, safe) || strchr(allowed, *at));
	}
}

static void check_name(const char *bytes, size_t len)
{
	json_t *answer = json_pack("{s:o, s:o}", "name", json_stringn_nocheck(bytes, len), "lines",
				   json_stringn_nocheck(bytes, len));

	web_text_escape(answer);
	check_safe(field_text(answer, "name"), "");
	check_safe(field_text(answer, "lines"), "\t\r\n");
	char *back = web_text_from_hex(json_object_get(answer, "name_hex"));

	assert((back != NULL) == (len < PATHS_ENTRY_MAX && !memchr(bytes, 0, len)));
	assert(!back || (strlen(back) == len && memcmp(back, bytes, len) == 0));
	free(back);
	json_decref(answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *input = size ? (const char *)data : "";
	const char *newline = memchr(input, '\n', size);
	const size_t name_len = newline ? (size_t)(newline - input) : size;
	char *name = strndup(input, name_len);
	json_t *request = json_loadb(input + name_len, size - name_len, 0, NULL);

	assert(name);
	json_t *arguments = web_action_arguments(name, request);

	check_arguments(arguments);
	check_name(input, size);
	web_text_escape(request); /* as if the daemon had sent it */
	json_decref(arguments);
	json_decref(request);
	free(name);
	return 0;
}
