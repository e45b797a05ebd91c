// SPDX-License-Identifier: MIT
/* terminal.c - colour, width, and the transient line that a progress bar uses */
#include "cli/term/terminal.h"
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

static bool line_is_shown;

bool terminal_is_smart(FILE *stream)
{
	const char *term = getenv("TERM");

	return isatty(fileno(stream)) && !(term && strcmp(term, "dumb") == 0);
}

const char *terminal_colour(FILE *stream, enum colour colour)
{
	static const char *const sequences[] = {
		[COLOUR_NONE] = "\033[0m",    [COLOUR_BOLD] = "\033[1m",
		[COLOUR_DIM] = "\033[2m",     [COLOUR_GREEN] = "\033[32m",
		[COLOUR_YELLOW] = "\033[33m", [COLOUR_RED] = "\033[31m",
	};
	const char *no_colour = getenv("NO_COLOR");

	return terminal_is_smart(stream) && !(no_colour && no_colour[0]) ? sequences[colour] : "";
}

unsigned terminal_width(FILE *stream)
{
	struct winsize size;

	return ioctl(fileno(stream), TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : 80;
}

void terminal_show_line(const char *text)
{
	(void)fflush(stdout);
	(void)fprintf(stderr, "\r%s\033[K", text);
	line_is_shown = true;
}

void terminal_erase_line(void)
{
	if (line_is_shown)
		(void)fputs("\r\033[K", stderr);
	line_is_shown = false;
}
