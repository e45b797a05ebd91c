/* SPDX-License-Identifier: MIT */
/* paper_need.h - what the user must do so that her one paper covers a private folder */
#ifndef PEERFS_PAPER_NEED_H
#define PEERFS_PAPER_NEED_H

#include "person/paper.h"

enum paper_need {
	PAPER_NEEDS_NOTHING, /* it has an owner key, or is not private */
	PAPER_NEEDS_PRINTING, /* she has no paper yet */
	PAPER_NEEDS_ADDING, /* this computer knows her paper */
	PAPER_NEEDS_WORDS, /* she has one, but must type it here */
	PAPER_NEEDS
};

/* Judge one of this computer's folders.  If it is no admin there, the result is for an admin. */
enum paper_need paper_need_judge(const struct paper *paper, const struct paper_folder *folders,
				 size_t count, size_t index);

/* Find the key whose words would give personal files a reader, on a computer where they have none.
 * A new paper would do that too, but may take the present one from the user's other computers.
 * is_colleagues says for each folder whether a colleague has made its owner key.  Returns NULL if
 * there is no such key.  This is only advice. */
const struct device_id *paper_need_find_key(const struct paper *paper, bool is_trusted,
					    const struct paper_folder *folders,
					    const bool *is_colleagues, size_t count);

/* Return the name of a need in JSON. */
const char *paper_need_name(enum paper_need need);

/* Return the need of that name.  An unknown one gives PAPER_NEEDS_NOTHING. */
enum paper_need paper_need_parse(const char *name);

#endif
