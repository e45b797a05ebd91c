/* SPDX-License-Identifier: MIT */
/*
 * words.h - bytes as words that people can say and type, and the code of a pairing made of them
 *
 * A code is a number, which is no secret and tells pairings on one network apart, and two words:
 * 16 bits, for which an attacker has one guess (codec/pairing.h).
 */
#ifndef WORDS_H
#define WORDS_H

#include "base/bytes.h"
#include "base/err.h"

#define WORDS_LEN_MAX 8
#define WORDS_DISTINCT 3 /* No two words share this many first letters. */
#define WORDS_NUMBER_MAX 99
#define WORDS_RANDOM 6
#define WORDS_CODE_TEXT (3 + 2 * (1 + WORDS_LEN_MAX) + 1)

const char *words_at(uint8_t k);
bool words_find(struct bytes word, uint8_t *ret); /* its k; capitals do not matter */
const char *words_complete(struct bytes begun); /* the word that begins so; NULL: none or several */

/* Find a word by its first WORDS_DISTINCT letters, in either case.  The others do not matter. */
bool words_find_by_start(struct bytes word, uint8_t *ret);

/* Remove the next word from *text, skipping blanks, dashes, quotation marks and punctuation.  The
 * result is empty at the end of the text. */
struct bytes words_next(struct bytes *text);

struct words_code {
	uint8_t number, word[2]; /* number: 1..WORDS_NUMBER_MAX */
};
void words_code_init(struct words_code *c, const uint8_t random[WORDS_RANDOM]);
void words_code_print(const struct words_code *c, char ret[WORDS_CODE_TEXT]); /* 7-apple-river */
/* The parts are split by words_next(); capitals do not matter.  ERR_MALFORMED: not a number and two
 * words; ERR_NOENT: *unknown, a part of text, is no word of the list. */
enum err words_code_parse(const char *text, struct words_code *ret, struct bytes *unknown) MUST_USE;

#endif
