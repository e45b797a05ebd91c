/* SPDX-License-Identifier: MIT */
/* invite.h - "peerfs join"; texts are as typed, NULL: not given */
#ifndef INVITE_H
#define INVITE_H

#include "cli/members/setup.h"
#include "codec/wire.h"
#include "config/exits.h"

struct invite_join {
	const char *key; /* a code or an invitation, from join_input_read() */
	const char *file; /* with a recovery key; "-": standard input */
	const char *dir, *name;
	const char *at; /* HOST or HOST:PORT of the device that invites */
	enum setup_choice choice;
	bool adopt; /* the files in dir, which is given then */
	bool no_mount; /* implied if dir is NULL and this device cannot mount */
	bool wait; /* for an inviter that does not answer */
	bool move; /* with adopt: remove the originals */
};
enum exits invite_join(const struct invite_join *j);

#endif
