/* SPDX-License-Identifier: MIT */
/* dispatch.h - parse a command line by the table of commands, and run the command */
#ifndef DISPATCH_H
#define DISPATCH_H

#include "cli/client/command.h"

/*
 * Parse the words after the program's name.  The words are reordered, and ret points into them.
 * Mistakes are reported and yield EXIT_USAGE.  If the words only ask for help, it is printed and
 * ret->command is NULL.
 */
enum exits dispatch_parse(int count, char **words, struct call *ret);

/* Resolve the FOLDER and PATH arguments of a parsed command line, and run its command. */
enum exits dispatch_run(const struct call *call);

#endif
