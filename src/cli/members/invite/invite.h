/* SPDX-License-Identifier: MIT */
/*
 * invite.h - issue invitations
 *
 * An invitation is the only way into a folder.  It reaches the new device as a line of text, or
 * through pairing with a short code.  These functions report their errors.
 */
#ifndef PEERFS_INVITE_H
#define PEERFS_INVITE_H

#include "cli/members/own_question.h"
#include "config/exits.h"
#include <jansson.h>

struct inviting { /* options as typed; NULL if not given */
	json_t *folders; /* from invite_select(); a pairing may change them */
	bool is_all; /* they were selected by --all */
	bool is_unnamed; /* the user has named none, so these are all that it administers */
	const char *role, *expires, *uses, *person;
	const char *out; /* the file to create; NULL for standard output */
	int64_t until_ms; /* when the new device's access ends, or 0 */
	bool qr;
	bool is_implied; /* the user has named none, and there is only one */
	enum own_verdict owner; /* of the new device.  Only a pairing can still ask. */
};

/* Make an array of the given folder names or, if count is 0, of the folders that this device
 * administers.  The caller releases *ret, also after an error.  EXIT_PARTLY: some are closed. */
enum exits invite_select(char *const *names, int count, json_t **ret);

/* Ask for each folder whether to share it with the recipient, and remove the others from the array.
 * Fails if none remains. */
enum exits invite_confirm_each(json_t *folders, const char *recipient);

/* Ask whose computer the new device is. */
enum own_verdict invite_ask_for_owner(bool by_code);

/* Make an array of folders by asking, after that question if *owner is OWN_ASK.  For the user's own
 * computer they are all that this device administers, and the choice follows.  Any other gets only
 * those that the user says yes to.  The results are as for invite_select(). */
enum exits invite_ask_for_folders(bool by_code, enum own_verdict *owner, json_t **ret);

/* Check the options.  Call it before invite_issue(), and before any question or long work. */
enum exits invite_check(const struct inviting *options, bool is_printed);

/* Issue an invitation that works for anybody who has its text.  It can say that the joiner is the
 * user's own computer. */
enum exits invite_issue(const struct inviting *options);

/* Show a code, wait for a device to enter it, and ask whether to admit that device. */
enum exits invite_pair(const struct inviting *options);

#endif
