/* SPDX-License-Identifier: MIT */
/*
 * inviting.h - issue and cancel invitations
 *
 * An invitation is the only way into a folder.  It reaches the new device as a line of text, or
 * through pairing with a short code.  These functions report their errors.
 */
#ifndef INVITING_H
#define INVITING_H

#include "config/exits.h"
#include <stdbool.h>

struct inviting { /* options as typed; NULL if not given */
	const char *folder, *role, *expires, *uses;
	const char *out; /* the file to create; NULL for standard output */
	bool qr;
};

/* Issue an invitation that works for anybody who has its text. */
enum exits inviting_issue(const struct inviting *options);

/* Show a code, wait for a device to enter it, and ask whether to admit that device. */
enum exits inviting_pair(const struct inviting *options);

/* Cancel all invitations that this device has issued for a folder. */
enum exits inviting_cancel(const char *folder);

#endif
