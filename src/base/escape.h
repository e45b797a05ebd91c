/* SPDX-License-Identifier: MIT */
/* escape.h - make untrusted text safe to show in a terminal or a log */
#ifndef ESCAPE_H
#define ESCAPE_H

#include "base/bytes.h"

#define ESCAPE_CHAR_MAX 11 /* "\U000e0001" and a NUL */

/*
 * Remove the first character from *text, which must not be empty, and write its safe form to ret.
 * Control, invisible and bidirectional characters become \u202e.  A byte that is not UTF-8 becomes
 * \xff.  Returns the length of the string in ret.
 */
size_t escape_next(struct bytes *text, char ret[ESCAPE_CHAR_MAX]);

/* Do the same for a browser, which can shape text.  *rest is the end of whole.  The invisible
 * characters that Persian, Indic scripts and emoji need are kept, but not within ASCII text. */
size_t escape_next_in_name(struct bytes whole, struct bytes *rest, char ret[ESCAPE_CHAR_MAX]);

/* Write the safe form of text to ret as a string.  Whatever does not fit in size bytes is dropped,
 * at a character boundary.  Returns the length of the string. */
size_t escape_text(struct bytes text, char *ret, size_t size);

/* Quote a word for a shell command that is safe to show.  Like snprintf(), this writes at most size
 * bytes and returns the length of the whole result. */
size_t escape_shell(const char *word, char *ret, size_t size);

#endif
