/* SPDX-License-Identifier: MIT */
/* exchange_client.h - begin and end the exchange of a share, wait for it, and read its state */
#ifndef PEERFS_EXCHANGE_CLIENT_H
#define PEERFS_EXCHANGE_CLIENT_H

#include "config/exits.h"
#include "exchange/exchange_place.h"

/* Start the process, and wait until it listens.  Returns false if it does not. */
bool exchange_client_start(const struct paths *p);

/* Make the directory for an item of the control method "guests", unless it exists.  Call
 * supervisor_wake() next.  Errors are reported. */
enum exits exchange_client_begin(const json_t *share);

/* Wait until each change that was saved before the call has crossed or is stuck, or until the
 * exchange pauses.  The caller judges the state, and releases it.  Errors are reported.  The result
 * is EXIT_NO_SUCH if this computer does not have the share. */
enum exits exchange_client_await(const char *id, json_t **ret_state);

/* Forget a share.  The process ends with the last one. */
void exchange_client_remove(const char *id);

/* Forget each share of which this computer has neither the guest's folder nor the record.  Returns
 * true if there was one.  Call supervisor_wake() then. */
bool exchange_client_remove_unused(void);

/* Return the state of a share, or NULL if this computer does not have it.  Prints nothing. */
json_t *exchange_client_state(const char *id);

/* Return a new array with the ids of this computer's shares. */
json_t *exchange_client_list(void);

/* Return the terms of a share, with the original's "folder_id", or NULL.  Prints nothing. */
json_t *exchange_client_terms(const char *id);

#endif
