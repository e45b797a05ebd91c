// SPDX-License-Identifier: MIT
/*
 * report.c - one line on stderr for each thing the owner of the machine should know
 *
 * Under systemd (report_uses_journal()) a line starts with "<level>", which journald takes for
 * its priority and adds the time itself; on a terminal we print both.  A line is one write(2), so
 * that lines of several threads never mix.  The level is the process's: there is one stderr.
 * Control and invisible characters, which names from peers may hold, are escaped as the commands
 * escape them.  And nobody fills the disk by having the same said again and again: lines that
 * differ in their numbers alone share a budget, unless all is asked for (REPORT_DEBUG).
 */
#include "os/report.h"
#include "base/bytes.h"
#include "base/escape.h"
#include "base/format.h"
#include "base/hash.h"
#include "base/ratelimit.h"
#include "os/clock.h"
#include "os/warnings.h"
#include <ctype.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define LINE_MAX_BYTES 1024
#define NOTE_BYTES 64 /* of them, for what is said of lines that are left out */
#define KINDS 256
#define KIND_LETTERS 64

static atomic_int most = REPORT_INFO;

static const struct {
	const char *name;
	int priority; /* of syslog(3) */
} levels[] = {
	[REPORT_ERROR] = {"error", 3},
	[REPORT_WARN] = {"warn", 4},
	[REPORT_INFO] = {"info", 6},
	[REPORT_DEBUG] = {"debug", 7},
};

void report_level(enum report_level level)
{
	atomic_store_explicit(&most, (int)level, memory_order_relaxed);
}

/* A desktop session passes the variable on to every program, so it must be compared with standard
 * error.  getenv() is safe here: this program never changes its environment. */
bool report_uses_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	char own[48];
	struct stat st;

	if (!stream || fstat(STDERR_FILENO, &st) < 0)
		return false;
	(void)snprintf(own, sizeof(own), "%llu:%llu", (unsigned long long)st.st_dev,
		       (unsigned long long)st.st_ino);
	return strcmp(stream, own) == 0;
}

static size_t line_start(enum report_level level, char *line, size_t room)
{
	struct timespec now;
	struct tm t;
	char when[32] = "";
	int n;

	if (report_uses_journal()) {
		n = snprintf(line, room, "<%d>", levels[level].priority);
		return (size_t)n;
	}
	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (localtime_r(&now.tv_sec, &t))
		(void)strftime(when, sizeof(when), "%F %T", &t);
	n = snprintf(line, room, "%s.%03ld %-5s ", when, now.tv_nsec / 1000000, levels[level].name);
	return (size_t)n;
}

/* Whether a line is left out; *missed: how many like it were, since the last that was not. */
static bool is_too_many(enum report_level level, const char *text, size_t len, uint64_t *missed)
{
	static struct {
		uint64_t full_ms, missed;
	} kinds[REPORT_DEBUG * KINDS];
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	uint8_t words[KIND_LETTERS];
	size_t count = 0;

	for (size_t k = 0; k < len && count < sizeof(words); k++)
		if (isalpha((unsigned char)text[k]) && !isxdigit((unsigned char)text[k]))
			words[count++] = (uint8_t)text[k];
	const size_t kind =
		(size_t)level * KINDS + hash_xxh((struct bytes){words, count}, 0) % KINDS;
	(void)pthread_mutex_lock(&lock);
	const bool may = ratelimit_take(&kinds[kind].full_ms, REPORT_BURST, REPORT_EACH_MS,
					clock_usec() / 1000);
	*missed = kinds[kind].missed;
	kinds[kind].missed = may ? 0 : *missed + 1;
	(void)pthread_mutex_unlock(&lock);
	return !may;
}

__attribute__((format(printf, 3, 0))) static void
report_line(enum report_level level, bool for_events, const char *format, va_list ap)
{
	const bool for_log = (int)level <= atomic_load_explicit(&most, memory_order_relaxed);
	char text[LINE_MAX_BYTES], line[LINE_MAX_BYTES];
	int saved = errno;

	if (!for_log && !for_events)
		return;
	size_t start = line_start(level, line, sizeof(line));
	int n = vsnprintf(text, sizeof(text), format, ap);
	const struct bytes raw = {(const uint8_t *)text,
				  n < 0 ? 0 : MIN((size_t)n, sizeof(text) - 1)};
	size_t len = start + escape_text(raw, line + start, sizeof(line) - start - NOTE_BYTES);
	uint64_t missed = 0;
	const bool out = level < REPORT_DEBUG &&
			 atomic_load_explicit(&most, memory_order_relaxed) < REPORT_DEBUG &&
			 is_too_many(level, line + start, len - start, &missed);
	errno = saved;
	if (out && missed)
		return;
	if (out)
		len += (size_t)snprintf(line + len, NOTE_BYTES,
					" (most similar lines are omitted from now on)");
	else if (missed)
		len += (size_t)snprintf(
			line + len, NOTE_BYTES, " (%.50s omitted)",
			format_count(missed, "similar line was", "similar lines were").text);
	if (for_events)
		warnings_add(level == REPORT_ERROR, line + start);
	line[len++] = '\n';
	if (for_log)
		(void)!write(STDERR_FILENO, line, len); /* there is nobody left to tell */
	errno = saved;
}

void report(enum report_level level, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	report_line(level, level <= REPORT_WARN, format, ap);
	va_end(ap);
}

void report_alert(const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	report_line(REPORT_WARN, false, format, ap);
	va_end(ap);
}

enum err report_sys(const char *what, const char *path)
{
	int number = errno;
	char text[128];

	/* the GNU strerror_r, which is safe from any thread */
	report(REPORT_ERROR, "cannot %s%s%s: %s", what, path ? " " : "", path ? path : "",
	       strerror_r(number, text, sizeof(text)));
	switch (number) {
	case ENOSPC:
	case EDQUOT:
		return fail(ERR_NOSPC);
	case ENOMEM:
		return fail(ERR_NOMEM);
	case ENOENT:
		return fail(ERR_NOENT);
	case EEXIST:
		return fail(ERR_EXIST);
	default:
		return fail(ERR_IO);
	}
}
