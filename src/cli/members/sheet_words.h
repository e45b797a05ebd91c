/* SPDX-License-Identifier: MIT */
/* sheet_words.h - print the words of a recovery key, and read them as typed or saved */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "codec/recovery_page.h"
#include "codec/seal.h"
#include "config/exits.h"
#include <stdio.h>

#define SHEET_BYTES RECOVERY_KEY_WORDS

/* The start of a page with several keys. */
#define SHEET_PAGE_HEAD                                                                            \
	"# Anybody who has these words can become an admin. Keep them on paper, in a\n"            \
	"# safe place. They hold no files, so a member or helper must still be at HOST:\n"         \
	"#     peerfs recovery --restore --at HOST\n"                                              \
	"# If only a bucket is left, replace --at HOST with --bucket URL --take-over\n"

#define SHEET_PAPER_ADVICE                                                                         \
	"# Write HOST here, because the words do not have it:\n"                                   \
	"# If the words are lost or seen by others, run: peerfs recovery --print --paper\n"

/* Make the words of a new key that names a folder.  The caller erases them. */
void sheet_words_generate(const struct folder_id *folder, uint8_t ret[SHEET_BYTES],
			  struct device_id *ret_key);

/* Get the key with this ID if a page has it.  The caller erases *ret. */
bool sheet_words_find(const struct recovery_page *page, const struct device_id *key,
		      struct sign_pair *ret);

/* Print the line that names a key on such a page. */
void sheet_words_print_title(FILE *to, const char *name, const char *folder);

/* Print that line for the user's paper, whose words name only its first folder. */
void sheet_words_print_paper_title(FILE *to, const char *name, const char *folder);

/* Make a key the current JSON object. */
void sheet_words_print_json(const uint8_t words[SHEET_BYTES], const char *name, const char *folder);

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
