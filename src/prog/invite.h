/* SPDX-License-Identifier: MIT */
/* invite.h - "peerfs invite", "join", "leave" and "peers add"; texts are as typed, NULL: not given
 */
#ifndef INVITE_H
#define INVITE_H

#include "codec/wire.h"
#include "prog/exits.h"

struct invite {
	const char *folder, *role;
	const char *expires, *uses, *out; /* of a token; without out it is printed */
	bool qr; /* and drawn */
};
enum exits invite_token(const struct invite *i); /* a line for whoever holds it */
enum exits invite_pair(const struct invite *i); /* a code, and a person who says yes */
enum exits invite_revoke(const char *folder); /* all tokens of this device */

struct invite_join {
	const char *key; /* a code or an invitation; without it and file, a code is asked for */
	const char *file; /* with an invitation; "-": standard input */
	const char *dir, *name;
	const char *at; /* HOST or HOST:PORT of the device that invites */
	bool adopt; /* the files in dir, which is given then */
};
enum exits invite_join(const struct invite_join *j);
enum exits invite_leave(const char *folder, bool force);
/* HOST or HOST:PORT as an address to dial. */
enum exits invite_address(const char *where, char ret[WIRE_ADDR_MAX]);
/* Look for absent members at HOST or HOST:PORT, too, from now on. */
enum exits invite_look_at(const char *where);

#endif
