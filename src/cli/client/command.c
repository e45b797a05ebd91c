// SPDX-License-Identifier: MIT
/* command.c - queries about a command's description and its parsed command line */
#include "cli/client/command.h"
#include "cli/client/client.h"
#include <assert.h>
#include <stdarg.h>

const char *command_value(const struct call *call, const char *option)
{
	const struct command_option *options = call->command->options;
	size_t i = 0;

	while (options[i].name && strcmp(options[i].name, option) != 0)
		i++;
	assert(options[i].name);
	return call->values[i];
}

bool command_flag(const struct call *call, const char *option)
{
	return command_value(call, option) != NULL;
}

const char *command_arg(const struct call *call, int index)
{
	return index < call->count ? call->args[index] : NULL;
}

static const char *next_word(const char *word)
{
	word += strcspn(word, " ");
	return word + strspn(word, " ");
}

struct bytes command_arg_kind(const struct command *command, int index)
{
	for (const char *word = command->arguments; word && *word;
	     word = next_word(word), index--) {
		const char *kind = word + (*word == '[');
		const size_t len = strcspn(kind, " ].");

		if (index == 0 || kind[len] == '.')
			return (struct bytes){(const uint8_t *)kind, len};
	}
	return bytes_text("");
}

int command_required_args(const struct command *command)
{
	int count = 0;

	for (const char *word = command->arguments; word && *word; word = next_word(word))
		count += *word != '[';
	return count;
}

enum exits command_misuse(const struct command *command, const char *format, ...)
{
	char mistake[512];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(mistake, sizeof(mistake), format, args);
	va_end(args);
	(void)client_fail(EXIT_USAGE, "%s", mistake);
	(void)fprintf(stderr, "usage: peerfs %s%s%s%s\nRun \"peerfs %s --help\" for details.\n",
		      command->name, command->arguments ? " " : "",
		      command->usage       ? command->usage
		      : command->arguments ? command->arguments
					   : "",
		      command->options && !command->usage ? " [OPTIONS]" : "", command->name);
	return EXIT_USAGE;
}
