/* SPDX-License-Identifier: MIT */
/* screen.h - full-screen use of the terminal, and text in columns */
#ifndef SCREEN_H
#define SCREEN_H

#include "cli/term/terminal.h"

#define SCREEN_TEXT_MAX 1024

/* Lines on standard output. */
struct screen {
	bool is_live; /* between screen_enter() and screen_leave() */
	unsigned columns, rows; /* of a live screen; otherwise no limit */
	unsigned used; /* rows, since screen_begin() */
};

struct screen_text {
	char text[SCREEN_TEXT_MAX];
};

/* Switch to the terminal's alternate screen, and let standard input deliver single keys. */
void screen_enter(struct screen *s);

/* Restore the terminal. */
void screen_leave(struct screen *s);

/* Start a frame, and measure the terminal. */
void screen_begin(struct screen *s);

/* Print a line, unless the screen is full.  It is escaped, and cut off at the screen's edge. */
void screen_line(struct screen *s, enum colour colour, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Clear the rest of a live screen, and flush the frame. */
void screen_end(struct screen *s);

/* Escape text, and pad it or cut off its end so that it takes exactly width columns. */
struct screen_text screen_cell(const char *text, unsigned width);

/* Escape a path, and cut off its start if it takes more than width columns. */
struct screen_text screen_path(const char *path, unsigned width);

#endif
