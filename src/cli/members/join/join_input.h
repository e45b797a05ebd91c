/* SPDX-License-Identifier: MIT */
/* join_input.h - turn the arguments of "peerfs join" into a code or an invitation, and a directory
 */
#ifndef JOIN_INPUT_H
#define JOIN_INPUT_H

#include "cli/client/command.h"
#include "codec/pairing.h"

struct join_input {
	char key[INVITATION_TEXT_MAX]; /* a valid code or invitation, in the form that peerfs prints
					*/
	struct offers list; /* all invitations; empty for a code */
	char sender[MEMBER_NAME_MAX + 1]; /* the device that has offered them, or "" */
	const char *dir; /* one of the arguments, or NULL */
};

/*
 * Find the code or invitation in the arguments or in the file of --file.  Without either, a typed
 * command takes the offers that are waiting, and otherwise it is read from standard input.  Errors
 * are reported.  The caller erases *ret.
 */
enum exits join_input_read(const struct call *call, struct join_input *ret);

/* Do the same for the offer that has an ID or a folder name. */
enum exits join_input_read_offer(const struct call *call, const char *which,
				 struct join_input *ret);

/* Fill in *ret from the offer that has an ID or a folder name, or from all of one sender if which
 * is NULL.  ret->dir is left alone. */
enum exits join_input_take_offer(const char *which, struct join_input *ret);

#endif
