/* SPDX-License-Identifier: MIT */
/*
 * pair.h - the two commands of a pairing speak with each other, and with the people before them
 *
 * By UDP, beside the daemons: all that comes of it is an invitation (codec/pairing.h).  What goes
 * wrong is said.  EXIT_REFUSED: another code, or no; EXIT_TIME: nobody came, or went on.
 */
#ifndef PAIR_H
#define PAIR_H

#include "codec/pairing.h"
#include "config/exits.h"
#include <stdio.h>

#define PAIR_MS (10 * 60 * 1000) /* that a code is good for */

struct pair_offer {
	const char *folder, *role; /* to be shown; folder is the arguments of "invite" */
	const char *quoted; /* the names of the folders, for the question */
	size_t count; /* of the folders */
	struct offers *offers; /* for a list of folders, which make() fills; otherwise NULL */
	struct pairing_hint *hint; /* pairing adds is_own */
	bool asks_owner; /* ask whether the device is the user's own, and if so make it an admin */
	bool asks_once; /* a yes to that question also admits the device */
	bool keeps_role; /* the user has chosen the role, so a yes makes no admin */
	bool is_own; /* the user has said so already */
	/* If the device is the user's own, this lists the folders that it can get, and updates
	 * quoted and count.  line is NULL at first, and then an answer that is neither yes nor no.
	 * Returns false if it does not understand that.  It is NULL if there is no choice. */
	bool (*choose)(struct pair_offer *o, const char *line, FILE *screen);
	/* Called for each folder when a person has said yes; it says what goes wrong. */
	enum exits (*make)(const void *arg, bool is_own, char ret[INVITATION_TEXT_MAX]);
	/* Called when the device has the invitation.  It prints the result of the command.  If
	 * took_list, the device has finished with all invitations. */
	enum exits (*joining)(const void *arg, const char *device, bool took_list);
	const void *arg;
};
/* Show a code, wait for who has it, and ask on standard input whether to let it in. */
enum exits pair_invite(struct pair_offer *o);
/* After a list, signals do not end the process until this is called. */
void pair_restore_signals(void);
/*
 * Ask for the invitation as the device of that name.  host: where; NULL: on all links.  If a list
 * of folders is offered, it is added to the empty ret_list.  Its invitations are valid until
 * pair_release() or the end of this process.
 */
enum exits pair_join(const struct words_code *code, const char *name, const char *host,
		     char ret[INVITATION_TEXT_MAX], struct offers *ret_list,
		     struct pairing_hint *ret_hint);
void pair_release(void);
/* Return true if the inviter says that it offers a list.  This does not use up the code, and the
 * answer is not authenticated. */
bool pair_offers_list(const struct words_code *code, const char *host);

#endif
