/* SPDX-License-Identifier: MIT */
/* leftovers.h - what a revocation leaves to do, such as invitations and recovery keys to cancel */
#ifndef PEERFS_LEFTOVERS_H
#define PEERFS_LEFTOVERS_H

#include "config/exits.h"
#include <jansson.h>

enum leftovers_choice {
	LEFTOVERS_ASK,
	LEFTOVERS_CANCEL, /* cancel the invitations, and name the recovery keys */
	LEFTOVERS_CANCEL_AND_ASK, /* the same, but ask about a doubtful owner key */
};

/* Add the leftovers in an answer of "revoke" to an object that has an entry for each folder, and
 * name the invitations that the daemon has cancelled. */
void leftovers_collect(json_t *by_folder, const json_t *answer);

/* Name one recovery key, and offer to revoke it as chosen.  Returns false if that fails. */
bool leftovers_settle_key(const char *folder, const json_t *key, enum leftovers_choice choice);

/* Call this when the user has confirmed an owner key, given by its whole ID.  If that key is the
 * user's paper, new folders get it again.  Returns false if that fails. */
bool leftovers_trust_paper(const char *key);

/* Name the leftovers, and end them as chosen.  Returns EXIT_PARTLY if something fails. */
enum exits leftovers_settle(json_t *by_folder, enum leftovers_choice choice);

/* Do that only for the doubtful owner keys, as after a retirement. */
enum exits leftovers_settle_owner_keys(json_t *by_folder, bool can_ask);

/* Before this computer leaves a folder with other people, ask whether its user stays there with the
 * owner key's words.  Returns a new reference to the computer that stays, or NULL. */
json_t *leftovers_ask_about_staying(const char *folder);

/* Tell the members of that computer.  A failure is a warning. */
void leftovers_announce_staying(const char *folder, const json_t *heir);

/* Return the offers that this device has received, or NULL.  Ask before a revocation, which ends
 * those of the revoked device. */
json_t *leftovers_list_offers(void);

/* Name the offered folders, which a revocation in "every folder" has not reached.  revoked has the
 * "device" and its "name". */
void leftovers_name_offers(const json_t *offers, const json_t *revoked);

/* Name the user's own computers that were known only through a device that has just been removed
 * or demoted.  own_before is the result of offering_own_computers() before that change.  changed
 * has the "device" and its "name". */
void leftovers_name_unconfirmed(const json_t *own_before, const json_t *changed);

#endif
