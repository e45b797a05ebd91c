// SPDX-License-Identifier: MIT
/* log_file.c - see log_file.h */
#include "cli/watch/log_file.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/stat.h>

#define STAMP_LEN 24 /* "2026-11-25 14:03:55.120 " */
#define LEVEL_LEN 6 /* "warn  " */

struct parser {
	struct log_file *file;
	struct log_lines *list;
};

/* Parse the start of a line that os/report.c has written.  Returns its level, or NULL. */
static const char *parse_start(struct bytes line, int64_t *ret_ms)
{
	static const char *const levels[] = {"error", "warn", "info", "debug"};
	char start[STAMP_LEN + LEVEL_LEN + 1] = "", *end;
	struct tm local = {.tm_isdst = -1};

	if (line.len < sizeof(start) - 1)
		return NULL;
	memcpy(start, line.at, sizeof(start) - 1);
	const char *fraction = strptime(start, "%Y-%m-%d %H:%M:%S.", &local);
	const long ms = fraction ? strtol(fraction, &end, 10) : -1;

	if (ms < 0 || end != start + STAMP_LEN - 1)
		return NULL;
	start[STAMP_LEN + strcspn(start + STAMP_LEN, " ")] = 0;
	for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
		if (strcmp(start + STAMP_LEN, levels[i]) == 0) {
			*ret_ms = (int64_t)mktime(&local) * 1000 + ms;
			return levels[i];
		}
	}
	return NULL;
}

static void parse_line(void *parser, struct bytes line)
{
	const struct parser *p = parser;
	const char *level = parse_start(line, &p->file->time_ms);

	log_lines_add(p->list, p->file->time_ms, level ? level : "",
		      level ? text_after(line, STAMP_LEN + LEVEL_LEN) : line);
}

/* Seek back `lines` complete lines from the end.  Returns the number that the file lacks. */
static uint64_t seek_tail(int fd, uint64_t lines)
{
	uint8_t chunk[4096];
	uint64_t end = 0, newlines = 0;

	if (fd < 0 || fdio_size(fd, &end))
		return lines;
	while (end) {
		size_t len = (size_t)MIN(end, sizeof(chunk));

		end -= len;
		if (fdio_read(fd, chunk, len, end))
			break;
		for (; len; len--) {
			if (chunk[len - 1] == '\n' && newlines++ == lines) {
				(void)lseek(fd, (off_t)(end + len), SEEK_SET);
				return 0;
			}
		}
	}
	return lines - newlines;
}

enum exits log_file_open(struct log_file *f, const struct paths *p, uint64_t lines)
{
	char old[sizeof(f->path) + 8];

	*f = (struct log_file){.old.fd = -1};
	(void)snprintf(f->path, sizeof(f->path), "%s/daemon.log", p->data);
	(void)snprintf(old, sizeof(old), "%s.old", f->path);
	f->current.fd = open(f->path, O_RDONLY | O_CLOEXEC);
	if (f->current.fd < 0 && errno != ENOENT)
		return client_fail(EXIT_FAILED, "cannot read %s: %s", f->path, strerror(errno));
	f->old.fd = open(old, O_RDONLY | O_CLOEXEC);
	(void)seek_tail(f->old.fd, seek_tail(f->current.fd, lines));
	return EXIT_DONE;
}

static void read_all(struct log_reader *r, struct parser *p)
{
	struct stat st;

	if (r->fd >= 0 && fstat(r->fd, &st) == 0 && st.st_size < lseek(r->fd, 0, SEEK_CUR)) {
		(void)lseek(r->fd, 0, SEEK_SET); /* it was truncated */
		wr_reset(&r->partial);
	}
	while (log_lines_read(r, parse_line, p))
		continue;
}

static bool was_replaced(const struct log_file *f)
{
	struct stat named, opened;

	return stat(f->path, &named) == 0 &&
	       (f->current.fd < 0 || fstat(f->current.fd, &opened) < 0 ||
		named.st_ino != opened.st_ino || named.st_dev != opened.st_dev);
}

void log_file_read(struct log_file *f, struct log_lines *list)
{
	struct parser parser = {f, list};

	read_all(&f->old, &parser);
	read_all(&f->current, &parser);
	if (!was_replaced(f))
		return;
	if (f->current.fd >= 0) {
		log_lines_close(&f->old);
		f->old = f->current;
	}
	f->current = (struct log_reader){.fd = open(f->path, O_RDONLY | O_CLOEXEC)};
	read_all(&f->current, &parser);
}

void log_file_close(struct log_file *f)
{
	log_lines_close(&f->old);
	log_lines_close(&f->current);
}
