/* SPDX-License-Identifier: MIT */
/*
 * last_run.h - the file "last-run", from which the daemon learns of a restore or a crash
 *
 * The daemon replaces the file when it starts and when it stops.  The file describes its own inode,
 * so an older copy that has been put back names another one.  Moving a store or upgrading does not
 * touch it.  A rollback of a whole file system leaves no such trace.
 */
#ifndef PEERFS_LAST_RUN_H
#define PEERFS_LAST_RUN_H

#include "base/err.h"
#include "os/paths.h"
#include <stdint.h>

struct last_run_inode {
	uint64_t number;
	uint64_t birth_usec; /* or 0 if the file system does not tell */
};

struct last_run {
	struct last_run_inode written; /* the inode that the daemon has written */
	struct last_run_inode found; /* the inode that was read */
	uint64_t running_boot; /* boot_id_get() while the daemon runs, and 0 after it has stopped */
	int64_t restored_ms; /* when the latest restore was noticed, or 0 */
	int64_t crashed_ms; /* the same for a crash */
};

/* Read the file.  Returns ERR_NOENT if it is missing or damaged.  *ret is zeroed on any error. */
enum err last_run_load(const struct paths *p, struct last_run *ret) MUST_USE;

/* Replace the file durably.  The inodes in *run are not read. */
enum err last_run_save(const struct paths *p, const struct last_run *run) MUST_USE;

/* Return restored_ms of this device's file, or 0. */
int64_t last_run_restored_ms(void);

enum last_run_end {
	LAST_RUN_STOPPED,
	LAST_RUN_CUT_OFF, /* The machine went down while the daemon was running. */
	LAST_RUN_CRASHED, /* or it was killed */
	LAST_RUN_RESTORED,
};

/* Decide what has happened since a file was written.  boot is the present boot_id_get(). */
enum last_run_end last_run_judge(const struct last_run *run, uint64_t boot);

#endif
