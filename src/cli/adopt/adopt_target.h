/* SPDX-License-Identifier: MIT */
/*
 * adopt_target.h - the place that an adoption copies into, and what it guarantees
 *
 * The target is a mounted folder.  It can also be a plain directory, to move stray files to another
 * file system.  Functions that return an int return 0 or an errno value.
 */
#ifndef ADOPT_TARGET_H
#define ADOPT_TARGET_H

#include "os/ctl.h"
#include <stdint.h>

struct adopt_target {
	const char *dir;
	int root; /* dir, open for reading */
	const char *folder; /* NULL for a plain directory */
	struct ctl *daemon; /* NULL for a plain directory */
	const char *device; /* this device's name */
	/* Called during waits, with the reason.  False ends the wait with EINTR.  May be NULL. */
	bool (*waiting)(void *arg, const char *label);
	void *arg;
	uint64_t credit; /* bytes that may be written before the free space is checked */
};

/* Return the open flag that makes reads come from the store and not from the page cache. */
int adopt_target_uncached(const struct adopt_target *t);

/* Check that the target still answers. */
int adopt_target_check(const struct adopt_target *t);

/* Make the kernel forget a name that the folder has lost in a restart after a failed write. */
void adopt_target_revalidate(int dir, const char *name);

/* Return true if the folder can apply its ignore rules.  Otherwise print why not. */
bool adopt_target_has_sound_rules(const struct adopt_target *t);

/* Make everything that has been written durable, including ignored files. */
int adopt_target_sync(const struct adopt_target *t);

/* Make the contents durable that were downloaded or rebuilt, and not written. */
int adopt_target_sync_blocks(const struct adopt_target *t);

/* Tell all members that an entry was added as copy, because the folder has another one at path.
 * Both paths are relative to the root.  Adds 1 to *conflicts if the pair has become a conflict. */
int adopt_target_note_pair(const struct adopt_target *t, const char *path, const char *copy,
			   uint64_t *conflicts);

/* Return true if all contents of a regular file are stored on this device. */
bool adopt_target_has_contents(const struct adopt_target *t, int fd);

/* Return true if a file's contents are in the data log, and not sealed. */
bool adopt_target_is_pending(int fd);

/* Wait until a file's contents are sealed.  Returns ETIMEDOUT if they are not at the deadline,
 * which is a time of clock_usec(), or if the folder does not tell; ENOSPC if the disk is full. */
int adopt_target_wait_sealed(const struct adopt_target *t, int fd, uint64_t deadline);

/* Account for a file with this many bytes, if it is known to fit. */
bool adopt_target_take_space(struct adopt_target *t, uint64_t bytes);

/* Wait until a file with this many bytes fits, and account for it.  All earlier files must be
 * closed.  Returns ENOSPC if waiting does not help. */
int adopt_target_wait_for_space(struct adopt_target *t, uint64_t bytes);

/* Wait until the folder is safe enough to do without its originals.  Returns ETIMEDOUT if it is not
 * at the deadline, or if nothing is connected that could take a copy. */
int adopt_target_wait_safe(const struct adopt_target *t, uint64_t deadline);

/* Wait for the history, which a device that has loaded a checkpoint fetches afterwards.  Returns
 * ETIMEDOUT if no member sends it. */
int adopt_target_wait_history(const struct adopt_target *t);

/* Return true if the history has a version of this inode at a path relative to the root. */
bool adopt_target_remembers(const struct adopt_target *t, const char *path, uint64_t inode);

/* Return true if the history says that the entry at such a path was moved or removed at or after a
 * time of the wall clock. */
bool adopt_target_left_since(const struct adopt_target *t, const char *path, int64_t ms);

#endif
