// SPDX-License-Identifier: MIT
/* fix.c - a fix that runs on this device, as shell text and as a list of arguments */
#include "cli/status/fix.h"
#include "base/cleanup.h"
#include "base/wr.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <assert.h>
#include <ctype.h>

static const struct fix_row rows[FIX_KINDS] = {
#define FIX(name, verb, rest, ...) {.id = #name, .command = verb, .words = rest, __VA_ARGS__},
#include "cli/status/fixes.def"
#undef FIX
};

const struct fix_row *fix_row_of(const json_t *action)
{
	for (size_t i = 0; i < FIX_KINDS; i++)
		if (field_is(action, "kind", rows[i].id))
			return &rows[i];
	return NULL;
}

const char *fix_input(const struct fix_row *row)
{
	const char *space = strrchr(row->words, ' ');
	const char *last = space ? space + 1 : row->words;

	return isupper((unsigned char)last[0]) ? last : NULL;
}

void fix_offer_list(json_t *problem, const char *label, enum fix_kind kind, ...)
{
	assert(kind < FIX_KINDS);
	const struct fix_row *row = &rows[kind];
	json_t *text = json_sprintf("peerfs %s%s", row->command, row->words[0] ? " " : "");
	json_t *operands = json_array();
	va_list args;

	va_start(args, kind);
	for (const char *c = row->words; *c; c++) {
		const size_t len = strcspn(c, "$=");

		wording_append(text, "%.*s%s", (int)len, c, c[len] == '=' ? " " : "");
		c += len;
		if (!*c)
			break;
		if (*c == '=')
			continue;
		const char *operand = va_arg(args, const char *);

		assert(operand);
		wording_append(text, "%s", output_quote(operand));
		(void)json_array_append_new(operands, output_text(operand));
	}
	const char *surplus = va_arg(args, const char *);

	va_end(args);
	assert(!surplus);
	(void)json_array_append_new(json_object_get(problem, "fixes"),
				    json_pack("{s:s, s:o, s:{s:s, s:o}}", "text", label, "command",
					      text, "action", "kind", row->id, "operands",
					      operands));
}

void fix_offer_elsewhere(json_t *problem, const char *label, const char *folder,
			 const char *command)
{
	json_auto_t *text = json_sprintf("%s, with its own name for \"%s\"", label, folder);

	assert(strstr(command, " FOLDER"));
	problem_fix(problem, text ? json_string_value(text) : label, "%s", command);
}

/* Return the word at *rest as a new string, and advance.  The operands that it uses are removed. */
static json_t *take_word(const char **rest, json_t *operands)
{
	auto_wr word = {0};

	for (; **rest && **rest != ' '; ++*rest) {
		if (**rest != '$') {
			wr_u8(&word, (uint8_t)(**rest));
			continue;
		}
		const char *operand = json_string_value(json_array_get(operands, 0));

		if (!operand)
			return NULL;
		wr_bytes(&word, bytes_text(operand));
		(void)json_array_remove(operands, 0);
	}
	*rest += strspn(*rest, " ");
	wr_u8(&word, 0);
	return word.bad ? NULL : json_string((const char *)word.at);
}

json_t *fix_arguments(const json_t *action, const char *input)
{
	const struct fix_row *row = fix_row_of(action);
	json_auto_t *operands = json_deep_copy(json_object_get(action, "operands"));
	json_auto_t *arguments = json_array();
	json_auto_t *positional = json_pack("[s]", "--");

	assert(row);
	assert((input != NULL) == (fix_input(row) != NULL));
	for (const char *rest = row->command; *rest;)
		if (json_array_append_new(arguments, take_word(&rest, NULL)) < 0)
			return NULL;
	for (const char *rest = row->words; *rest && rest != fix_input(row);) {
		json_t *list = rest[0] == '-' ? arguments : positional;

		if (json_array_append_new(list, take_word(&rest, operands)) < 0)
			return NULL;
	}
	if (input && json_array_append_new(positional, json_string_nocheck(input)) < 0)
		return NULL;
	return json_array_extend(arguments, positional) < 0 ? NULL : json_incref(arguments);
}
