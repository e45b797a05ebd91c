/* SPDX-License-Identifier: MIT */
/* log_lines.h - a list of log entries, and a reader of lines that are still being written */
#ifndef LOG_LINES_H
#define LOG_LINES_H

#include "base/wr.h"

struct log_entry {
	int64_t time_ms; /* for a line without a time, that of the line before */
	const char *level; /* static: "error", "warn", "info" or "debug"; "" for such a line */
	char *text;
};

/* A zeroed struct is empty. */
struct log_lines {
	struct log_entry *at;
	uint32_t count, room;
};

/* Append an entry with a copy of text.  It is dropped if memory runs out. */
void log_lines_add(struct log_lines *list, int64_t time_ms, const char *level, struct bytes text);

/* Free the entries, and leave the list empty. */
void log_lines_clear(struct log_lines *list);

struct log_reader {
	int fd; /* -1: closed */
	struct wr partial; /* the start of a line whose end has not been read */
};

/* Read once, and call parse for each line that is then complete.  Returns false at the end of the
 * input, or after an error. */
bool log_lines_read(struct log_reader *r, void (*parse)(void *arg, struct bytes line), void *arg);

void log_lines_close(struct log_reader *r);

#endif
