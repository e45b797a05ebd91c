/* SPDX-License-Identifier: MIT */
/*
 * exchange_client.h - begin and end the exchange of a share, wait for it, and read its state
 *
 * Each share that this computer has made has a directory, DATA/exchanges/ID, where ID is the guest
 * folder's id.  Any writer of a folder can forge the record of a share, so only that directory says
 * which two folders are kept equal.  One process, which the supervisor starts, serves all shares.
 * The README of this directory lists the keys of the state.
 */
#ifndef PEERFS_EXCHANGE_CLIENT_H
#define PEERFS_EXCHANGE_CLIENT_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

#define EXCHANGE_NAME "the exchange with guests"
#define EXCHANGE_SOCKET "wake.sock" /* a request is a share's id; a byte answers it */
#define EXCHANGE_TERMS_FILE "share.json"
#define EXCHANGE_STATE_FILE "state.json" /* it is rewritten in place, under flock() */

constexpr size_t EXCHANGE_ID_LEN = 64;

/* Return the directory of all shares, or of the process.  Each is valid until its next call. */
const char *exchange_client_shares_directory(const struct paths *p);
const char *exchange_client_process_directory(const struct paths *p);

/* Return the terms of a share, or NULL.  dir is the directory of all shares. */
json_t *exchange_client_load_terms(int dir, const char *id);

/* Return true if this computer has a share, and so needs the process. */
bool exchange_client_is_needed(const struct paths *p);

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

/* Return the state of a share, or NULL if this computer does not have it.  Prints nothing. */
json_t *exchange_client_state(const char *id);

#endif
