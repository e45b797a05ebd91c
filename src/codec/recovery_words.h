/* SPDX-License-Identifier: MIT */
/*
 * recovery_words.h - the words of a recovery key, and how one slip in them is corrected
 *
 * Each word is one byte.  Both forms end with a checksum of four bytes:
 *
 *	long	the ID of the key's first folder (32), the key's seed (32)
 *	short	a secret (16), from which the seed follows; a tag of the first folder (4)
 *
 * A short key can recognize its first folder, but cannot name it.  It needs a device or a bucket
 * that lists the key's folders, as those of release 0.7.0 and later do.
 */
#ifndef PEERFS_RECOVERY_WORDS_H
#define PEERFS_RECOVERY_WORDS_H

#include "codec/seal.h"

#define RECOVERY_LONG_WORDS 68
#define RECOVERY_SHORT_WORDS 24
#define RECOVERY_NO_WORD (-1) /* in typed words: one that is not on the list */

struct recovery_words { /* Erase it after use. */
	size_t count; /* RECOVERY_LONG_WORDS or RECOVERY_SHORT_WORDS */
	uint8_t at[RECOVERY_LONG_WORDS]; /* zeros after count */
};

/* Begin a key of count words.  Its key pair is then fixed, but its words are valid only after
 * recovery_words_set_folder(). */
void recovery_words_init(struct recovery_words *w, size_t count, const uint8_t random[32]);
void recovery_words_set_folder(struct recovery_words *w, const struct folder_id *first);

/* Derive the key pair.  The caller erases *ret. */
void recovery_words_pair(const struct recovery_words *w, struct sign_pair *ret);

/* Get the key's first folder.  Returns false for a short key. */
bool recovery_words_folder(const struct recovery_words *w, struct folder_id *ret);

/* Return true if a folder is the key's first one. */
bool recovery_words_is_first(const struct recovery_words *w, const struct folder_id *folder);

/* Return the position of the first word that is not the folder's ID. */
size_t recovery_words_secret_start(const struct recovery_words *w);

/* Read the key that count typed words start with.  Returns false if there is none. */
bool recovery_words_read(const int *typed, size_t count, struct recovery_words *ret);

enum recovery_slip_kind { SLIP_NONE, SLIP_WRONG, SLIP_MISSING, SLIP_EXTRA, SLIP_SWAPPED };

struct recovery_slip {
	enum recovery_slip_kind kind;
	size_t at; /* from 0; SLIP_SWAPPED concerns this word and the next */
};

struct recovery_search { /* Zero it at first, and erase it after use. */
	bool is_found;
	bool is_ambiguous; /* A second key fits as well, so neither may be used. */
	struct recovery_words words;
	struct recovery_slip slip;
	size_t typed; /* how many typed words the key stands for */
};

/*
 * Look for the keys that differ by one slip from exactly count typed words, and add them to a
 * search.  The first slip that leads to a key is kept.
 *
 * The call computes at most 68 * 256 checksums, so words with more mistakes pass as some key in
 * about one of 250,000 cases.  No folder knows such a key.
 */
void recovery_words_search(const int *typed, size_t count, struct recovery_search *search);

#endif
