// SPDX-License-Identifier: MIT
/* fuzz_command.c - parse a command line, one word on each line, without running the command */
#include "cli/dispatch.h"
#include "cli/members/address.h"
#include "cli/members/folder_place.h"
#include "cli/term/form.h"
#include "cli/term/output.h"
#include <assert.h>
#include <stdlib.h>

#define WORDS_MAX 32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A normalized address is its own normal form. */
static void try_address(const char *word)
{
	char first[WIRE_ADDR_MAX], second[WIRE_ADDR_MAX];

	if (address_normalize(word, first) || strpbrk(word, "[]"))
		return;
	const enum exits x = address_normalize(first, second);

	assert(!x && strcmp(first, second) == 0);
}

/* An answer changes only a line that may be changed, and gives no switch a value. */
static void try_form_answer(const char *text)
{
	static struct form form;
	static struct form_answer answer;

	while (form.count <= FORM_DIRECTORY)
		form_add(&form, &(struct form_line){.kind = (enum form_kind)form.count,
						    .name = "name",
						    .label = "label",
						    .text = "on",
						    .off_text = "off"});
	if (!form_parse_answer(&form, text, &answer) || answer.verdict != FORM_CHANGE)
		return;
	assert(answer.line >= form.lines && answer.line < form.lines + form.count);
	assert(answer.line->kind != FORM_FIXED);
	assert(answer.line->kind != FORM_SWITCH || !answer.value[0]);
	assert(strcmp(text + strlen(text) - strlen(answer.value), answer.value) == 0);
}

/* A typed place never starts with a directory named "~", and a plain one stays as it is. */
static void try_place(const char *text)
{
	char path[PATHS_MAX];

	if (!folder_place_parse_typed(text, "/home", path))
		return;
	assert(path[0] != '~');
	assert(strpbrk(text, "~'\"\\") || strcmp(path, text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static FILE *discard;
	FILE *const real_stdout = stdout, *const real_stderr = stderr;
	char *text = strndup((const char *)data, size), *rest = text, *words[WORDS_MAX + 1] = {0};
	struct call call;
	int count = 0;

	if (!discard)
		discard = fopen("/dev/null", "we");
	assert(text && discard);
	while (rest && count < WORDS_MAX)
		words[count++] = strsep(&rest, "\n");
	stdout = stderr = discard;
	const enum exits x = dispatch_parse(count, words, &call);

	try_address(words[count - 1]);
	try_form_answer(words[count - 1]);
	try_place(words[count - 1]);
	(void)output_finish(x);
	stdout = real_stdout;
	stderr = real_stderr;
	assert(x == EXIT_DONE || (x == EXIT_USAGE && !call.command));
	if (call.command)
		assert(call.count >= command_required_args(call.command) && call.count < count);
	free(text);
	return 0;
}
