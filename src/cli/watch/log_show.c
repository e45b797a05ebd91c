// SPDX-License-Identifier: MIT
/*
 * log_show.c - see log_show.h
 *
 * A daemon that a command starts logs to a file, and one that systemd starts logs to the journal.
 * A device can change between the two at any time, so both are read.
 */
#include "cli/watch/log_show.h"
#include "base/escape.h"
#include "cli/client/client.h"
#include "cli/mounts/unit_file.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "cli/watch/dir_watch.h"
#include "cli/watch/log_file.h"
#include "cli/watch/log_journal.h"
#include "mount/letgo.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/inotify.h>

struct log {
	const struct log_options *options;
	struct paths paths;
	struct log_file file;
	struct log_journal journal;
	bool uses_journal;
};

static void print_json(const struct log_entry *entry)
{
	const size_t size = strlen(entry->text) * ESCAPE_CHAR_MAX + 1;
	char *safe = malloc(size);

	if (!safe)
		return;
	(void)escape_text(bytes_text(entry->text), safe, size);
	json_auto_t *object = json_pack("{s:I, s:s, s:s}", "time_ms", (json_int_t)entry->time_ms,
					"level", entry->level, "text", safe);

	output_json_line(object);
	free(safe);
}

static void print_entry(const struct log_entry *entry)
{
	const enum colour colour = strcmp(entry->level, "error") == 0  ? COLOUR_RED
				   : strcmp(entry->level, "warn") == 0 ? COLOUR_YELLOW
								       : COLOUR_DIM;

	if (output_is_json()) {
		print_json(entry);
		return;
	}
	if (entry->level[0])
		(void)printf("%s%s %-5s%s ", terminal_colour(stdout, colour),
			     wording_time((uint64_t)entry->time_ms).text, entry->level,
			     terminal_colour(stdout, COLOUR_NONE));
	output_say("%s", entry->text);
}

/* Merge two lists by time, print the last `lines` entries, and empty both lists. */
static void print_merged(struct log_lines *a, struct log_lines *b, uint64_t lines)
{
	uint32_t i = 0, k = 0;

	for (uint64_t left = (uint64_t)a->count + b->count; left; left--) {
		const bool from_a =
			k == b->count || (i < a->count && a->at[i].time_ms <= b->at[k].time_ms);
		const struct log_entry *entry = from_a ? &a->at[i++] : &b->at[k++];

		if (left <= lines)
			print_entry(entry);
	}
	log_lines_clear(a);
	log_lines_clear(b);
	(void)fflush(stdout);
}

/* The journal does not say which device of a user has written an entry.  A device with a home of
 * its own is taken to log there only if it has a unit, or no log file. */
static bool may_use_journal(const struct log *log)
{
	char unit[PATHS_MAX];

	unit_file_path(&log->paths, unit);
	return !getenv("PEERFS_HOME") || access(unit, F_OK) == 0 || log->file.current.fd < 0;
}

/* Find the systemd unit in which the daemon runs.  Returns false if it runs in no peerfs unit. */
static bool find_unit(const struct paths *p, char ret[256])
{
	char path[64], groups[2048] = "";

	(void)snprintf(path, sizeof(path), "/proc/%ld/cgroup", letgo_process(p));
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || read(fd, groups, sizeof(groups) - 1) <= 0)
		return false;
	const char *last = strrchr(groups, '/');

	return last && sscanf(last, "/%255[^\n]", ret) == 1 && strncmp(ret, "peerfs", 6) == 0 &&
	       strstr(ret, ".service");
}

/* Say why the journal has given no entries, if it should have. */
static enum exits explain_silence(const struct log *log, bool file_is_empty)
{
	char unit[256];

	if (log->options->unit)
		return client_fail(EXIT_NO_SUCH,
				   "the journal has no entries of \"%s\" that this user may read. "
				   "Check the name, and run the command as root.",
				   log->options->unit);
	if (find_unit(&log->paths, unit))
		return client_fail(
			EXIT_REFUSED,
			"the daemon logs to the systemd journal, where this user sees no "
			"entries. As root, run: %s%s",
			strcmp(unit, UNIT_NAME) == 0 ? "journalctl --identifier peerfsd"
						     : "peerfs log --unit ",
			strcmp(unit, UNIT_NAME) == 0 ? "" : output_quote(unit));
	if (file_is_empty)
		output_warn(
			"the log is empty. For a system unit, run as root: peerfs log --unit NAME");
	return EXIT_DONE;
}

static enum exits print_tail(struct log *log)
{
	struct log_lines from_file = {0}, from_journal = {0};
	const uint64_t lines = log->options->lines;

	if (!log->options->unit)
		log_file_read(&log->file, &from_file);
	if (log->uses_journal) /* one entry shows that the journal can be read */
		log_journal_tail(&log->journal, MAX(lines, 1U), &from_journal);
	const bool file_is_empty = lines && !from_file.count, is_silent = !from_journal.count;

	print_merged(&from_file, &from_journal, lines);
	return is_silent && log->uses_journal ? explain_silence(log, file_is_empty) : EXIT_DONE;
}

static enum exits follow(struct log *log)
{
	struct log_lines from_file = {0}, from_journal = {0};
	auto_fd changes = -1;
	const enum exits x = log->options->unit ? EXIT_DONE : dir_watch_open(&changes);

	if (x)
		return x;
	if (log->uses_journal)
		log_journal_follow(&log->journal);
	for (;;) {
		struct pollfd p[] = {{.fd = STDOUT_FILENO},
				     {.fd = log->journal.output.fd, .events = POLLIN},
				     {.fd = changes, .events = POLLIN}};

		if (changes >= 0) {
			dir_watch_arm(changes, log->paths.data, IN_MODIFY);
			log_file_read(&log->file, &from_file);
		}
		print_merged(&from_file, &from_journal, UINT64_MAX);
		if (changes < 0 && log->journal.output.fd < 0)
			return client_fail(EXIT_FAILED,
					   "cannot follow the journal: journalctl has ended");
		if (ferror(stdout) || (poll(p, ARRAY_LEN(p), -1) > 0 && p[0].revents))
			return EXIT_DONE;
		if (p[1].revents)
			log_journal_read(&log->journal, &from_journal);
	}
}

enum exits log_show(const struct log_options *options)
{
	static struct log log; /* too large for the stack */

	log.options = options;
	log.journal.unit = options->unit;
	log.file.old.fd = log.file.current.fd = log.journal.output.fd = -1;
	enum exits x = options->unit ? EXIT_DONE : client_paths(&log.paths);

	if (!x && !options->unit)
		x = log_file_open(&log.file, &log.paths, options->lines);
	log.uses_journal = !x && (options->unit || may_use_journal(&log));
	if (!x)
		x = print_tail(&log);
	if (!x && options->follow)
		x = follow(&log);
	log_journal_close(&log.journal);
	log_file_close(&log.file);
	return x;
}
