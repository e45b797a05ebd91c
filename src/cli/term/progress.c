// SPDX-License-Identifier: MIT
/* progress.c - a progress bar with bytes, files, rate and time left */
#include "cli/term/progress.h"
#include "base/bytes.h"
#include "base/format.h"
#include "cli/term/dialog.h"
#include "cli/term/terminal.h"
#include "os/clock.h"
#include <inttypes.h>

#define REDRAW_USEC 100000
#define LINE_BYTES 200
#define BAR_MIN 5
#define BAR_MAX 30

struct progress progress_start(const char *label)
{
	return (struct progress){.label = label,
				 .visible = dialog_is_open() || terminal_is_smart(stderr)};
}

/* Write "1.5 MiB/3.0 MiB, 7/12 files, 500 KiB/s, 0:03 left", without the parts that are unknown. */
static void print_figures(FILE *to, const struct progress *p, double seconds)
{
	const bool by_bytes = p->total_bytes > 0;
	const uint64_t done = by_bytes ? p->bytes : p->files;
	const uint64_t first = by_bytes ? p->first_bytes : p->first_files;
	const uint64_t total = by_bytes ? p->total_bytes : p->total_files;

	(void)fputs(format_bytes(p->bytes).text, to);
	if (p->total_bytes)
		(void)fprintf(to, "/%s", format_bytes(p->total_bytes).text);
	if (p->total_files)
		(void)fprintf(to, ", %s/%s", format_number(p->files).text,
			      format_count(p->total_files, "file", "files").text);
	else if (p->files)
		(void)fprintf(to, ", %s", format_count(p->files, "file", "files").text);
	if (seconds <= 0)
		return;
	if (p->bytes > p->first_bytes)
		(void)fprintf(
			to, ", %s/s",
			format_bytes((uint64_t)((double)(p->bytes - p->first_bytes) / seconds))
				.text);
	if (done <= first || done > total)
		return;
	const uint64_t left =
		(uint64_t)MIN((double)(total - done) * seconds / (double)(done - first), 1e9);

	if (left >= 3600)
		(void)fprintf(to, ", %" PRIu64 ":%02" PRIu64 ":%02" PRIu64 " left", left / 3600,
			      left / 60 % 60, left % 60);
	else
		(void)fprintf(to, ", %" PRIu64 ":%02" PRIu64 " left", left / 60, left % 60);
}

/* Return the completed part from 0 to 1, or -1 if no total is known. */
static double fraction(const struct progress *p)
{
	if (p->total_bytes)
		return (double)MIN(p->bytes, p->total_bytes) / (double)p->total_bytes;
	if (p->total_files)
		return (double)MIN(p->files, p->total_files) / (double)p->total_files;
	return -1;
}

void progress_format(const struct progress *p, uint64_t elapsed_usec, char *ret, size_t size)
{
	char figures[LINE_BYTES] = "", bar[BAR_MAX + sizeof("[] ")] = "";
	FILE *text = fmemopen(figures, sizeof(figures) - 1, "w");

	if (text) {
		print_figures(text, p, (double)elapsed_usec / 1e6);
		(void)fclose(text);
	}
	const size_t used = strlen(p->label) + strlen(figures) + sizeof(" [] ");

	if (fraction(p) >= 0 && !dialog_is_open() && size >= used + BAR_MIN) {
		const size_t width = MIN(size - used, (size_t)BAR_MAX);

		bar[0] = '[';
		memset(bar + 1, '-', width);
		memset(bar + 1, '#', (size_t)(fraction(p) * (double)width));
		memcpy(bar + 1 + width, "] ", sizeof("] "));
	}
	if (snprintf(ret, size, "%s %s%s", p->label, bar, figures) < 0)
		ret[0] = 0;
}

void progress_draw(struct progress *p)
{
	char line[LINE_BYTES];

	if (!p->visible)
		return;
	const uint64_t now = clock_usec();
	const bool complete = fraction(p) >= 1 && p->files >= p->total_files;

	if (p->drawn_usec && now - p->drawn_usec < REDRAW_USEC && (!complete || p->drawn_complete))
		return;
	p->drawn_complete = complete;
	if (!p->drawn_usec) {
		p->first_usec = now;
		p->first_bytes = p->bytes;
		p->first_files = p->files;
	}
	p->drawn_usec = now;
	progress_format(p, now - p->first_usec, line, MIN(sizeof(line), terminal_width(stderr)));
	if (dialog_is_open())
		dialog_show_progress(line, fraction(p));
	else
		terminal_show_line(line);
}

void progress_show_text(const struct progress *p, const char *text)
{
	if (dialog_is_open())
		dialog_show_progress(text, -1);
	else if (p->visible)
		terminal_show_line(text);
}

void progress_end(struct progress *p)
{
	if (dialog_is_open())
		dialog_show_progress(NULL, -1);
	else if (p->visible)
		terminal_erase_line();
}
