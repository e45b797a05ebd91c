/* SPDX-License-Identifier: MIT */
/*
 * offer_keeper.h - keep the folders that the user's own computers offer, without asking
 *
 * Both functions return when the daemon has ended.  They report errors, and go on.
 */
#ifndef PEERFS_OFFER_KEEPER_H
#define PEERFS_OFFER_KEEPER_H

#include "config/exits.h"
#include "os/paths.h"

/* Run "daemon hook offers".  The folders are mounted in the directory of device.keep_offers, and
 * stored on its disk.  If that setting is empty, it keeps only guests' folders, and returns when it
 * has nothing to do. */
enum exits offer_keeper_hook(const struct paths *p);

/* Do the same for "serve", with the stores in their default place.  dir is the absolute parent of
 * the mount points, or NULL to mount nothing. */
void offer_keeper_serve(const struct paths *p, const char *dir);

#endif
