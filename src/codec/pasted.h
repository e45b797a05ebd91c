/* SPDX-License-Identifier: MIT */
/* pasted.h - find an invitation in text that was copied from a mail or a chat */
#ifndef PASTED_H
#define PASTED_H

#include "codec/wire.h"

enum pasted_result {
	PASTED_NONE, /* nothing starts like an invitation */
	PASTED_DAMAGED,
	PASTED_NEWER, /* made by a newer version of peerfs */
	PASTED_FOUND,
	PASTED_SEVERAL, /* different valid invitations */
};

struct pasted_invitation {
	char text[INVITATION_TEXT_MAX]; /* as "peerfs invite" printed it */
	size_t end; /* the offset after its last character in the pasted text */
};

/* Search text.  *ret is valid if the result is PASTED_FOUND, and may hold a secret in any case. */
enum pasted_result pasted_find_invitation(struct bytes text, struct pasted_invitation *ret);

/* Read the first invitation at or after *offset, and advance *offset.  Returns PASTED_NONE at the
 * end. */
enum pasted_result pasted_next_invitation(struct bytes text, size_t *offset,
					  struct pasted_invitation *ret);

#endif
