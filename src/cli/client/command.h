/* SPDX-License-Identifier: MIT */
/*
 * command.h - the description of a command, from which it is parsed, explained and completed
 *
 * Each cmd_*.c file defines one family of commands, and commands.c lists the families.
 *
 * The words of "arguments" describe the positional arguments.  A word in brackets is optional, and
 * one that ends in "..." may be repeated.  These words have a meaning:
 *
 *	FOLDER		a folder's name or a path inside it; the command receives the name
 *	PATH		a path inside a folder or a folder's name; the command receives a path
 *	DIR, FILE	any directory or file
 *	DEVICE		the name of a member
 *	KEY		a configuration key
 *	VALUE		a configuration value; it may be a negative number
 *	COMMAND		the name of a command
 *	one|two		one of these words; the command checks that
 *
 * A word such as FOLDER|DIR is completed as each of its parts and reaches the command unchanged.
 */
#ifndef COMMAND_H
#define COMMAND_H

#include "base/bytes.h"
#include "config/exits.h"

#define COMMAND_OPTIONS_MAX 32

struct command_option {
	const char *name; /* without the dashes; NULL ends a table */
	const char *value; /* a word as in "arguments", or NULL for a flag */
	const char *help;
};

struct call;
struct command {
	const char *name; /* one word, or two as in "daemon start"; NULL ends a table */
	const char *arguments; /* may be NULL */
	const char *usage; /* replaces the arguments and [OPTIONS] in the usage line; may be NULL */
	const char *summary; /* one short line without a full stop */
	const char *details; /* paragraphs, which the help wraps; may be NULL */
	const char *example; /* one command on each line */
	const struct command_option *options; /* besides --json and --help; may be NULL */
	const char *letters; /* short forms of the first options, in their order; may be NULL */
	bool accepts_bytes; /* arguments need not be UTF-8 */
	bool accepts_old_daemon; /* it stops, replaces or diagnoses the daemon */
	bool checks_count; /* it may get more arguments than "arguments" describes */
	bool paths_may_be_gone; /* a PATH that does not exist is not taken for a folder's name */
	const char *folder_option; /* a flag that overrides paths_may_be_gone; may be NULL */
	enum exits (*run)(const struct call *call); /* NULL if only peerfs-web has the code */
};

struct command_family {
	const char *title;
	const struct command *commands;
};

/* One command line, after parsing. */
struct call {
	const struct command *command;
	char **args;
	char *const *typed; /* the arguments before a path was replaced by its folder's name */
	int count;
	int after_dashes; /* how many of the arguments follow "--" */
	const char *values[COMMAND_OPTIONS_MAX]; /* in the order of the command's options */
};

/* Return the value of one of the command's options, or NULL if it was not given. */
const char *command_value(const struct call *call, const char *option);

/* Return true if one of the command's options was given. */
bool command_flag(const struct call *call, const char *option);

/* Return a positional argument, or NULL if there are too few. */
const char *command_arg(const struct call *call, int index);

/* Return the word of "arguments" that describes a positional argument, without brackets and dots.
 * It is empty if the command does not take that many. */
struct bytes command_arg_kind(const struct command *command, int index);

/* Return the number of positional arguments that must be given. */
int command_required_args(const struct command *command);

/* Report a mistake in the command line, followed by the usage.  Returns EXIT_USAGE. */
enum exits command_misuse(const struct command *command, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
