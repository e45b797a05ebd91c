/* SPDX-License-Identifier: MIT */
/* sheet_words.h - read the words of a recovery key, as typed or as saved in a file */
#ifndef SHEET_WORDS_H
#define SHEET_WORDS_H

#include "codec/pairing.h"
#include "config/exits.h"
#include <stddef.h>
#include <stdint.h>

#define SHEET_BYTES (32 + 32 + 4) /* the folder's id, the key's seed, a checksum: a word each */

struct sheet_page {
	size_t count;
	uint8_t keys[OFFERS_MAX][SHEET_BYTES];
	char folders[OFFERS_MAX][MEMBER_NAME_MAX + 1]; /* from the comment above each key, or "" */
};

/*
 * Read the keys in a file, or in standard input if path is NULL or "-".  Numbers, punctuation and
 * comments are skipped.  On a terminal, a line with an unknown word is asked for again, and further
 * keys only if wants_several.  Errors are reported.  The caller erases *ret.
 */
enum exits sheet_words_read(const char *path, bool wants_several, struct sheet_page *ret);

#endif
