/* SPDX-License-Identifier: MIT */
/*
 * bucket_programs.h - start and stop peerfs-s3 and peerfs-reach with the daemon
 *
 * Each store with bucket settings needs its own peerfs-s3, and device.dht needs peerfs-reach.  The
 * daemon runs no other program (I9).  So every command that starts a daemon calls
 * bucket_programs_start().  That also starts the device's supervisor (bucket_supervisor.h), which
 * looks after the programs from then on.
 *
 * On a device that needs neither, these functions start no process and create no file.
 */
#ifndef BUCKET_PROGRAMS_H
#define BUCKET_PROGRAMS_H

#include "os/paths.h"
#include <jansson.h>

#define BUCKET_PROGRAMS_FIFO "buckets.fifo" /* in the data directory; the supervisor reads it */

/* Start the missing programs and the supervisor.  A failure is printed as a warning. */
void bucket_programs_start(const struct paths *p);

/* Stop the programs and wait for them.  While a daemon runs, the supervisor starts them again. */
void bucket_programs_stop(const struct paths *p);

/* Replace the running programs by the installed one. */
void bucket_programs_restart(const struct paths *p);

/* Start or stop peerfs-reach after a change of device.dht, while the daemon is running. */
void bucket_programs_apply_dht(const struct paths *p);

/* Return a new object that maps the name of each folder with settings to their directory. */
json_t *bucket_programs_list(void);

/*
 * Wait until no other process is changing this device's bucket settings or programs.  Returns the
 * descriptor that holds the lock, or -1.  The first four functions take the lock themselves, and
 * so do the systemd units: do not start or stop the daemon while holding it.
 */
int bucket_programs_lock(const struct paths *p);

/* Make the supervisor look at the stores again, or start it.  Call this with the lock held. */
void bucket_programs_supervise(const struct paths *p);

/* Wake the supervisor.  Returns false if it is not running. */
bool bucket_programs_wake(const struct paths *p);

/* Make the daemon repeat its failed requests now.  Prints nothing. */
void bucket_programs_retry(void);

#endif
