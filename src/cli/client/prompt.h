/* SPDX-License-Identifier: MIT */
/* prompt.h - the code of a pairing, a passphrase and other secrets, as a person gives them */
#ifndef PROMPT_H
#define PROMPT_H

#include "base/wr.h"
#include "codec/words.h"
#include "config/exits.h"

/* EXIT_USAGE: it is no code, and what is wrong with it is said. */
enum exits prompt_parse(const char *text, struct words_code *ret);

enum prompt_verdict { PROMPT_ACCEPTED, PROMPT_REFUSED, PROMPT_NEEDS_MORE };
/* Examine the lines that have been entered, and report a refusal. */
typedef enum prompt_verdict prompt_judge(void *arg, const char *text);
/* Ask on the terminal for a code or an invitation, until judge accepts it.  Tab completes a word.
 * Returns EXIT_USAGE if the user gives up. */
enum exits prompt_code(prompt_judge *judge, void *arg);

/* A line of standard input, which a terminal does not show.  EXIT_USAGE: none was given, or it is
 * too long. */
#define PROMPT_SECRET_MAX 1024
enum exits prompt_secret(const char *question, char ret[PROMPT_SECRET_MAX]);

#define PROMPT_FILE_MAX (1u << 20)
typedef bool prompt_is_complete(struct bytes text);
/*
 * Read a file that holds a secret, or standard input for "-", and decode it into ret with a NUL
 * after its end.  A pipe or a terminal may stay open, so reading also stops at the end of a line if
 * is_complete, which may be NULL, returns true.  Errors are reported.  Call prompt_erase()
 * afterwards in any case.
 */
enum exits prompt_file(const char *path, prompt_is_complete *is_complete, struct wr *ret);
/* Overwrite and free a buffer. */
void prompt_erase(struct wr *text);

#endif
