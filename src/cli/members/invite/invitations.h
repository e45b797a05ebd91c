/* SPDX-License-Identifier: MIT */
/* invitations.h - list and cancel the open invitations of folders.  Errors are reported. */
#ifndef PEERFS_INVITATIONS_H
#define PEERFS_INVITATIONS_H

#include "config/exits.h"
#include <jansson.h>

/* folders is an array of names. */
enum exits invitations_list(const json_t *folders);

/* Cancel the invitation with an ID from the list, or all if id is NULL. */
enum exits invitations_cancel(const json_t *folders, const char *id);

/* Cancel one entry of a folder's "invitations", and say so. */
enum exits invitations_cancel_entry(const char *folder, const json_t *invitation);

/* Print an array of invitations, one on each line. */
void invitations_print(const json_t *list);

#endif
