/* SPDX-License-Identifier: MIT */
/* recovery_page.h - find the recovery keys on a page that was typed or saved, and its mistakes */
#ifndef PEERFS_RECOVERY_PAGE_H
#define PEERFS_RECOVERY_PAGE_H

#include "codec/pairing.h"
#include "codec/recovery_words.h"

enum recovery_flaw { /* what is wrong with a key that could not be corrected */
		     RECOVERY_VALID,
		     RECOVERY_UNKNOWN_WORD,
		     RECOVERY_WRONG_LENGTH,
		     RECOVERY_WRONG_CHECKSUM,
};

struct recovery_key {
	enum recovery_flaw flaw;
	struct recovery_words words; /* if it is valid */
	struct recovery_slip slip; /* that was corrected */
	char folder[MEMBER_NAME_MAX + 1]; /* from its heading, or "" */
	size_t line, typed; /* its first line, from 1; its number of words on the page */
	size_t unknown_at; /* of a flawed key: the first unknown word, from 1 */
	char mistake[32]; /* that word, or the wrong or extra word of the slip */
};

struct recovery_page {
	size_t count;
	struct recovery_key keys[OFFERS_MAX];
	size_t trailing_words; /* after the last valid key */
};

/* Count the unknown words of a line, and get the last one.  Comments and numbers are skipped. */
size_t recovery_page_count_unknown(struct bytes line, struct bytes *ret_last);

/* List the valid and the flawed keys in text, in their order.  One slip in each key is corrected.
 * Returns ERR_FBIG if there are more than OFFERS_MAX, or ERR_NOMEM.  The caller erases *ret. */
enum err recovery_page_parse(struct bytes text, struct recovery_page *ret) MUST_USE;

#endif
