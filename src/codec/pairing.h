/* SPDX-License-Identifier: MIT */
/*
 * pairing.h - an invitation goes to whoever knows a short code, if a person agrees: peerfs-wire(5)
 *
 * Datagrams, no sockets.  The joiner says what its state has to say, again and again; the inviter
 * only answers, and never with more bytes than it was sent.  Each side deals with the first who
 * takes part and with nobody else: so there is one guess at the code.
 */
#ifndef PAIRING_H
#define PAIRING_H

#include "codec/cpace.h"
#include "codec/wire.h"
#include "codec/words.h"

#define PAIRING_VERSION 1
#define PAIRING_SID 16
#define PAIRING_HEAD (4 + 1 + 1 + 1 + PAIRING_SID)
#define PAIRING_BYTES_MAX (PAIRING_HEAD + INVITATION_TEXT_MAX + SEAL_TAG)
#define PAIRING_WORDS 4 /* of the fingerprint */

#define OFFERS_MAX 64

/* The invitations to several folders.  Erase them after use. */
struct offers {
	size_t count;
	bool is_marked_own; /* PASTED_OWN_MARK in pasted.h */
	struct offer {
		char invitation[INVITATION_TEXT_MAX];
		char place[64]; /* the last component of the inviter's mount point, or "" */
		uint64_t size; /* of all files */
		bool has_size;
	} at[OFFERS_MAX];
};

/* What an inviter tells with its yes, for the joiner's plan.  Older versions tell nothing. */
struct pairing_hint {
	char inviter[MEMBER_NAME_MAX + 1]; /* its name, or "" if there is no hint */
	bool is_own; /* its user has called the joiner their own computer */
	struct offer folder; /* the place and size of the first folder, without its invitation */
};

enum pairing_state {
	PAIRING_ALONE,
	PAIRING_MET, /* somebody takes part */
	PAIRING_WRONG, /* it knew another code: the end */
	PAIRING_ASKED, /* it knows this one; the inviter's person is to decide */
	PAIRING_YES,
	PAIRING_NO,
	PAIRING_OVER /* the inviter's: the joiner has heard that; the joiner's: it has used the
			offers */
};
struct pairing { /* wipe it when done */
	enum pairing_state state;
	uint8_t fingerprint[PAIRING_WORDS]; /* from ASKED on: the same on both sides */
	char name[MEMBER_NAME_MAX + 1]; /* the joiner's; the inviter has it from ASKED on */
	char invitation[INVITATION_TEXT_MAX]; /* with YES */
	struct pairing_hint *hint; /* to be sent or filled in with YES; may be NULL */
	/* Set by an inviter of a list of folders, and by a joiner that accepts one.  The joiner's
	 * is empty at first, and complete with YES. */
	struct offers *offers;
	bool has_list; /* the other side has said that it offers a list, or has fetched from it */
	/* its own */
	uint8_t announced; /* the length of the list */
	bool inviter;
	struct words_code code;
	uint8_t random[32], sid[PAIRING_SID];
	struct cpace cpace;
	struct hash key;
};
/* random: fresh.  name: this device's (member_name_ok()) if it joins; NULL: it invites.  ERR_INVAL:
 * random is not. */
enum err pairing_init(struct pairing *p, const struct words_code *code, const char *name,
		      const uint8_t random[32]) MUST_USE;
/* The joiner's next datagram; its length, 0: none. */
size_t pairing_say(const struct pairing *p, uint8_t ret[PAIRING_BYTES_MAX]);
/* Write a datagram that asks whether a list is offered, without using up the code.  Returns its
 * length. */
size_t pairing_query(const struct pairing *p, uint8_t ret[PAIRING_BYTES_MAX]);
/* Any datagram; false: it is not of this pairing, and nothing has changed.  *len: of the inviter's
 * answer in ret; 0: none. */
bool pairing_hear(struct pairing *p, struct bytes came, uint8_t ret[PAIRING_BYTES_MAX],
		  size_t *len);
/* The inviter's, when ASKED.  invitation: shorter than INVITATION_TEXT_MAX; NULL: no. */
void pairing_decide(struct pairing *p, const char *invitation);

#endif
