/* SPDX-License-Identifier: MIT */
/*
 * s3_process.h - start and stop peerfs-s3
 *
 * These functions are for commands.  The daemon runs no other program.  A function that fails
 * writes a message for the user to why.
 */
#ifndef S3_PROCESS_H
#define S3_PROCESS_H

#include "bucket/s3_why.h"
#include "os/companion.h"

#define S3_PROCESS_WHY S3_WHY_MAX

/* Check that peerfs-s3 is beside this program, in ../sbin or in the PATH.  ERR_NOENT: it is not. */
MUST_USE enum err s3_process_check_installed(char why[S3_PROCESS_WHY]);

/* Start peerfs-s3 for dir unless it is running, and wait until it listens.  dir/settings must
 * exist.  ERR_NOENT: the program is not installed. */
MUST_USE enum err s3_process_start(const char *dir, char why[S3_PROCESS_WHY]);

/* End the peerfs-s3 of dir, and wait until it has gone.  It is no error if none is running. */
MUST_USE enum err s3_process_stop(const char *dir, char why[S3_PROCESS_WHY]);

bool s3_process_is_running(const char *dir);

#endif
