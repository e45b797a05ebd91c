/* SPDX-License-Identifier: MIT */
/* help.h - help texts, generated from the table of commands */
#ifndef HELP_H
#define HELP_H

#include "cli/client/command.h"

enum help_extent {
	HELP_EVERYDAY, /* the dozen commands that most users need */
	HELP_BY_TASK, /* those that a household needs */
	HELP_ALL, /* every command, by family */
};

/* List commands.  With --json, the list is always complete, because programs read it. */
void help_list(enum help_extent extent);

/* Explain the command "word subword", the command "word", or all commands that begin with word.
 * subword may be NULL.  Fails as help_unknown() does if there is no such command. */
enum exits help_topic(const char *word, const char *subword);

/* Report that there is no such command, with a suggestion.  Returns EXIT_USAGE. */
enum exits help_unknown(const char *word, const char *subword);

#endif
