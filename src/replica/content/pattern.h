/* SPDX-License-Identifier: MIT */
/*
 * pattern.h - what the reader of one file will read next
 *
 * Reads that lie near one another are a run.  Ahead of a run that goes forward lies a window, of
 * four times what has been read.  When runs begin at equal distances, forward or backward, the next
 * ones are taken to be like the last.  Whoever jumps about is given nothing.
 */
#ifndef PATTERN_H
#define PATTERN_H

#include "base/bytes.h"

#define PATTERN_NEAR (512u << 10) /* bytes; also the first window */
#define PATTERN_HEADER (256u << 10) /* reads that end before this offset open no window */
#define PATTERN_WINDOW_MAX (64u << 20)
#define PATTERN_STRIDES_MAX 32 /* runs that are foreseen */

struct pattern { /* zeroed: nothing was read */
	uint64_t begin, low, high; /* of the run: its first read, and its ends */
	uint64_t window, done; /* done: up to there all was told */
	int64_t stride; /* from the run before to this one */
	uint32_t strides, foreseen; /* in a row like that; and so many beyond this run were told */
};
/* A read of a file of that size: what is to be fetched now, and was not told before. */
uint32_t pattern_read(struct pattern *p, struct span read, uint64_t size,
		      struct span ret[PATTERN_STRIDES_MAX]);
/* What was told of the window is not known from there on: tell it again. */
void pattern_again_from(struct pattern *p, uint64_t off);
/* Return true if a read belongs to the current run. */
bool pattern_continues(const struct pattern *p, struct span read);
/* Note that the read-ahead was cancelled.  It starts again with a small window. */
void pattern_restart(struct pattern *p);

#endif
