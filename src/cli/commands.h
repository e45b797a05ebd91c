/* SPDX-License-Identifier: MIT */
/* commands.h - the table of all commands */
#ifndef COMMANDS_H
#define COMMANDS_H

#include "cli/client/command.h"

/* The families in the order of "peerfs help --all".  A NULL title ends the table. */
extern const struct command_family commands_families[];

/* Return the command after previous, the first one for NULL, or NULL after the last. */
const struct command *commands_next(const struct command *previous);

/* Return the command "word", or "word subword" if subword is not NULL.  Returns NULL if there is
 * none. */
const struct command *commands_find(const char *word, const char *subword);

/* Return the second word of a command's name if word is its first, otherwise NULL. */
const char *commands_subword(const struct command *command, const char *word);

#endif
