// SPDX-License-Identifier: MIT
/* log_journal.c - see log_journal.h */
#include "cli/watch/log_journal.h"
#include "cli/mounts/unit_file.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/program.h"
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/prctl.h>
#include <unistd.h>

struct words {
	char *at[32];
	size_t count;
};

__attribute__((format(printf, 2, 3))) static void add(struct words *w, const char *format, ...)
{
	va_list args;

	assert(w->count + 1 < ARRAY_LEN(w->at));
	va_start(args, format);
	if (vasprintf(&w->at[w->count++], format, args) < 0)
		_exit(EXIT_FAILED);
	va_end(args);
}

/* Select this user's daemons, the commands of their units, and what systemd says about those. */
static void add_matches(struct words *w)
{
	static const char *const own[] = {"SYSLOG_IDENTIFIER=peerfsd",
					  "_SYSTEMD_USER_UNIT=" UNIT_NAME, "USER_UNIT=" UNIT_NAME};
	const struct passwd *user = getpwuid(geteuid());

	for (size_t i = 0; i < ARRAY_LEN(own); i++) {
		if (i)
			add(w, "+");
		add(w, "_UID=%u", (unsigned)geteuid());
		add(w, "%s", own[i]);
	}
	if (!user)
		return;
	add(w, "+");
	add(w, "_SYSTEMD_UNIT=peerfs@%s.service", user->pw_name);
	add(w, "+");
	add(w, "_PID=1");
	add(w, "UNIT=peerfs@%s.service", user->pw_name);
}

static void end_with_parent(void)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
}

/* Run journalctl for the last *lines entries, or to follow if lines is NULL. */
static void start(struct log_journal *j, const uint64_t *lines)
{
	struct words w = {.count = 0};
	int ends[2];

	j->output = (struct log_reader){.fd = -1};
	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	add(&w, "journalctl");
	add(&w, "--quiet");
	add(&w, "--all");
	add(&w, "--output=json");
	add(&w, "--output-fields=MESSAGE,PRIORITY");
	if (lines && *lines <= INT32_MAX)
		add(&w, "--lines=%d", (int)*lines);
	if (!lines) {
		add(&w, "--follow");
		add(&w, "--no-tail");
	}
	if (!lines && j->cursor[0])
		add(&w, "--after-cursor=%s", j->cursor);
	else if (!lines)
		add(&w, "--since=@%lld.%03d", (long long)(j->opened_ms / 1000),
		    (int)(j->opened_ms % 1000));
	if (j->unit)
		add(&w, "--unit=%s", j->unit);
	else
		add_matches(&w);
	j->child =
		program_start((const char *const *)w.at, (int[]){-1, ends[1], -1}, end_with_parent);
	(void)close(ends[1]);
	j->output.fd = ends[0];
	while (w.count)
		free(w.at[--w.count]);
}

struct parser {
	struct log_journal *journal;
	struct log_lines *list;
};

static void parse_entry(void *parser, struct bytes line)
{
	static const char *const levels[] = {"error", "error", "error", "error",
					     "warn",  "info",  "info",  "debug"};
	const struct parser *p = parser;
	json_t *entry = json_loadb((const char *)line.at, line.len, 0, NULL);
	const json_t *message = json_object_get(entry, "MESSAGE");
	const unsigned priority = (unsigned)(field_text(entry, "PRIORITY")[0] - '0');
	struct wr text = {0};

	if (!entry)
		return;
	wr_bytes(&text, bytes_text(field_text(entry, "MESSAGE")));
	for (size_t i = 0; i < json_array_size(message); i++) /* unprintable text comes as bytes */
		wr_u8(&text, (uint8_t)json_integer_value(json_array_get(message, i)));
	log_lines_add(p->list, strtoll(field_text(entry, "__REALTIME_TIMESTAMP"), NULL, 10) / 1000,
		      priority < ARRAY_LEN(levels) ? levels[priority] : "info", wr_view(&text));
	(void)snprintf(p->journal->cursor, sizeof(p->journal->cursor), "%s",
		       field_text(entry, "__CURSOR"));
	wr_fini(&text);
	json_decref(entry);
}

void log_journal_read(struct log_journal *j, struct log_lines *list)
{
	if (!log_lines_read(&j->output, parse_entry, &(struct parser){j, list}))
		log_journal_close(j);
}

void log_journal_tail(struct log_journal *j, uint64_t lines, struct log_lines *list)
{
	j->opened_ms = clock_wall_ms();
	start(j, &lines);
	while (j->output.fd >= 0)
		log_journal_read(j, list);
}

void log_journal_follow(struct log_journal *j)
{
	start(j, NULL);
}

void log_journal_close(struct log_journal *j)
{
	log_lines_close(&j->output);
	if (j->child > 0 && kill(j->child, SIGTERM) == 0)
		(void)program_wait(j->child);
	j->child = 0;
}
