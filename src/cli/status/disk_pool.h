/* SPDX-License-Identifier: MIT */
/*
 * disk_pool.h - name a mergerfs pool whose create policy keeps a store on one disk
 *
 * Such a store is safe, but stops growing while the pool still has free space.  For any other
 * store, these functions do nothing.
 */
#ifndef PEERFS_DISK_POOL_H
#define PEERFS_DISK_POOL_H

#include <jansson.h>

/* Print a warning about the place of a new or moved store. */
void disk_pool_warn(const char *store);

/* Add a problem to a list. */
void disk_pool_diagnose(json_t *problems, const char *store);

/* Add the cause and its fix to a problem about a lack of space. */
void disk_pool_offer_fix(json_t *problem, const char *store);

#endif
