/* SPDX-License-Identifier: MIT */
/* dht_switch.h - record the user's choice about the BitTorrent DHT, and apply it */
#ifndef PEERFS_DHT_SWITCH_H
#define PEERFS_DHT_SWITCH_H

#include "config/exits.h"
#include "os/paths.h"

/*
 * Set device.dht.  If the daemon is running, apply the setting, and start or stop peerfs-reach.
 * Errors are printed.  If the program cannot be started, that is only a warning.
 */
enum exits dht_switch_set(const struct paths *p, bool on);

#endif
