/* SPDX-License-Identifier: MIT */
/* log_file.h - read and follow daemon.log, across its rotation to daemon.log.old */
#ifndef LOG_FILE_H
#define LOG_FILE_H

#include "cli/watch/log_lines.h"
#include "config/exits.h"
#include "os/paths.h"

struct log_file {
	char path[PATHS_MAX + 16];
	struct log_reader old, current; /* a running daemon goes on writing to a renamed file */
	int64_t time_ms; /* of the last line that had one */
};

/* Open the files, positioned `lines` lines before the end.  Missing files count as empty.
 * Other errors are reported.  Call log_file_close() in either case. */
enum exits log_file_open(struct log_file *f, const struct paths *p, uint64_t lines);

/* Append the lines that have not been read yet to a list. */
void log_file_read(struct log_file *f, struct log_lines *list);

void log_file_close(struct log_file *f);

#endif
