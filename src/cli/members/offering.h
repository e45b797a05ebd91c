/* SPDX-License-Identifier: MIT */
/*
 * offering.h - the user's own computers, and offers of folders
 *
 * An offer is an invitation that only one device can use, and that the daemon delivers
 * (daemon/rpc/offers).  A "computer" below is a JSON object with "device", "name" and "role",
 * and "until_ms" if its access is to end.  Otherwise the offer passes on the last day that the
 * computer has in its other folders, unless "unlimited" is set.
 * These functions report their errors.
 */
#ifndef PEERFS_OFFERING_H
#define PEERFS_OFFERING_H

#include "codec/pairing.h"
#include "config/exits.h"
#include <jansson.h>

/* ---- the user's own computers ---- */

/* Return them as a new array, each with the role that it gets in a new folder. */
json_t *offering_own_computers(void);

/* Return true if an array of computers has the one with this ID, in hexadecimal. */
bool offering_lists(const json_t *computers, const char *id);

bool offering_is_own(const struct device_id *device);

/* Return true if all computers in an array from offering_find() are the user's own. */
bool offering_are_own(const json_t *computers);

enum offering_person { OFFERING_UNASKED, OFFERING_SAME_PERSON, OFFERING_OTHER_PERSON };

/* Add the answer to own_question_same_person() to each yes that is recorded from now on. */
void offering_set_person(enum offering_person person);

/* Record that the device which uses an invitation of this device is the user's own.  When it
 * has joined, it is offered the folders in an array of names, which may be NULL. */
void offering_note_own_joiner(const char *invitation, json_t *folders);

/* Record that the device which uses an invitation is not the user's. */
void offering_note_foreign_joiner(const char *invitation);

/* Record that the issuer of an invitation is the user's own computer.  Call it after the join. */
void offering_note_own_inviter(const struct invitation *invitation);

/* Record only that this device may keep the issuer's folders: nobody has been asked here. */
void offering_note_served_inviter(const struct invitation *invitation);

/* Record that the issuer is not the user's. */
void offering_note_foreign_inviter(const struct invitation *invitation);

/* Record an answer about a member, given by its ID in hexadecimal. */
void offering_note_member(const char *id, bool is_own);

/* Run "own" without arguments, with them, and with --shared.  The caller releases *ret_computer. */
enum exits offering_list_own(void);
enum exits offering_set_own(const char *device, bool is_own, json_t **ret_computer);
enum exits offering_set_shared(bool is_shared);

/* ---- making offers ---- */

/* Append the devices and the persons' computers of a comma-separated list to an array of computers.
 * role may be NULL. */
enum exits offering_find(const char *typed, const char *role, json_t *computers);

/* Return true if a computer from offering_find() is the user's own, or a helper, which cannot read.
 * Any other gets an offer only after the user has seen what it would get (share/share.h). */
bool offering_is_trusted(const json_t *computer);

/* Append the helpers of the user's private folders, each in the role of a helper. */
void offering_add_servers(json_t *computers);

/* Offer a folder to each of the computers, and say so.  An offer states the folder's size, so an
 * adoption must come first. */
enum exits offering_send(const char *folder, const json_t *computers);

/* Do the same for an array of folder names. */
enum exits offering_send_all(const json_t *folders, const json_t *computers);

/* ---- taking offers ---- */

/*
 * Get the invitation of the offer that has an ID or a folder name.  If which is NULL, list all
 * offers, and get those of one sender; there may be none.  The caller erases *ret.
 */
enum exits offering_choose(const char *which, struct offers *ret,
			   char ret_sender[MEMBER_NAME_MAX + 1]);

enum exits offering_decline(const char *which);

/* Keep the new folders of the user's own computers in a directory from now on, unasked.  That
 * begins with offering_start_keeping(), or with the next daemon. */
enum exits offering_keep_in(const char *dir);
void offering_start_keeping(void);

/* Return true if this device does that. */
bool offering_keeps(void);

#endif
