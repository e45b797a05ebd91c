/* SPDX-License-Identifier: MIT */
/* log_journal.h - read and follow the daemon's entries in the systemd journal, with journalctl */
#ifndef LOG_JOURNAL_H
#define LOG_JOURNAL_H

#include "cli/watch/log_lines.h"
#include <sys/types.h>

struct log_journal {
	const char *unit; /* a system unit; NULL: the units and daemons of this user */
	struct log_reader output; /* of journalctl */
	pid_t child;
	int64_t opened_ms;
	char cursor[512]; /* of the last entry that was read; "": none */
};

/* Append the last `lines` entries to a list.  Nothing is appended if journalctl is missing, or if
 * this user may not read the journal. */
void log_journal_tail(struct log_journal *j, uint64_t lines, struct log_lines *list);

/* After log_journal_tail(), start to follow.  j->output.fd is readable when there are entries. */
void log_journal_follow(struct log_journal *j);

/* Append the next entries to a list.  When journalctl ends, j->output.fd becomes -1. */
void log_journal_read(struct log_journal *j, struct log_lines *list);

/* End journalctl if it is running. */
void log_journal_close(struct log_journal *j);

#endif
