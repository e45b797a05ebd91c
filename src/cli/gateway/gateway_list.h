/* SPDX-License-Identifier: MIT */
/*
 * gateway_list.h - the gateways of this device, for the commands that need their addresses
 *
 * A gateway stores an entry when it starts, and locks it for as long as it runs.  The entry stays
 * afterwards, because it also says which folders a password opens.
 *
 * An entry has "host", "port", "folders", "uploads", "edits", "links" and "lasting" (it is that of
 * "web on").  It may have "proxy" and "password_file", and the keys of
 * gateway_certificate_describe().  Reading adds "running", "url" and "reach" (gateway_address.h).
 */
#ifndef PEERFS_GATEWAY_LIST_H
#define PEERFS_GATEWAY_LIST_H

#include "config/exits.h"
#include <jansson.h>

/* Store the entry of this process.  Returns the descriptor that holds its lock, or -1. */
int gateway_list_enter(const json_t *entry);

/* Remove the entry of the lasting gateway. */
void gateway_list_forget_lasting(void);

/* Return an array of all entries.  That of the lasting gateway comes first. */
json_t *gateway_list_all(void);

bool gateway_list_serves(const json_t *entry, const char *folder);

/* Return a running gateway that serves a folder, or any if that is NULL; or NULL. */
json_t *gateway_list_find(const char *folder);

/* Do the same, and report if there is none. */
enum exits gateway_list_need(const char *folder, json_t **ret);

/* Print from where the gateway's address works, and whether browsers warn about it. */
void gateway_list_explain(const json_t *entry);

#endif
