// SPDX-License-Identifier: MIT
/* dispatch.c - parse a command line by the table of commands, and run the command */
#include "cli/dispatch.h"
#include "base/suggest.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/commands.h"
#include "cli/help.h"
#include "cli/term/output.h"
#include <assert.h>
#include <getopt.h>

enum { OPTION_ARGUMENT = 1, OPTION_HELP = 'h', OPTION_JSON = 256, OPTION_FIRST };

/* Arguments are returned in order.  The digits make getopt_long() take "-30d" as one word. */
static const char short_options[] = "-:h0::1::2::3::4::5::6::7::8::9::";
#define SHORT_OPTIONS_MAX (sizeof(short_options) + (size_t)2 * COMMAND_OPTIONS_MAX)

/* Return true for --json and for the abbreviations that getopt_long() accepts. */
static bool is_json_option(const char *word)
{
	return strlen(word) > 2 && bytes_prefix(bytes_text("--json"), bytes_text(word));
}

static bool is_help_option(const char *word)
{
	return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* Move words[from] to words[to], keeping the order of the words in between. */
static void move_word(char **words, int from, int to)
{
	char *word = words[from];

	memmove(words + to + 1, words + to, (size_t)(from - to) * sizeof(*words));
	words[to] = word;
}

/* If only --json, --help or "--" come before the next word, move that word to words[at] and return
 * it.  Otherwise return NULL. */
static const char *pull_word(int count, char **words, int at)
{
	for (int i = at; i < count; i++) {
		const bool follows_dashes = i > at && strcmp(words[i - 1], "--") == 0;

		if (follows_dashes && words[i][0] == '-') /* an argument, whatever it looks like */
			return NULL;
		if (is_json_option(words[i]) || is_help_option(words[i]) ||
		    strcmp(words[i], "--") == 0)
			continue;
		if (words[i][0] == '-')
			return NULL;
		move_word(words, i, at);
		return words[at];
	}
	return NULL;
}

static enum exits refuse_option(const struct command *command, const char *word)
{
	char name[64];
	struct suggestion s = {.typed = name};

	(void)snprintf(name, sizeof(name), "%s", word + strspn(word, "-"));
	name[strcspn(name, "=")] = 0;
	suggest_consider(&s, bytes_text("json"));
	for (const struct command_option *o = command->options; o && o->name; o++)
		suggest_consider(&s, bytes_text(o->name));
	const int len = (int)strcspn(word, "="); /* the value may be a secret */

	if (!s.best.len)
		return command_misuse(command, "\"%s\" has no option %.*s", command->name, len,
				      word);
	return command_misuse(command, "\"%s\" has no option %.*s. Did you mean --%.*s?",
			      command->name, len, word, (int)s.best.len, (const char *)s.best.at);
}

/* Explain why getopt_long() returned result.  word is the last one that it has finished with. */
static enum exits report_option(const struct command *command, int result, const char *word)
{
	if (result == ':')
		return command_misuse(command, "option %s needs a value", word);
	if (optopt >= OPTION_JSON)
		return command_misuse(command, "option %.*s takes no value",
				      (int)strcspn(word, "="), word);
	if (optopt)
		return refuse_option(command, (char[]){'-', (char)optopt, 0});
	return refuse_option(command, word);
}

static bool is_value(const struct command *command, int index)
{
	return bytes_equal(command_arg_kind(command, index), bytes_text("VALUE"));
}

/* Return the index of the option that a letter stands for, or -1. */
static int option_of_letter(const struct command *command, int letter)
{
	for (int i = 0; command->letters && command->letters[i]; i++)
		if (command->letters[i] == letter)
			return i;
	return -1;
}

/* Write the short options of a command as getopt_long() takes them. */
static void list_letters(const struct command *command, char ret[SHORT_OPTIONS_MAX])
{
	char *end = stpcpy(ret, short_options);

	for (int i = 0; command->letters && command->letters[i]; i++) {
		*end++ = command->letters[i];
		end = stpcpy(end, command->options[i].value ? ":" : "");
	}
}

/* Parse the options in words[1] and after.  The remaining words become the arguments. */
static enum exits parse_options(int count, char **words, struct call *call, bool *wants_help)
{
	struct option table[COMMAND_OPTIONS_MAX + 3] = {{"help", no_argument, NULL, OPTION_HELP},
							{"json", no_argument, NULL, OPTION_JSON}};
	const struct command_option *options = call->command->options;
	char letters[SHORT_OPTIONS_MAX];
	int result;

	list_letters(call->command, letters);
	for (int i = 0; options && options[i].name; i++) {
		assert(i < COMMAND_OPTIONS_MAX);
		table[i + 2] = (struct option){options[i].name,
					       options[i].value ? required_argument : no_argument,
					       NULL, OPTION_FIRST + i};
	}
	optind = 0;
	call->args = words + 1;
	while ((result = getopt_long(count, words, letters, table, NULL)) != -1) {
		const bool is_negative = result >= '0' && result <= '9';

		if (is_negative && !is_value(call->command, call->count))
			return refuse_option(call->command, (char[]){'-', (char)result, 0});
		if (is_negative || result == OPTION_ARGUMENT)
			call->args[call->count++] = words[optind - 1];
		if (result == '?' || result == ':')
			return report_option(call->command, result, words[optind - 1]);
		if (result == OPTION_HELP)
			*wants_help = true;
		const int index = result >= OPTION_FIRST ? result - OPTION_FIRST
							 : option_of_letter(call->command, result);

		if (index >= 0)
			call->values[index] = optarg ? optarg : "";
	}
	call->after_dashes = count - optind;
	while (optind < count)
		call->args[call->count++] = words[optind++];
	return EXIT_DONE;
}

static enum exits check_count(const struct call *call)
{
	const struct command *command = call->command;

	if (call->count < command_required_args(command)) {
		const struct bytes kind = command_arg_kind(command, call->count);

		return command_misuse(command, "missing argument %.*s", (int)kind.len,
				      (const char *)kind.at);
	}
	for (int i = 0; i < call->count && !command->checks_count; i++)
		if (!command_arg_kind(command, i).len)
			return command_misuse(
				command, "unexpected argument \"%s\"%s", call->args[i],
				i && is_value(command, i - 1) ? ". Put quotes around a value that "
								"contains spaces, as in \"30 days\""
							      : "");
	return EXIT_DONE;
}

enum exits dispatch_parse(int count, char **words, struct call *ret)
{
	bool wants_help = false;

	*ret = (struct call){0};
	/* These two are looked for first, because they decide how a mistake is reported. */
	for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
		if (is_json_option(words[i]))
			output_use_json();
		wants_help |= strcmp(words[i], "--help") == 0;
	}
	const char *word = pull_word(count, words, 0);

	if (!word && count > 0 && strcmp(words[0], "--version") == 0)
		word = "version";
	if (!word) {
		wants_help |= count > 0 && is_help_option(words[0]);
		help_list(HELP_EVERYDAY);
		return wants_help ? EXIT_DONE : EXIT_USAGE;
	}
	const char *subword = pull_word(count, words, 1);
	const struct command *sub = subword ? commands_find(word, subword) : NULL;
	struct call call = {.command = sub ? sub : commands_find(word, NULL)};

	if (!wants_help && !call.command)
		return help_unknown(word, subword);
	const int skipped = sub ? 1 : 0;
	enum exits x =
		wants_help ? EXIT_DONE
			   : parse_options(count - skipped, words + skipped, &call, &wants_help);

	if (wants_help)
		return help_topic(word, sub ? subword : NULL);
	if (!x)
		x = check_count(&call);
	if (!x)
		*ret = call;
	return x;
}

/* Return true if an argument that starts with a folder's name may also mean a removed entry. */
static bool may_be_removed(const struct call *call, const char *arg)
{
	const struct command *command = call->command;
	struct located folder;

	if (command->folder_option && command_flag(call, command->folder_option))
		return false;
	return command->paths_may_be_gone && locate_named_path(arg, &folder) &&
	       locate_by_path(".", &folder);
}

/* Set *ret to the argument as the command expects it, to be freed. */
static enum exits resolve_arg(const struct call *call, int index, char **ret)
{
	const struct bytes kind = command_arg_kind(call->command, index);
	const char *arg = call->args[index];
	struct located folder;

	if (bytes_equal(kind, bytes_text("FOLDER")) && locate_folder(arg, &folder))
		arg = folder.name;
	if (!call->command->accepts_bytes && !client_is_utf8(arg))
		return client_fail(EXIT_USAGE, "\"%s\" is not UTF-8", arg);
	if (asprintf(ret, "%s%s", may_be_removed(call, arg) ? "./" : "", arg) < 0)
		*ret = NULL;
	return *ret ? EXIT_DONE : client_fail(EXIT_FAILED, "out of memory");
}

enum exits dispatch_run(const struct call *call)
{
	struct call resolved = *call;
	enum exits x = EXIT_DONE;

	for (size_t i = 0; i < ARRAY_LEN(call->values); i++)
		if (call->values[i] && !call->command->accepts_bytes &&
		    !client_is_utf8(call->values[i]))
			return client_fail(EXIT_USAGE, "\"%s\" is not UTF-8", call->values[i]);
	if (call->command->accepts_old_daemon)
		client_accept_old_daemon();
	resolved.typed = call->args;
	resolved.args = calloc((size_t)call->count + 1, sizeof(*resolved.args));
	if (!resolved.args)
		return client_fail(EXIT_FAILED, "out of memory");
	for (int i = 0; i < call->count && !x; i++)
		x = resolve_arg(call, i, &resolved.args[i]);
	if (!x)
		x = call->command->run(&resolved);
	for (int i = 0; i < call->count; i++)
		free(resolved.args[i]);
	free(resolved.args);
	return x;
}
