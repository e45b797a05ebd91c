/* SPDX-License-Identifier: MIT */
/* sheet_words.h - read the words of a recovery key, as typed or as saved in a file */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "config/exits.h"
#include <stddef.h>
#include <stdint.h>

#define SHEET_WORDS_PER_LINE 4

/*
 * Read count words, one for each byte of ret, from a file, or from standard input if path is NULL
 * or
 * "-".  Numbers, punctuation and comments are skipped.  On a terminal, a line with an unknown word
 * is asked for again.  Errors are reported.
 */
enum exits sheet_words_read(const char *path, uint8_t *ret, size_t count);

#endif
