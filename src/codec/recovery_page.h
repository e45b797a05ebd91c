/* SPDX-License-Identifier: MIT */
/* recovery_page.h - find the recovery keys on a page that was typed or saved, and its mistakes */
#ifndef PEERFS_RECOVERY_PAGE_H
#define PEERFS_RECOVERY_PAGE_H

#include "codec/pairing.h"

/* A key has a word for each byte of the folder's id, a seed and a checksum. */
#define RECOVERY_KEY_WORDS (32 + 32 + 4)

enum recovery_flaw {
	RECOVERY_VALID,
	RECOVERY_UNKNOWN_WORD,
	RECOVERY_WRONG_LENGTH,
	RECOVERY_WRONG_CHECKSUM,
};

struct recovery_key {
	enum recovery_flaw flaw;
	uint8_t bytes[RECOVERY_KEY_WORDS]; /* if it is valid */
	char folder[MEMBER_NAME_MAX + 1]; /* from its heading, or "" */
	size_t line, words; /* its first line, from 1; its length */
	size_t unknown_at; /* the first unknown word, from 1 */
	char unknown[32];
};

struct recovery_page {
	size_t count;
	struct recovery_key keys[OFFERS_MAX];
	size_t trailing_words; /* after the last valid key */
};

/* Set the checksum at the end of a key. */
void recovery_page_set_checksum(uint8_t key[RECOVERY_KEY_WORDS]);

/* Return the first unknown word of a line, or an empty text.  Comments and numbers are skipped. */
struct bytes recovery_page_unknown_word(struct bytes line);

/* List the valid and the flawed keys in text, in their order.  Returns ERR_FBIG if there are more
 * than OFFERS_MAX, or ERR_NOMEM.  The caller erases *ret. */
enum err recovery_page_parse(struct bytes text, struct recovery_page *ret) MUST_USE;

#endif
