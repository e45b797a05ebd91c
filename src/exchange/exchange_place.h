/* SPDX-License-Identifier: MIT */
/*
 * exchange_place.h - the files through which commands and the exchange meet
 *
 * Each share that this computer has made has a directory, DATA/exchanges/ID, where ID is the guest
 * folder's id.  Any writer of a folder can forge the record of a share, so only that directory says
 * which two folders are kept equal.  One process, which the supervisor starts, serves all shares.
 * The README of this directory lists the keys of the state.
 */
#ifndef PEERFS_EXCHANGE_PLACE_H
#define PEERFS_EXCHANGE_PLACE_H

#include "os/paths.h"
#include <jansson.h>

#define EXCHANGE_NAME "the exchange with guests"
#define EXCHANGE_SOCKET "wake.sock" /* a request is a share's id; a byte answers it */
#define EXCHANGE_TERMS_FILE "share.json"
#define EXCHANGE_STATE_FILE "state.json" /* it is rewritten in place, under flock() */

constexpr size_t EXCHANGE_ID_LEN = 64;

/* Return the directory of all shares, or of the process.  Each is valid until its next call. */
const char *exchange_place_shares_directory(const struct paths *p);
const char *exchange_place_process_directory(const struct paths *p);

/* Return true if a text has the form of a share's id. */
bool exchange_place_is_id(const char *id);

/* Return the contents of one of those files, or NULL. */
json_t *exchange_place_load(int dir, const char *name);

/* Return the terms of a share, or NULL.  dir is the directory of all shares. */
json_t *exchange_place_load_terms(int dir, const char *id);

/* Return true if this computer has a share, and so needs the process. */
bool exchange_place_is_needed(const struct paths *p);

#endif
