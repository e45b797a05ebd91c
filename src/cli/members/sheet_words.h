/* SPDX-License-Identifier: MIT */
/* sheet_words.h - print the words of a recovery key, and read them as typed or saved */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "codec/recovery_page.h"
#include "config/exits.h"
#include <stdio.h>

#define SHEET_BYTES RECOVERY_KEY_WORDS

/* The start of a page with several keys. */
#define SHEET_PAGE_HEAD                                                                            \
	"# Anybody who has these words can become an admin. Keep them on paper, in a\n"            \
	"# safe place. They hold no files, so a member or helper must still be at HOST:\n"         \
	"#     peerfs recovery --restore --at HOST\n"                                              \
	"# If only a bucket is left, use its key with --bucket URL --take-over\n"

/* Print the line that names a key on such a page. */
void sheet_words_print_title(FILE *to, const char *name, const char *folder);

/* Print the words of a key in numbered lines. */
void sheet_words_print(FILE *to, const uint8_t words[SHEET_BYTES], size_t per_line);

/*
 * Read the keys in a file, or in standard input if path is NULL or "-".  On a terminal, a line with
 * an unknown word is asked for again, and further keys only if wants_several.
 *
 * Each flawed key is reported, and stays in *ret.  The call fails if no key is valid.  The caller
 * erases *ret.
 */
enum exits sheet_words_read(const char *path, bool wants_several, struct recovery_page *ret);

#endif
