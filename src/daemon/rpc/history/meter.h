/* SPDX-License-Identifier: MIT */
/*
 * meter.h - report the progress of a restore to the command that asked for it
 *
 * The command passes a socket with its "restore" request.  The daemon sends messages as in
 * os/ctl.h, with the keys "files", "total_files", "bytes" and "total_bytes".  A message is dropped
 * if the command is not reading, so a stopped command cannot delay the restore.
 */
#ifndef METER_H
#define METER_H

#include "folder/hosthistory.h"
#include "replica/plans/version_choice.h"

struct meter {
	int fd; /* borrowed; with -1 the functions do nothing */
	uint64_t files, total_files;
	uint64_t bytes, total_bytes;
	uint64_t sent_usec;
};

/* Count the regular files of a choice as they were at a moment, and send the totals to fd. */
struct meter meter_start(struct host *h, int fd, const struct version_choice *choice,
			 uint64_t moment);

/* Count one regular file, given by its manifest, as done. */
void meter_add_file(struct meter *m, struct bytes manifest);

#endif
