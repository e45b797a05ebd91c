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

#define PAIR_PORT 27183
#define PAIR_MS (10 * 60 * 1000) /* that a code is good for */

struct pair_offer {
	const char *folder, *role; /* to be shown */
	bool asks_owner; /* ask whether the device is the user's own, and if so make it an admin */
	/* Called when a person has said yes; it says what goes wrong. */
	enum exits (*make)(const void *arg, bool as_admin, char ret[INVITATION_TEXT_MAX]);
	/* Called when the device has the invitation.  It prints the result of the command. */
	enum exits (*joining)(const void *arg, const char *device);
	const void *arg;
};
/* Show a code, wait for who has it, and ask on standard input whether to let it in. */
enum exits pair_invite(const struct pair_offer *o);
/* Ask for the invitation as the device of that name.  host: where; NULL: on all links. */
enum exits pair_join(const struct words_code *code, const char *name, const char *host,
		     char ret[INVITATION_TEXT_MAX]);

#endif
