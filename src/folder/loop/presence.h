/* SPDX-License-Identifier: MIT */
/*
 * presence.h - what this device has observed about a folder's members
 *
 * Last-seen times and a removal notice are kept in two files of the store.  Both are advisory: a
 * file that is missing or damaged counts as empty, and nothing in the tree depends on them.
 *
 * One thread changes a presence, under the caller's lock, and may read or save it without the lock.
 * Other threads read it under the lock.
 */
#ifndef PRESENCE_H
#define PRESENCE_H

#include "base/ids.h"
#include "base/wr.h"
#include "folder/loop/duplicates.h"

struct presence;

/* Load the files of a store.  Returns NULL if there is no memory. */
struct presence *presence_load(const char *store);
void presence_free(struct presence *p); /* accepts NULL */

/* Times are in ms since 1970, and 0 means never. */
int64_t presence_last_seen(const struct presence *p, const struct device_id *d);
void presence_set_last_seen(struct presence *p, const struct device_id *d, int64_t ms);
/* Write the times if they changed.  It does not wait for the disk, and a failure is only logged. */
void presence_save_last_seen(struct presence *p);

/* Return the removal notice, which is unverified and may be empty.  It is valid until it is set. */
struct bytes presence_notice(const struct presence *p);
void presence_set_notice(struct presence *p, struct bytes notice);
/* Write the notice durably.  A failure is only logged. */
void presence_save_notice(const struct presence *p);

struct duplicates presence_duplicates(const struct presence *p, const struct device_id *d);
void presence_set_duplicates(struct presence *p, const struct device_id *d,
			     const struct duplicates *state);

#endif
