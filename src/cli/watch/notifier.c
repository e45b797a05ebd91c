// SPDX-License-Identifier: MIT
/*
 * notifier.c - see notifier.h
 *
 * A burst ends after QUIET_MS without an event, or after BURST_MS.  The summary is made of our own
 * words.  Names from other devices appear only in the body, which follows "--".  notify-send
 * interprets backslash escapes in the body and the desktop interprets markup, so both are escaped.
 * Another program gets the summary and the body as plain text, with control characters escaped.
 */
#include "cli/watch/notifier.h"
#include "base/escape.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/field.h"
#include "os/program.h"
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define QUIET_MS 2000
#define BURST_MS 30000
#define SPACING_MS 10000 /* at least, between two notifications */
#define DESKTOP_LINES 4
#define PROGRAM_LINES 100
#define LINE_BYTES 300

static const struct {
	const char *type, *singular, *plural;
} types[NOTIFIER_TYPES] = {
	{"problem", "problem", "problems"},
	{"error", "error", "errors"},
	{"alert", "alert", "alerts"},
	{"conflict", "conflict", "conflicts"},
	{"claim", "broken claim", "broken claims"},
	{"locked", "locked file", "locked files"},
	{"joined", "new device", "new devices"},
	{"watching", NULL, NULL},
};

static enum exits find_program(struct notifier *n, const char *program)
{
	(void)snprintf(n->program, sizeof(n->program), "%s", program);
	if (program[0] && (strchr(program, '/') ? access(n->program, X_OK) == 0
						: program_find(program, n->program)))
		return EXIT_DONE;
	return client_fail(
		EXIT_USAGE,
		"invalid --notify-with \"%s\": give an executable file, without arguments",
		program);
}

enum exits notifier_init(struct notifier *n, const char *program)
{
	*n = (struct notifier){.child_fd = -1, .is_desktop = !program};
	if (program)
		return find_program(n, program);
	if (program_find("notify-send", n->program))
		return EXIT_DONE;
	return client_fail(EXIT_FAILED,
			   "cannot send notifications: notify-send is not installed. On Debian, "
			   "run: apt install libnotify-bin");
}

static unsigned lines_max(const struct notifier *n)
{
	return n->is_desktop ? DESKTOP_LINES : PROGRAM_LINES;
}

static void append_escaped(struct notifier *n, const char *text)
{
	char safe[LINE_BYTES];

	(void)escape_text(bytes_text(text), safe, sizeof(safe));
	if (!n->is_desktop) {
		wr_bytes(&n->body, bytes_text(safe));
		return;
	}
	for (const char *at = safe; *at; at++) {
		const char *replacement = *at == '&'    ? "&amp;"
					  : *at == '<'  ? "&lt;"
					  : *at == '>'  ? "&gt;"
					  : *at == '\\' ? "\\\\"
							: (char[]){*at, 0};

		wr_bytes(&n->body, bytes_text(replacement));
	}
}

void notifier_add(struct notifier *n, const json_t *event)
{
	size_t i = 0;

	while (i < NOTIFIER_TYPES && !field_is(event, "type", types[i].type))
		i++;
	if (i == NOTIFIER_TYPES)
		return;
	n->last_ms = clock_usec() / 1000;
	n->first_ms = n->total ? n->first_ms : n->last_ms;
	n->counts[i]++;
	if (++n->total > lines_max(n))
		return;
	wr_bytes(&n->body, bytes_text(n->total > 1 ? "\n" : ""));
	if (field_text(event, "folder")[0]) {
		append_escaped(n, field_text(event, "folder"));
		wr_bytes(&n->body, bytes_text(": "));
	}
	append_escaped(n, field_text(event, "text"));
	if (field_is(event, "type", "problem"))
		wr_bytes(&n->body, bytes_text(". Run: peerfs status"));
}

static void summarize(const struct notifier *n, struct wr *summary)
{
	const char *separator = ": ";

	wr_bytes(summary, bytes_text("peerfs"));
	for (size_t i = 0; i < NOTIFIER_TYPES; i++) {
		if (!n->counts[i] || !types[i].singular)
			continue;
		wr_bytes(summary, bytes_text(separator));
		wr_bytes(summary,
			 bytes_text(format_count(n->counts[i], types[i].singular, types[i].plural)
					    .text));
		separator = ", ";
	}
	wr_u8(summary, 0);
}

static void set_locale(void)
{
	(void)setenv("LC_ALL", "C.UTF-8", 1); /* the encoding of the arguments */
}

static pid_t start_program(const struct notifier *n, const char *summary)
{
	const char *body = (const char *)n->body.at;
	const char *argv[] = {n->program, "--app-name=peerfs", "--", summary, body, NULL};
	const char *plain[] = {n->program, summary, body, NULL};

	return program_start(n->is_desktop ? argv : plain,
			     (int[]){STDIN_FILENO, STDERR_FILENO, STDERR_FILENO}, set_locale);
}

static void send_burst(struct notifier *n)
{
	struct wr summary = {0};

	summarize(n, &summary);
	if (n->total > lines_max(n)) {
		wr_bytes(&n->body, bytes_text("\nand "));
		wr_bytes(&n->body, bytes_text(format_number(n->total - lines_max(n)).text));
		wr_bytes(&n->body, bytes_text(" more"));
	}
	wr_u8(&n->body, 0);
	n->child = summary.bad || n->body.bad ? -1 : start_program(n, (char *)summary.at);
	n->has_failed |= n->child < 0;
	if (n->child < 0)
		output_warn("cannot run %s: %s", n->program, strerror(errno));
	else
		n->child_fd = (int)syscall(SYS_pidfd_open, n->child, 0);
	wr_fini(&summary);
	wr_fini(&n->body);
	memset(n->counts, 0, sizeof(n->counts));
	n->total = 0;
}

/* Collect the program if it has ended.  Returns false if it is still running. */
static bool reap(struct notifier *n)
{
	int status = 0;

	if (n->child > 0 && waitpid(n->child, &status, n->child_fd >= 0 ? WNOHANG : 0) == 0)
		return false;
	n->has_failed |= status != 0;
	if (status)
		output_warn("%s has failed%s", n->program,
			    n->is_desktop ? ". Run this command in a desktop session." : "");
	if (n->child_fd >= 0)
		(void)close(n->child_fd);
	n->child = n->child_fd = -1;
	return true;
}

int notifier_work(struct notifier *n, bool expects_more)
{
	const uint64_t now_ms = clock_usec() / 1000;
	const uint64_t end_ms =
		MIN(n->last_ms + (expects_more ? BURST_MS : QUIET_MS), n->first_ms + BURST_MS);
	const uint64_t due_ms = MAX(end_ms, n->sent_ms ? n->sent_ms + SPACING_MS : 0);

	if (!reap(n) || !n->total)
		return -1;
	if (now_ms < due_ms)
		return (int)(due_ms - now_ms);
	send_burst(n);
	n->sent_ms = now_ms;
	return -1;
}

enum notifier_outcome notifier_take_outcome(struct notifier *n)
{
	const bool has_failed = n->has_failed;

	if (n->total || n->child > 0)
		return NOTIFIER_BUSY;
	n->has_failed = false;
	return has_failed ? NOTIFIER_FAILED : NOTIFIER_DELIVERED;
}

void notifier_fini(struct notifier *n)
{
	if (n->child_fd >= 0)
		(void)close(n->child_fd);
	wr_fini(&n->body);
}
