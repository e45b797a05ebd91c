// SPDX-License-Identifier: MIT
/*
 * wait_ready.c - see wait_ready.h
 *
 * Each round has two requests.  "wait" flushes the earlier writes, fetches, and needs a fresh
 * answer from a member.  The verdict of "status" then decides, because only the command knows about
 * errors and hidden work.  Once the flush has ended, that verdict disregards the later writes.
 *
 * A change that has not crossed to or from a guest does not keep this computer on.  The command
 * only gives the exchange a moment, so that it can name what has not crossed.
 */
#include "cli/contents/wait_ready.h"
#include "base/escape.h"
#include "cli/client/client.h"
#include "cli/health/assess.h"
#include "cli/status/show_crossing.h"
#include "cli/status/show_ready.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"
#include <poll.h>

#define LINE_BYTES 70
#define ROUND_MS 200 /* at least, if the daemon has nothing to wait for */
#define CROSSING_MS 30000 /* for a guest's exchange, once everything else is ready */

static enum exits ask_daemon(const char *path, json_t **reply, struct waiting_limit *limit)
{
	json_auto_t *previous = *reply;
	json_t *parameters = json_pack("{s:s, s:O*}", "what", "ready", "began_usec",
				       json_object_get(previous, "began_usec"));

	*reply = NULL;
	if (limit->deadline_usec != UINT64_MAX)
		field_set_number(parameters, "timeout_ms",
				 (uint64_t)clock_timeout_ms(limit->deadline_usec));
	return waiting_ask("wait", path ? client_path(parameters, "path", path) : parameters, limit,
			   reply);
}

static void select_folder(json_t *status, const char *name)
{
	json_t *folders = json_object_get(status, "folders");

	(void)json_array_clear(json_object_get(status, "unopened"));
	for (size_t i = json_array_size(folders); i-- > 0;)
		if (!field_is(json_array_get(folders, i), "name", name))
			(void)json_array_remove(folders, i);
}

/* Set "ready" in an answer of "metrics", for the folders that a reply of "wait" is about. */
static void judge(json_t *status, const json_t *reply)
{
	json_t *folder;
	size_t i;

	if (json_object_get(reply, "folder"))
		select_folder(status, field_text(reply, "folder"));
	json_decref(assess_unattended(status, NULL));
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		(void)show_ready_set_folder(folder, field_flag(reply, "done"));
	}
	show_ready_set_computer(status);
}

/* The text may have the name of a file, and must fit on one line. */
static void show_progress(const struct progress *bar, const char *text)
{
	char line[LINE_BYTES];

	(void)escape_text(bytes_text(text), line, sizeof(line));
	progress_show_text(bar, line);
}

/* Return true if a folder lacks only a count of its files.  A monitor waits long for the next. */
static bool awaits_count(const json_t *status)
{
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *pending = json_object_get(json_array_get(folders, i), "pending");

		if (json_is_false(json_object_get(pending, "counted")) &&
		    !field_number(pending, "files"))
			return true;
	}
	return false;
}

/* Return true if it is worth waiting for a guest's exchange.  *ready_ms starts as 0. */
static bool awaits_crossing(const json_t *status, int64_t *ready_ms)
{
	if (!*ready_ms)
		*ready_ms = clock_wall_ms();
	return clock_wall_ms() - *ready_ms < CROSSING_MS &&
	       show_crossing_is_under_way(status, *ready_ms);
}

enum exits wait_ready_run(const char *path, struct waiting_limit *limit)
{
	struct progress bar = progress_start("Waiting");
	json_auto_t *reply = NULL, *status = NULL;
	const json_t *ready = NULL;
	int64_t ready_ms = 0;
	enum exits x;

	for (;;) {
		const bool is_urgent = awaits_count(status);

		json_decref(status);
		status = NULL;
		x = ask_daemon(path, &reply, limit);
		if (!x)
			x = waiting_ask("metrics", json_pack("{s:b}", "fresh", is_urgent), limit,
					&status);
		if (x)
			break;
		judge(status, reply);
		ready = json_object_get(status, "ready");
		if (field_is(ready, "state", "ready") && field_flag(reply, "done") &&
		    !awaits_crossing(status, &ready_ms))
			break;
		if (field_flag(ready, "needs_user") || clock_usec() >= limit->deadline_usec)
			break;
		show_progress(&bar, field_text(ready, "text"));
		if (field_flag(reply, "done"))
			(void)poll(NULL, 0, ROUND_MS);
	}
	progress_end(&bar);
	if (x == EXIT_TIME)
		return client_fail(x, "timed out: the daemon has not answered. Run: peerfs status");
	if (x)
		return x;
	show_crossing_warn(status);
	if (field_flag(ready, "needs_user"))
		return client_fail(EXIT_FALSE, "not ready: %s. Run: peerfs status",
				   field_text(ready, "text"));
	if (field_is(ready, "state", "quiet") && !field_flag(reply, "done"))
		return client_fail(EXIT_TIME, "timed out: no computer has answered. %s",
				   field_text(ready, "text"));
	if (!field_is(ready, "state", "ready"))
		return client_fail(EXIT_TIME, "timed out: %s. Run: peerfs status",
				   field_text(ready, "text"));
	if (!field_flag(reply, "done"))
		return client_fail(EXIT_TIME,
				   "timed out: no computer has answered. Run: peerfs peers");
	return EXIT_DONE;
}
