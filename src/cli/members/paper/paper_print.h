/* SPDX-License-Identifier: MIT */
/* paper_print.h - make recovery keys, print their words, and check that the user has copied them */
#ifndef PEERFS_PAPER_PRINT_H
#define PEERFS_PAPER_PRINT_H

#include "codec/member.h"
#include "codec/recovery_words.h"

enum key_kind {
	KEY_ORDINARY, /* of one folder */
	KEY_OWNER, /* of one folder */
	KEY_PAPER, /* the user's recovery paper */
};

struct new_key { /* Erase it after use. */
	enum key_kind kind;
	const char *folder; /* the name of its first folder */
	struct recovery_words words;
	struct device_id id;
	char name[MEMBER_NAME_MAX + 1];
};

/* Make a key of so many words.  Call paper_print_set_folder() before showing it. */
void paper_print_new_key(enum key_kind kind, size_t words, const char *folder, struct new_key *ret);

/* Complete the words with the hexadecimal ID of the first folder.  Returns false if that is bad. */
bool paper_print_set_folder(struct new_key *key, const char *id);

/* Return true if a person sees the words as they are shown, on a terminal or on the web page. */
bool paper_print_is_watched(void);

enum paper_shown {
	SHOWN_DONE,
	SHOWN_FAILED, /* The words could not be written. */
	SHOWN_UNCONFIRMED, /* The user has not typed them back. */
};

/*
 * Show keys as one page, or as one JSON object each, and flush them.  If checks is set and a person
 * is watching, ask for some of the words.  Nothing is reported.
 *
 * An owner key cannot be revoked, so it must not exist unless somebody has its words.
 */
enum paper_shown paper_print_show(const struct new_key *keys, size_t count, bool checks);

#endif
