/* SPDX-License-Identifier: MIT */
/*
 * companions.h - list, start and stop the companions that this device needs
 *
 * Each store with bucket settings needs its own peerfs-s3, and device.dht needs peerfs-reach.
 * "peerfs web on" adds the gateway, and a guest the exchange.
 * Commands leave starting them to the supervisor (supervisor.h).  Failures are printed as warnings.
 */
#ifndef PEERFS_COMPANIONS_H
#define PEERFS_COMPANIONS_H

#include "os/paths.h"
#include <jansson.h>

#define COMPANIONS_LOCK_FILE                                                                       \
	"buckets.lock" /* in the data directory; earlier versions use it too                       \
			*/
#define COMPANIONS_REACH "" /* the key of peerfs-reach, which no folder can have */
#define COMPANIONS_GATEWAY "/gateway" /* nor these */
#define COMPANIONS_EXCHANGE "/exchange"

/* Return true if a key of companions_list() is that of a folder's peerfs-s3. */
bool companions_is_bucket(const char *name);

/*
 * Wait until no other process is changing this device's bucket settings or companions.  Returns the
 * descriptor that holds the lock, or -1.  Do not start or stop the daemon while holding it.
 */
int companions_lock(const struct paths *p);

/* Return a new object with the directory of each needed companion, by the name of its folder. */
json_t *companions_list(const struct paths *p);

/* Start the needed companions, and stop a peerfs-reach that is not needed.  The object failed
 * remembers the warnings, so that they are not repeated; it may be NULL.  The lock must be held. */
void companions_update(const struct paths *p, json_t *failed);

/* Stop all companions and wait for them.  The lock must be held. */
void companions_stop(const struct paths *p);

/* Make the daemon use the companions now.  Waits a few seconds at most. */
void companions_announce(const struct paths *p);

#endif
