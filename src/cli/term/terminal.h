/* SPDX-License-Identifier: MIT */
/* terminal.h - colour, width, and the transient line that a progress bar uses */
#ifndef TERMINAL_H
#define TERMINAL_H

#include <stdio.h>

enum colour { COLOUR_NONE, COLOUR_BOLD, COLOUR_DIM, COLOUR_GREEN, COLOUR_YELLOW, COLOUR_RED };

/* Return true if the stream is a terminal that understands escape sequences. */
bool terminal_is_smart(FILE *stream);

/* Return the escape sequence that selects a colour; COLOUR_NONE ends it.  The result is "" if the
 * stream is not a terminal or NO_COLOR is set. */
const char *terminal_colour(FILE *stream, enum colour colour);

/* Return the width of the stream's terminal in columns, or 80 if it is unknown. */
unsigned terminal_width(FILE *stream);

/* Replace the transient line on standard error, which must be a terminal. */
void terminal_show_line(const char *text);

/* Erase the transient line, if there is one.  Call it before printing anything else. */
void terminal_erase_line(void);

#endif
