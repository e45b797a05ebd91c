// SPDX-License-Identifier: MIT
/* cmd_watch.c - the commands that show activity, events, the log and metrics */
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/families.h"
#include "cli/watch/event_stream.h"
#include "cli/watch/exporter.h"
#include "cli/watch/log_show.h"
#include "cli/watch/top.h"

#define INTERVAL_MIN_MS 100
#define LOG_LINES 100

static enum exits run_top(const struct call *call)
{
	const char *interval = command_value(call, "interval"), *why;
	uint64_t ms = VALUES_SECOND;

	if (interval && !values_duration(interval, VALUES_SECOND, &ms, &why))
		return command_misuse(call->command, "invalid --interval \"%s\": %s", interval,
				      why);
	if (ms < INTERVAL_MIN_MS || ms > VALUES_HOUR)
		return command_misuse(call->command, "--interval must be between 0.1s and 1h");
	return top_run(&(struct top_options){.folder = command_arg(call, 0),
					     .interval_ms = (int)ms,
					     .once = command_flag(call, "once")});
}

static enum exits run_events(const struct call *call)
{
	const char *program = command_value(call, "notify-with");
	const struct event_options options = {.folder = command_arg(call, 0),
					      .notify = program || command_flag(call, "notify"),
					      .only_changes = command_flag(call, "changes"),
					      .program = program};

	if (options.only_changes && (options.folder || options.notify))
		return command_misuse(
			call->command,
			"--changes cannot be used with a folder or with notifications");
	return event_stream_run(&options);
}

static enum exits run_log(const struct call *call)
{
	const char *lines = command_value(call, "lines"), *why;
	struct log_options options = {.lines = LOG_LINES,
				      .follow = command_flag(call, "follow"),
				      .unit = command_value(call, "unit")};

	if (lines && strcmp(lines, "all") == 0)
		options.lines = UINT64_MAX;
	else if (lines && !values_count(lines, &options.lines, &why))
		return command_misuse(call->command, "invalid --lines \"%s\": %s", lines, why);
	return log_show(&options);
}

static enum exits run_metrics(const struct call *call)
{
	assert(!command_flag(call, "listen") &&
	       !command_flag(call, "serve")); /* server_command.h */
	return exporter_print();
}

static const struct command_option top_options[] = {
	{"interval", "TIME", "Measure the rates over this time (default: 1s)"},
	{"once", NULL, "Print one sample, also on a terminal"},
	{0},
};

static const struct command_option events_options[] = {
	{"notify", NULL, "Also show desktop notifications, with notify-send"},
	{"notify-with", "PROGRAM", "Notify by running PROGRAM SUMMARY BODY"},
	{"changes", NULL, "Only report that the state of files may have changed"},
	{0},
};

static const struct command_option log_options[] = {
	{"follow", NULL, "Keep printing new lines (short: -f)"},
	{"lines", "N", "Print the last N lines, or all (short: -n; default: 100)"},
	{"unit", "NAME", "Show a systemd system unit instead of this computer"},
	{0},
};

static const struct command_option metrics_options[] = {
	{"serve", NULL, "Serve them at http://127.0.0.1:27183/metrics"},
	{"listen", "ADDRESS", "Serve them at another PORT or HOST:PORT"},
	{0},
};

const struct command cmd_watch_commands[] = {
	{
		.name = "top",
		.arguments = "[FOLDER]",
		.summary = "Show transfers, rates and waiting reads live",
		.details = "Press q to quit. Without a terminal, or with --json, it prints one "
			   "sample.",
		.example = "peerfs top\n"
			   "peerfs top docs --once",
		.options = top_options,
		.run = run_top,
	},
	{
		.name = "events",
		.arguments = "[FOLDER]",
		.summary = "Report conflicts, alerts, joins and errors as they occur",
		.details = "It runs until it is interrupted, and waits for a daemon that is not "
			   "running. With --json, each event is one line.",
		.example = "peerfs events --notify\n"
			   "peerfs events docs --json",
		.options = events_options,
		.run = run_events,
	},
	{
		.name = "log",
		.summary = "Show the daemon's log",
		.details =
			"Reads the log file and the systemd journal, also when the daemon is not "
			"running.",
		.example = "peerfs log -f\n"
			   "peerfs log --lines all\n"
			   "sudo peerfs log --unit peerfs-helper",
		.options = log_options,
		.letters = "fn",
		.run = run_log,
	},
	{
		.name = "metrics",
		.summary = "Print or serve metrics for Prometheus",
		.details = "If the daemon is not running, the only metric is peerfs_up 0.",
		.example = "peerfs metrics\n"
			   "peerfs metrics --serve",
		.options = metrics_options,
		.run = run_metrics,
	},
	{0},
};
