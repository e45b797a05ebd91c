/* SPDX-License-Identifier: MIT */
/*
 * offer_hook.h - start the process that keeps offered folders unasked
 *
 * The confined daemon can neither mount a folder nor change the configuration, so "peerfs daemon
 * hook offers" runs beside it (cli/members/join/offer_keeper.h).
 */
#ifndef PEERFS_OFFER_HOOK_H
#define PEERFS_OFFER_HOOK_H

#include "os/paths.h"

#define OFFER_HOOK_KEY "device.keep_offers"
/* The process keeps its state under these names in the data directory. */
#define OFFER_HOOK_MARKER "keeping-offer"
#define OFFER_HOOK_GUEST_COPIES "guest-copies"

/* Read that setting.  Returns false if it is empty. */
bool offer_hook_dir(const struct paths *p, char ret[PATHS_MAX]);

/* Start the process if the setting asks for it, or if it has a guest's folder to look after.  It
 * ends soon if another one is running. */
void offer_hook_start(const struct paths *p);

#endif
