/* SPDX-License-Identifier: MIT */
/*
 * storefs.h - decide whether a file system can hold a store safely
 *
 * The verdict is for the place of a new store.  A store that exists is opened wherever it is.
 */
#ifndef STOREFS_H
#define STOREFS_H

#include "os/paths.h"

#define STOREFS_CAUSE_MAX 200
#define STOREFS_POOL "pool" /* a file in a store on mergerfs */

enum storefs_verdict {
	STOREFS_SAFE,
	STOREFS_VOLATILE, /* works, but is erased by a reboot: warn */
	STOREFS_UNSAFE, /* refuse */
};

/*
 * Judge the file system of dir, or of its nearest existing parent.  A file system that is unknown
 * or cannot be examined counts as safe.
 *
 * Unless the verdict is STOREFS_SAFE, cause receives a clause without a full stop, such as "it is
 * on NFS, a network file system, where ...".  The caller adds the directory and the fix.
 */
enum storefs_verdict storefs_check(const char *dir, char cause[STOREFS_CAUSE_MAX]);

/* Return true if an absolute path is in a directory that systemd-tmpfiles cleans by default. */
bool storefs_is_cleaned(const char *dir);
#define STOREFS_CLEANED "the system may delete old files there"

/* Return true if a directory is in a mergerfs pool. */
bool storefs_is_pool(int dirfd);

struct storefs_policy {
	char name[16]; /* such as "epmfs" */
	char control[PATHS_MAX + 16]; /* the file whose attributes are the pool's settings */
};

/* Return true if a store is in a pool of several disks whose create policy keeps it on one.  The
 * store need not exist yet.  The result is false if the pool's top directory is not mounted. */
bool storefs_is_confined(const char *store, struct storefs_policy *ret);

/* Return false if a store is in a pool that lacks one of the store's disks.  Otherwise record the
 * disks to which the store has spread. */
bool storefs_has_all_disks(int dirfd);

/* Drop that record, before the store's files are removed. */
void storefs_forget_disks(int dirfd);

/* Count the disk failures of all stores of this process, which often share a disk. */
void storefs_note_failure(void);
unsigned storefs_failures(void);

#endif
