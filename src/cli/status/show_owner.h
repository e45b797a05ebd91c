/* SPDX-License-Identifier: MIT */
/* show_owner.h - the problems about a folder's owner key */
#ifndef PEERFS_SHOW_OWNER_H
#define PEERFS_SHOW_OWNER_H

#include <jansson.h>

/* Return true if a member still trusts an owner key that this device's key has replaced. */
bool show_owner_has_replaced_key(const json_t *folder);

/* Announce a new owner key, and add a problem for each other one that a member trusts. */
void show_owner_diagnose(json_t *problems, const json_t *folder);

#endif
