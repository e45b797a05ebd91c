/* SPDX-License-Identifier: MIT */
/* sheet_words.h - read the words of a recovery key, as typed or as saved in a file */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "codec/recovery_page.h"
#include "config/exits.h"

#define SHEET_BYTES RECOVERY_KEY_WORDS

/*
 * Read the keys in a file, or in standard input if path is NULL or "-".  On a terminal, a line with
 * an unknown word is asked for again, and further keys only if wants_several.
 *
 * Each flawed key is reported, and stays in *ret.  The call fails if no key is valid.  The caller
 * erases *ret.
 */
enum exits sheet_words_read(const char *path, bool wants_several, struct recovery_page *ret);

#endif
