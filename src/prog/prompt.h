/* SPDX-License-Identifier: MIT */
/* prompt.h - the code of a pairing, as a person types it */
#ifndef PROMPT_H
#define PROMPT_H

#include "codec/words.h"
#include "prog/exits.h"

/* EXIT_USAGE: it is no code, and what is wrong with it is said. */
enum exits prompt_parse(const char *text, struct words_code *ret);
/* Ask for it on standard input; on a terminal until it is one, with Tab to complete a word.
 * EXIT_USAGE: none was given. */
enum exits prompt_code(struct words_code *ret);

#endif
