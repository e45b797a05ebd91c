// SPDX-License-Identifier: MIT
/* screen.c - see screen.h */
#include "cli/watch/screen.h"
#include "base/escape.h"
#include "base/text.h"
#include <limits.h>
#include <locale.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>

#define ENTER "\033[?1049h\033[?25l\033[?7l" /* alternate screen, no cursor, no line wrap */
#define LEAVE "\033[?7h\033[?25h\033[?1049l"
#define ELLIPSIS "..."

static struct termios saved_modes;
static bool has_saved_modes;

void screen_enter(struct screen *s)
{
	has_saved_modes = tcgetattr(STDIN_FILENO, &saved_modes) == 0;
	struct termios modes = saved_modes;

	modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	modes.c_cc[VMIN] = 1;
	modes.c_cc[VTIME] = 0;
	if (has_saved_modes)
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &modes);
	(void)fputs(ENTER, stdout);
	s->is_live = true;
}

void screen_leave(struct screen *s)
{
	(void)fputs(LEAVE, stdout);
	(void)fflush(stdout);
	if (has_saved_modes)
		(void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &saved_modes);
	s->is_live = false;
}

void screen_begin(struct screen *s)
{
	struct winsize size = {0};

	(void)setlocale(LC_CTYPE, "C.UTF-8"); /* for wcwidth() */
	*s = (struct screen){.is_live = s->is_live, .columns = UINT_MAX, .rows = UINT_MAX};
	if (!s->is_live)
		return;
	s->columns = terminal_width(stdout);
	s->rows = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row ? size.ws_row : 24;
}

/* Remove the first character of escaped text, and return the columns that it takes. */
static unsigned take_char(struct bytes *text)
{
	uint32_t c = 0;
	const size_t len = text_next_char(*text, &c);
	const int width = wcwidth((wchar_t)c);

	*text = text_after(*text, MAX(len, (size_t)1));
	return width < 0 ? 1 : (unsigned)width;
}

static unsigned columns_of(const char *text)
{
	unsigned columns = 0;

	for (struct bytes rest = bytes_text(text); rest.len;)
		columns += take_char(&rest);
	return columns;
}

/* Cut escaped text off after at most width columns. */
static void cut(char *text, unsigned width)
{
	unsigned columns = 0;

	for (struct bytes rest = bytes_text(text); rest.len;) {
		const size_t at = (size_t)((const char *)rest.at - text);

		columns += take_char(&rest);
		if (columns > width) {
			text[at] = 0;
			return;
		}
	}
}

void screen_line(struct screen *s, enum colour colour, const char *format, ...)
{
	char raw[2 * SCREEN_TEXT_MAX], line[2 * SCREEN_TEXT_MAX];
	va_list args;

	if (s->used == s->rows)
		return;
	va_start(args, format);
	(void)vsnprintf(raw, sizeof(raw), format, args);
	va_end(args);
	(void)escape_text(bytes_text(raw), line, sizeof(line));
	cut(line, s->columns);
	s->used++;
	if (s->is_live)
		(void)printf("\033[%uH\033[K", s->used);
	(void)printf("%s%s%s%s", terminal_colour(stdout, colour), line,
		     terminal_colour(stdout, COLOUR_NONE), s->is_live ? "" : "\n");
}

void screen_end(struct screen *s)
{
	if (s->is_live && s->used < s->rows)
		(void)printf("\033[%uH\033[J", s->used + 1);
	(void)fflush(stdout);
}

struct screen_text screen_cell(const char *text, unsigned width)
{
	char safe[SCREEN_TEXT_MAX / 2];
	struct screen_text ret;

	assert(width >= strlen(ELLIPSIS));
	(void)escape_text(bytes_text(text), safe, sizeof(safe));
	const char *end = columns_of(safe) > width ? ELLIPSIS : "";

	cut(safe, width - (unsigned)strlen(end));
	(void)snprintf(ret.text, sizeof(ret.text), "%s%s%*s", safe, end,
		       (int)(width - columns_of(safe) - strlen(end)), "");
	return ret;
}

struct screen_text screen_path(const char *path, unsigned width)
{
	char safe[4 * SCREEN_TEXT_MAX];
	struct screen_text ret;
	struct bytes rest = {(const uint8_t *)safe,
			     escape_text(bytes_text(path), safe, sizeof(safe))};
	const size_t bytes_max = sizeof(ret.text) - sizeof(ELLIPSIS);
	unsigned columns = columns_of(safe);
	const char *start = columns > width || rest.len > bytes_max ? ELLIPSIS : "";

	while (rest.len && (columns + strlen(start) > width || rest.len > bytes_max))
		columns -= take_char(&rest);
	(void)snprintf(ret.text, sizeof(ret.text), "%s%.*s", start, (int)rest.len,
		       (const char *)rest.at);
	return ret;
}
