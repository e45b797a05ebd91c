/* SPDX-License-Identifier: MIT */
/* check_dht.h - the steps of finding members through the DHT */
#ifndef PEERFS_CHECK_DHT_H
#define PEERFS_CHECK_DHT_H

#include "cli/doctor/check.h"

#define CHECK_DHT_MS 65000 /* The self-test of peerfs-reach ends within a minute. */

/* Make peerfs-reach test itself.  Unless device.dht is on, this does and says nothing. */
void check_dht(struct check *c);

#endif
