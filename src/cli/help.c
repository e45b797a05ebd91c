// SPDX-License-Identifier: MIT
/* help.c - help texts, generated from the table of commands */
#include "cli/help.h"
#include "base/suggest.h"
#include "cli/client/client.h"
#include "cli/commands.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"

#define TEXT_WIDTH 79
#define NAME_COLUMN 18
#define OPTION_COLUMN 24

static void print_heading(const char *heading)
{
	(void)printf("\n%s%s:%s\n", terminal_colour(stdout, COLOUR_BOLD), heading,
		     terminal_colour(stdout, COLOUR_NONE));
}

/* Print text, wrapped and indented, when the cursor is in the given column. */
static void print_wrapped(const char *text, int column, int indent)
{
	while (*text) {
		const int len = (int)strcspn(text, " \n");

		if (column > indent && column + 1 + len > TEXT_WIDTH) {
			(void)putchar('\n');
			column = 0;
		}
		column += printf("%*s%.*s", column > indent ? 1 : indent - column, "", len, text);
		for (text += len; *text == ' ' || *text == '\n'; text++) {
			if (*text == '\n') {
				(void)putchar('\n');
				column = 0;
			}
		}
	}
	(void)putchar('\n');
}

static void print_option(const struct command_option *option)
{
	int column = printf("  --%s%s%s", option->name, option->value ? " " : "",
			    option->value ? option->value : "");

	if (column + 2 > OPTION_COLUMN) {
		(void)putchar('\n');
		column = 0;
	}
	print_wrapped(option->help, column, OPTION_COLUMN);
}

static json_t *describe(const struct command *command)
{
	json_t *options = json_array();

	for (const struct command_option *o = command->options; o && o->name; o++)
		(void)json_array_append_new(options, json_pack("{s:s, s:s?, s:s}", "name", o->name,
							       "value", o->value, "help", o->help));
	return json_pack("{s:s, s:s?, s:s, s:s?, s:s, s:o}", "name", command->name, "arguments",
			 command->arguments, "summary", command->summary, "details",
			 command->details, "example", command->example, "options", options);
}

static void explain(const struct command *command)
{
	(void)printf("usage: peerfs %s%s%s%s\n\n%s.\n", command->name,
		     command->arguments ? " " : "",
		     command->usage       ? command->usage
		     : command->arguments ? command->arguments
					  : "",
		     command->usage ? "" : " [OPTIONS]", command->summary);
	if (command->details) {
		(void)putchar('\n');
		print_wrapped(command->details, 0, 0);
	}
	if (command->arguments &&
	    (strstr(command->arguments, "FOLDER") || strstr(command->arguments, "PATH")))
		(void)puts("\nA folder can be given by its name or by a path inside it.");
	print_heading("Options");
	for (const struct command_option *o = command->options; o && o->name; o++)
		print_option(o);
	print_option(&(struct command_option){"json", NULL, "Print the result or error as JSON"});
	print_heading(strchr(command->example, '\n') ? "Examples" : "Example");
	for (const char *line = command->example; *line;) {
		const int len = (int)strcspn(line, "\n");

		(void)printf("  %.*s\n", len, line);
		line += len + (line[len] == '\n');
	}
}

static void print_summary(const struct command *command)
{
	(void)printf("  %-*s%s\n", NAME_COLUMN, command->name, command->summary);
}

static void print_introduction(void)
{
	(void)puts("peerfs shares a folder among your computers, without a server.\n\n"
		   "usage: peerfs COMMAND [ARGUMENTS] [OPTIONS]");
}

static const struct command *find_by_name(const char *name)
{
	const struct command *command = commands_next(NULL);

	while (command && strcmp(command->name, name) != 0)
		command = commands_next(command);
	assert(command);
	return command;
}

/* Print the summaries of a list of commands, which ends with NULL. */
static void print_list(const char *heading, const char *const *names)
{
	print_heading(heading);
	for (; *names; names++)
		print_summary(find_by_name(*names));
}

static void list_as_json(void)
{
	json_t *list = json_array();

	for (const struct command *c = commands_next(NULL); c; c = commands_next(c))
		(void)json_array_append_new(list, describe(c));
	output_set("commands", list);
}

static void list_everyday(void)
{
	static const char *const names[] = {"create", "invite",   "join",    "status",    "pin",
					    "evict",  "versions", "restore", "conflicts", "resolve",
					    "web",    "doctor",   NULL};

	print_list("Everyday commands", names);
	(void)puts(
		"\n\"peerfs help\" lists more commands, and \"peerfs help COMMAND\" explains one.");
}

static void list_by_task(void)
{
	static const struct {
		const char *task;
		const char *names[7];
	} tasks[] = {
		{"Start sharing", {"create", "invite", "join"}},
		{"See the state", {"status", "web", "why", "du", "doctor"}},
		{"Choose what is on this computer",
		 {"pin", "unpin", "evict", "keep", "wait", "gc"}},
		{"Get work back", {"versions", "restore", "changes", "conflicts", "resolve"}},
		{"Replace or lose a computer",
		 {"devices", "leave", "retire", "revoke", "recovery"}},
		{"Settings", {"config set", "autostart", "pause", "resume", "mount", "umount"}},
	};

	for (size_t i = 0; i < ARRAY_LEN(tasks); i++)
		print_list(tasks[i].task, tasks[i].names);
	(void)puts(
		"\nTo begin, run \"peerfs create ~/Documents\" and \"peerfs invite\".\n"
		"\"peerfs help COMMAND\" explains a command, and \"peerfs help --all\" also lists\n"
		"those for teams, servers and repairs. The manual is peerfs(1).");
}

static void list_all(void)
{
	for (const struct command_family *f = commands_families; f->title; f++) {
		print_heading(f->title);
		for (const struct command *c = f->commands; c->name; c++)
			print_summary(c);
	}
	(void)puts("\n\"peerfs help COMMAND\" explains a command. The manual is peerfs(1).");
}

void help_list(enum help_extent extent)
{
	if (output_is_json()) {
		list_as_json();
		return;
	}
	print_introduction();
	switch (extent) {
	case HELP_EVERYDAY:
		list_everyday();
		break;
	case HELP_BY_TASK:
		list_by_task();
		break;
	case HELP_ALL:
		list_all();
		break;
	}
}

static bool has_subcommands(const char *word)
{
	for (const struct command *c = commands_next(NULL); c; c = commands_next(c))
		if (commands_subword(c, word))
			return true;
	return false;
}

enum exits help_topic(const char *word, const char *subword)
{
	const struct command *command = commands_find(word, subword);
	const bool lists = !subword && has_subcommands(word);

	if (!command && !lists)
		return help_unknown(word, subword);
	if (output_is_json()) {
		json_t *list = json_array();

		for (const struct command *c = commands_next(NULL); c; c = commands_next(c))
			if (c == command || (lists && commands_subword(c, word)))
				(void)json_array_append_new(list, describe(c));
		output_set("commands", list);
		return EXIT_DONE;
	}
	if (command)
		explain(command);
	else
		(void)printf("usage: peerfs %s COMMAND [ARGUMENTS] [OPTIONS]\n", word);
	if (lists)
		print_heading(command ? "Related commands" : "Commands");
	for (const struct command *c = commands_next(NULL); c && lists; c = commands_next(c))
		if (commands_subword(c, word))
			print_summary(c);
	return EXIT_DONE;
}

static enum exits unknown_subcommand(const char *word, const char *subword)
{
	struct suggestion s = {.typed = subword ? subword : ""};
	char choices[256] = "";

	for (const struct command *c = commands_next(NULL); c; c = commands_next(c)) {
		const char *choice = commands_subword(c, word);
		const size_t len = strlen(choices);

		if (!choice)
			continue;
		suggest_consider(&s, bytes_text(choice));
		(void)snprintf(choices + len, sizeof(choices) - len, "%s%s", len ? ", " : "",
			       choice);
	}
	if (!subword)
		return client_fail(EXIT_USAGE, "\"%s\" needs a subcommand: %s", word, choices);
	if (!s.best.len)
		return client_fail(EXIT_USAGE, "unknown command \"%s %s\". The subcommands are: %s",
				   word, subword, choices);
	return client_fail(EXIT_USAGE,
			   "unknown command \"%s %s\". Did you mean \"peerfs %s %.*s\"?", word,
			   subword, word, (int)s.best.len, (const char *)s.best.at);
}

/* Words that users try, and the command that does the job. */
static const char *const synonyms[][2] = {
	{"share", "create"}, {"folders", "status"}, {"list", "ls"},          {"members", "devices"},
	{"pair", "invite"},  {"sync", "wait"},      {"history", "versions"}, {"free", "evict"},
};

/* Words that users try, and that need more than one command as an answer. */
static const char *const hints[][2] = {
	{"undo", "To get a file back, run: peerfs restore PATH. To undo a large change that "
		 "status reports, run: peerfs reject DEVICE"},
	{"trash", "To list the deleted files, run: peerfs versions DIR. To get one back, run: "
		  "peerfs restore PATH"},
	{"add", "To add a folder, run: peerfs create DIR. To add a computer, run: peerfs invite"},
	{"remove", "To remove a folder from this computer, run: peerfs leave FOLDER. To remove a "
		   "lost computer, run: peerfs revoke DEVICE"},
	{"paper", "To make a recovery paper, run: peerfs recovery --print --paper. To use one, "
		  "run: peerfs recovery --restore --at HOST"},
};

enum exits help_unknown(const char *word, const char *subword)
{
	struct suggestion s = {.typed = word};

	if (has_subcommands(word))
		return unknown_subcommand(word, subword);
	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		if (strcmp(word, hints[i][0]) == 0)
			return client_fail(EXIT_USAGE, "unknown command \"%s\". %s", word,
					   hints[i][1]);
	for (const struct command *c = commands_next(NULL); c; c = commands_next(c)) {
		const size_t len = strcspn(c->name, " ");

		suggest_consider(&s, (struct bytes){(const uint8_t *)c->name, len});
		if (c->name[len] && strcmp(c->name + len + 1, word) == 0 &&
		    (s.distance || !s.best.len))
			s = (struct suggestion){word, bytes_text(c->name), 0}; /* "stop" */
	}
	for (size_t i = 0; i < ARRAY_LEN(synonyms); i++)
		if (strcmp(word, synonyms[i][0]) == 0)
			s.best = bytes_text(synonyms[i][1]);
	if (!s.best.len)
		return client_fail(EXIT_USAGE,
				   "unknown command \"%s\". Run \"peerfs help\" for a list.", word);
	return client_fail(EXIT_USAGE, "unknown command \"%s\". Did you mean \"peerfs %.*s\"?",
			   word, (int)s.best.len, (const char *)s.best.at);
}
