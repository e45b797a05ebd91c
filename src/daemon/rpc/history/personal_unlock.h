/* SPDX-License-Identifier: MIT */
/* personal_unlock.h - remember the keys of the sealed copies that a paper has opened here */
#ifndef PEERFS_PERSONAL_UNLOCK_H
#define PEERFS_PERSONAL_UNLOCK_H

#include "base/map.h"
#include "folder/jobs/hostpersonal.h"

/* A stored entry is the hash of a copy, followed by its key. */
constexpr size_t PERSONAL_UNLOCK_ENTRY_LEN = HASH_LEN + KEY_LEN;

/* Return the remembered keys, or NULL if memory runs out.  papers is an array of struct sign_pair;
 * the keys of all copies that those open are added first.  The caller calls map_free(). */
struct map *personal_unlock_load(struct host *h, struct bytes papers);

/* Return the key of the copy in an attribute's value, or NULL.  It is borrowed from the map. */
const uint8_t *personal_unlock_find(const struct map *keys, struct bytes value);

#endif
