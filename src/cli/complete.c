// SPDX-License-Identifier: MIT
/* complete.c - shell completion, generated from the table of commands */
#include "cli/complete.h"
#include "base/escape.h"
#include "cli/client/locate.h"
#include "cli/commands.h"
#include "cli/status/wording.h"

/* Print a candidate if it starts with what has been typed.  Names come from other devices, so one
 * that could not be shown as it is, or that looks like a directive, is left out. */
static void offer(const char *typed, struct bytes candidate, const char *description)
{
	char safe[256];

	if (!candidate.len || candidate.at[0] == ':' || !bytes_prefix(candidate, bytes_text(typed)))
		return;
	(void)escape_text(candidate, safe, sizeof(safe));
	if (!bytes_equal(bytes_text(safe), candidate))
		return;
	const char *end = strstr(description, ". ");

	(void)printf("%s%s%.*s\n", safe, description[0] ? "\t" : "",
		     (int)(end ? (size_t)(end - description) : strlen(description)), description);
}

static void offer_commands(const char *typed)
{
	struct bytes previous = {0};

	for (const struct command *c = commands_next(NULL); c; c = commands_next(c)) {
		char word[32];
		const struct bytes first = {(const uint8_t *)c->name, strcspn(c->name, " ")};

		(void)snprintf(word, sizeof(word), "%.*s", (int)first.len, c->name);
		if (!c->name[first.len])
			offer(typed, first, c->summary);
		else if (!bytes_equal(first, previous) && !commands_find(word, NULL))
			offer(typed, first, "");
		previous = first;
	}
}

static void offer_subcommands(const char *typed, const char *word)
{
	for (const struct command *c = commands_next(NULL); c; c = commands_next(c)) {
		const char *subword = commands_subword(c, word);

		if (subword)
			offer(typed, bytes_text(subword), c->summary);
	}
}

struct typing {
	const char *typed;
	const struct conf_key_info *key; /* while the keys of folders are offered */
};

static bool offer_folder(void *arg, const struct located *folder)
{
	const struct typing *t = arg;

	offer(t->typed, bytes_text(folder->name), "folder");
	return false;
}

static bool offer_folder_key(void *arg, const struct located *folder)
{
	const struct typing *t = arg;
	char key[CONF_TEXT];

	(void)snprintf(key, sizeof(key), "folder.%s.%s", folder->name, t->key->name);
	offer(t->typed, bytes_text(key), t->key->doc);
	return false;
}

static void offer_key(void *arg, const struct conf_key_info *info)
{
	struct typing *t = arg;
	char key[CONF_TEXT];

	t->key = info;
	if (strcmp(info->section, "folder") == 0) {
		(void)locate_each(offer_folder_key, t);
		return;
	}
	(void)snprintf(key, sizeof(key), "%s.%s", info->section, info->name);
	offer(t->typed, bytes_text(key), info->doc);
}

static void offer_devices(const char *typed)
{
	json_t *answer = locate_ask_daemon("peers"), *member;
	size_t i;

	json_array_foreach(json_object_get(answer, "peers"), i, member)
	{
		const char *name = json_string_value(json_object_get(member, "name"));

		if (name)
			offer(typed, bytes_text(name), "device");
		if (wording_person(member)[0])
			offer(typed, bytes_text(wording_person(member)), "person");
	}
	json_decref(answer);
}

static bool is(struct bytes kind, const char *word)
{
	return bytes_equal(kind, bytes_text(word));
}

/* Offer the values of one alternative of an argument; see command.h.  first_arg may be NULL. */
static void offer_alternative(const char *typed, struct bytes kind, const char *first_arg)
{
	if (is(kind, "FOLDER") || is(kind, "PATH"))
		(void)locate_each(offer_folder, &(struct typing){.typed = typed});
	if (is(kind, "PATH") || is(kind, "FILE"))
		(void)puts(":files");
	else if (is(kind, "DIR") || (is(kind, "FOLDER") && strpbrk(typed, "/.~")))
		(void)puts(":dirs");
	else if (is(kind, "DEVICE"))
		offer_devices(typed);
	else if (is(kind, "KEY"))
		conf_each_key(offer_key, &(struct typing){.typed = typed});
	else if (is(kind, "COMMAND"))
		offer_commands(typed);
	else if (is(kind, "SUBCOMMAND") && first_arg)
		offer_subcommands(typed, first_arg);
	else if (kind.len && kind.at[0] >= 'a' && kind.at[0] <= 'z')
		offer(typed, kind, "");
}

static void offer_values(const char *typed, struct bytes kind, const char *first_arg)
{
	while (kind.len) {
		const uint8_t *bar = memchr(kind.at, '|', kind.len);
		const size_t len = bar ? (size_t)(bar - kind.at) : kind.len;
		const size_t taken = len + (bar != NULL);

		offer_alternative(typed, (struct bytes){kind.at, len}, first_arg);
		kind = (struct bytes){kind.at + taken, kind.len - taken};
	}
}

static void offer_options(const char *typed, const struct command *command)
{
	for (const struct command_option *o = command->options; o && o->name; o++) {
		char word[32];

		(void)snprintf(word, sizeof(word), "--%s", o->name);
		offer(typed, bytes_text(word), o->help);
	}
	offer(typed, bytes_text("--json"), "Print the result or error as JSON");
	offer(typed, bytes_text("--help"), "Explain the command");
}

/* Return the kind of value that must follow word, or NULL if it is no option with a value. */
static const char *value_after(const struct command *command, const char *word)
{
	if (strncmp(word, "--", 2) != 0)
		return NULL;
	for (const struct command_option *o = command->options; o && o->name; o++)
		if (strcmp(word + 2, o->name) == 0)
			return o->value;
	return NULL;
}

/* Complete the last of the words that follow a command's name. */
static void complete_command(const struct command *command, int count, char *const *words)
{
	const char *typed = words[count - 1], *value = NULL, *first_arg = NULL;
	bool options_ended = false;
	int position = 0;

	for (int i = 0; i < count - 1; i++) {
		if (value) {
			value = NULL;
		} else if (options_ended || words[i][0] != '-') {
			first_arg = position++ ? first_arg : words[i];
		} else {
			options_ended = strcmp(words[i], "--") == 0;
			value = value_after(command, words[i]);
		}
	}
	if (value)
		offer_values(typed, bytes_text(value), NULL);
	else if (typed[0] == '-' && !options_ended)
		offer_options(typed, command);
	else
		offer_values(typed, command_arg_kind(command, position), first_arg);
}

void complete_words(int count, char *const *words)
{
	if (count <= 1) {
		offer_commands(count ? words[0] : "");
		return;
	}
	const struct command *sub = count > 2 ? commands_find(words[0], words[1]) : NULL;
	const struct command *command = commands_find(words[0], NULL);

	if (count == 2)
		offer_subcommands(words[1], words[0]);
	if (sub)
		complete_command(sub, count - 2, words + 2);
	else if (command)
		complete_command(command, count - 1, words + 1);
}
