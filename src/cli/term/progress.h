/* SPDX-License-Identifier: MIT */
/*
 * progress.h - a progress bar with bytes, files, rate and time left
 *
 * The bar is drawn on standard error, and only if that is a terminal.  Fill in the counters at any
 * time and call progress_draw() as often as is convenient: it limits its own rate, but never
 * skips the step to completion.
 */
#ifndef PROGRESS_H
#define PROGRESS_H

#include <stddef.h>
#include <stdint.h>

struct progress {
	const char *label; /* such as "Fetching" */
	uint64_t bytes, total_bytes; /* a total of 0 is unknown */
	uint64_t files, total_files;

	bool visible; /* if false, there is no need to work out the counters */
	uint64_t drawn_usec; /* the remaining fields are private */
	uint64_t first_usec, first_bytes, first_files;
	bool drawn_complete;
};

/* Start a bar with all counters at 0.  Work that is done at the first progress_draw() does not
 * count towards the rate. */
struct progress progress_start(const char *label);

void progress_draw(struct progress *p);

/* Show a text in the bar's place, for a step that has no figures. */
void progress_show_text(const struct progress *p, const char *text);

/* Erase the bar. */
void progress_end(struct progress *p);

/* Write the bar as it looks elapsed_usec after the first draw.  The text is shorter than size. */
void progress_format(const struct progress *p, uint64_t elapsed_usec, char *ret, size_t size);

#endif
