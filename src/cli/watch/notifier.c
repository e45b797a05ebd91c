// SPDX-License-Identifier: MIT
/*
 * notifier.c - see notifier.h
 *
 * A burst ends after QUIET_MS without an event, or after BURST_MS.  The summary is made of our own
 * words.  Names from other devices appear only in the body, which follows "--".  notify-send
 * interprets backslash escapes in the body and the desktop interprets markup, so both are escaped.
 * Another program gets the summary and the body as plain text, with control characters escaped.
 *
 * I1  Alerts come first, and are not merged, shortened or crowded out by other events.
 * I2  A notification stays until it is closed, unless it has only notes.
 */
#include "cli/watch/notifier.h"
#include "base/escape.h"
#include "base/format.h"
#include "base/wr.h"
#include "cli/client/client.h"
#include "cli/status/digest.h"
#include "cli/term/output.h"
#include "cli/watch/desktop.h"
#include "os/caller.h"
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
#define LINE_BYTES 400
#define BODY_BYTES 60000 /* no line starts after this: the size of an argument is limited */
#define EVENTS_MAX 1000 /* of one type in a burst */

enum treatment {
	TREAT_IN_FULL, /* I1 */
	TREAT_MERGED, /* one line for each cause */
	TREAT_SINGLY,
};

/* The types, in the order of their lines. */
static const struct {
	const char *type, *singular, *plural;
	enum treatment treatment;
} types[NOTIFIER_TYPES] = {
	{"alert", "alert", "alerts", TREAT_IN_FULL},
	{"problem", "problem", "problems", TREAT_MERGED},
	{"error", "error", "errors", TREAT_MERGED},
	{"conflict", "conflict", "conflicts", TREAT_SINGLY},
	{"claim", "broken claim", "broken claims", TREAT_SINGLY},
	{"locked", "locked file", "locked files", TREAT_SINGLY},
	{"joined", "new computer", "new computers", TREAT_MERGED},
	{"watching", NULL, NULL, TREAT_SINGLY},
};

struct notification {
	struct wr summary, body;
	uint64_t lines, messages; /* in the body, and in all */
	bool stays; /* I2 */
};

static enum exits find_program(struct notifier *n, const char *program)
{
	(void)snprintf(n->program, sizeof(n->program), "%s", program);
	/* access() would ask for the device's user, but root's program runs as root. */
	if (strchr(program, '/') && caller_is_other())
		return EXIT_DONE;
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
			   "cannot send notifications: notify-send is not installed. Install the "
			   "package libnotify (Debian and Ubuntu: libnotify-bin).");
}

static unsigned lines_max(const struct notifier *n)
{
	return n->is_desktop ? DESKTOP_LINES : PROGRAM_LINES;
}

static void append_for_desktop(struct wr *body, const char *safe)
{
	for (const char *at = safe; *at; at++) {
		const char *replacement = *at == '&'    ? "&amp;"
					  : *at == '<'  ? "&lt;"
					  : *at == '>'  ? "&gt;"
					  : *at == '\\' ? "\\\\"
							: (char[]){*at, 0};

		wr_bytes(body, bytes_text(replacement));
	}
}

static void append_escaped(const struct notifier *n, struct wr *body, const char *text,
			   size_t limit)
{
	struct bytes rest = bytes_text(text);
	char safe[ESCAPE_CHAR_MAX];

	for (const size_t start = body->len; rest.len && body->len - start < limit;) {
		(void)escape_next(&rest, safe);
		if (n->is_desktop)
			append_for_desktop(body, safe);
		else
			wr_bytes(body, bytes_text(safe));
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
	n->total++;
	if (!n->events[i])
		n->events[i] = json_array();
	if (json_array_size(n->events[i]) >= EVENTS_MAX ||
	    json_array_append_new(n->events[i], json_deep_copy(event)))
		n->dropped[i]++;
}

static void add_line(const struct notifier *n, struct notification *out, const json_t *message,
		     size_t limit)
{
	const char *folder = field_text(message, "folder");
	json_auto_t *prefix = folder[0] ? json_sprintf("%s: ", folder) : digest_prefix(message);

	wr_bytes(&out->body, bytes_text(out->lines++ ? "\n" : ""));
	if (prefix)
		append_escaped(n, &out->body, json_string_value(prefix), LINE_BYTES);
	append_escaped(n, &out->body, field_text(message, "text"), limit);
	if (field_is(message, "type", "problem"))
		wr_bytes(&out->body, bytes_text(". Run: peerfs status"));
}

static bool is_note(const json_t *event)
{
	return field_is(event, "severity", "note") || field_is(event, "type", "locked");
}

/* Add the events of one type to the summary and the body. */
static void add_type(const struct notifier *n, struct notification *out, size_t type)
{
	const bool is_full = types[type].treatment == TREAT_IN_FULL;
	json_auto_t *messages = types[type].treatment == TREAT_MERGED
					? digest_merge(n->events[type])
					: json_incref(n->events[type]);
	const uint64_t count = json_array_size(messages) + n->dropped[type];

	for (size_t i = 0; i < json_array_size(messages) && out->body.len < BODY_BYTES; i++)
		if (is_full || out->lines < lines_max(n))
			add_line(n, out, json_array_get(messages, i),
				 is_full ? BODY_BYTES : LINE_BYTES);
	if (count && types[type].singular) {
		wr_bytes(&out->summary, bytes_text(out->messages ? ", " : ": "));
		wr_bytes(&out->summary,
			 bytes_text(format_count(count, types[type].singular, types[type].plural)
					    .text));
	}
	out->messages += count;
	for (size_t i = 0; i < json_array_size(n->events[type]); i++)
		out->stays |= !is_note(json_array_get(n->events[type], i));
}

static void compose(const struct notifier *n, struct notification *out)
{
	wr_bytes(&out->summary, bytes_text("peerfs"));
	for (size_t type = 0; type < NOTIFIER_TYPES; type++)
		add_type(n, out, type);
	assert(out->lines <= out->messages);
	if (out->messages > out->lines) {
		wr_bytes(&out->body, bytes_text("\nand "));
		wr_bytes(&out->body, bytes_text(format_number(out->messages - out->lines).text));
		wr_bytes(&out->body, bytes_text(" more"));
	}
	wr_u8(&out->summary, 0);
	wr_u8(&out->body, 0);
}

static void clear_burst(struct notifier *n)
{
	for (size_t type = 0; type < NOTIFIER_TYPES; type++) {
		json_decref(n->events[type]);
		n->events[type] = NULL;
		n->dropped[type] = 0;
	}
	n->total = 0;
}

static void prepare_program(void)
{
	caller_restore();
	(void)setenv("LC_ALL", "C.UTF-8", 1); /* the encoding of the arguments */
}

static pid_t start_program(const struct notifier *n, const struct notification *out)
{
	const char *summary = (const char *)out->summary.at, *body = (const char *)out->body.at;

	if (n->is_desktop)
		return desktop_notify(n->program, summary, body, out->stays);
	return program_start((const char *[]){n->program, summary, body, NULL},
			     (int[]){STDIN_FILENO, STDERR_FILENO, STDERR_FILENO}, prepare_program);
}

static void send_burst(struct notifier *n)
{
	struct notification out = {0};

	compose(n, &out);
	n->child = out.summary.bad || out.body.bad ? -1 : start_program(n, &out);
	n->has_failed |= n->child < 0;
	if (n->child < 0)
		output_warn("cannot run %s: %s", n->program, strerror(errno));
	else
		n->child_fd = (int)syscall(SYS_pidfd_open, n->child, 0);
	wr_fini(&out.summary);
	wr_fini(&out.body);
	clear_burst(n);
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
	clear_burst(n);
}
