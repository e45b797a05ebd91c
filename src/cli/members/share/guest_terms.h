/* SPDX-License-Identifier: MIT */
/*
 * guest_terms.h - read and change the record of a share, and find the guest's computers
 *
 * A share is an entry from show_guests_list().  Errors are reported.
 */
#ifndef PEERFS_GUEST_TERMS_H
#define PEERFS_GUEST_TERMS_H

#include "config/exits.h"
#include <jansson.h>

/* Return true if this computer runs the exchange of a share. */
bool guest_terms_is_exchanged_here(const json_t *share);

/* Return the present state of the share with an id, to be released, or NULL. */
json_t *guest_terms_find(const char *id);

/* Return true if an answer to "peers" has the inviting computer as a member of the original. */
bool guest_terms_has_inviter(const json_t *share, const json_t *peers);

/* Return a new array of the guest's computers, as entries of "peers".  Former ones have the role
 * "none".  It is empty unless his folder is on this computer. */
json_t *guest_terms_computers(const json_t *share, bool with_former);

/* Call a method for one of those, in its folder.  take_parameters has the other parameters. */
enum exits guest_terms_call(const char *method, const json_t *computer, json_t *take_parameters);

/* Change the record.  take_change has the parameters of "guest_set" that say how. */
enum exits guest_terms_set(const json_t *share, json_t *take_change);

/* If a share is exchanged here, have the daemon apply its record to the guest's roster.  Also
 * record his name, and update the directory's notice. */
enum exits guest_terms_apply(const char *id);

/* Wait for the lock of that name, which all commands of this device share.  Returns the descriptor
 * that holds it, or -1. */
int guest_terms_lock(const char *name);

#endif
