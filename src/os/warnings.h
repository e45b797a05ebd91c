/* SPDX-License-Identifier: MIT */
/*
 * warnings.h - the latest warnings and errors of the log, kept in memory for peerfs events
 *
 * They are numbered from 0, and each one signals the watchers.  The oldest is overwritten, so a
 * reader that falls behind sees a gap in the numbers.  Any thread may call these functions.
 */
#ifndef WARNINGS_H
#define WARNINGS_H

#include <stdint.h>

#define WARNINGS_KEPT 128

struct warning {
	uint64_t number;
	int64_t wall_ms;
	bool is_error;
	char text[1024];
};

struct warnings_count {
	uint64_t all, errors;
};

/* Keep a message.  Text that is too long is cut off. */
void warnings_add(bool is_error, const char *text);

/* Copy the oldest kept message whose number is at least from.  Returns false if there is none. */
bool warnings_get(uint64_t from, struct warning *ret);

/* Count the messages since the start of the process. */
struct warnings_count warnings_count(void);

#endif
