/* SPDX-License-Identifier: MIT */
/* prompt.h - the code of a pairing, and a passphrase, as a person types them */
#ifndef PROMPT_H
#define PROMPT_H

#include "codec/words.h"
#include "prog/exits.h"

/* EXIT_USAGE: it is no code, and what is wrong with it is said. */
enum exits prompt_parse(const char *text, struct words_code *ret);
/* Ask for it on standard input; on a terminal until it is one, with Tab to complete a word.
 * EXIT_USAGE: none was given. */
enum exits prompt_code(struct words_code *ret);
/* A line of standard input, which a terminal does not show.  EXIT_USAGE: none was given, or it is
 * too long. */
#define PROMPT_SECRET_MAX 1024
enum exits prompt_secret(const char *question, char ret[PROMPT_SECRET_MAX]);

#endif
