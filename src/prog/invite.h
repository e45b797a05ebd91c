/* SPDX-License-Identifier: MIT */
/* invite.h - "peerfs invite", "join" and "peers add"; texts are as typed, NULL: not given */
#ifndef INVITE_H
#define INVITE_H

#include "prog/exits.h"

struct invite {
	const char *folder, *role;
	const char *expires, *uses, *out; /* of a token; without out it is printed */
};
enum exits invite_token(const struct invite *i); /* a line for whoever holds it */
enum exits invite_pair(const struct invite *i); /* a code, and a person who says yes */

struct invite_join {
	const char *key; /* a code or an invitation; without it and file, a code is asked for */
	const char *file; /* with an invitation; "-": standard input */
	const char *dir, *name;
	const char *at; /* HOST or HOST:PORT of the device that invites */
};
enum exits invite_join(const struct invite_join *j);
/* Look for absent members at HOST or HOST:PORT, too, from now on. */
enum exits invite_look_at(const char *where);

#endif
