// SPDX-License-Identifier: MIT
/*
 * event_stream.c - see event_stream.h
 *
 * On each connection, the daemon first sends all current conditions.  Those of the first connection
 * are only counted.  Those of a later one are compared with the known ones, so a restart neither
 * repeats an event nor loses a condition that arose before this command had reconnected.
 *
 * Problems are found here, as status finds them: after each round of the daemon, at a limited rate,
 * and whenever reminders.c asks for it.
 *
 * The tray shows the verdict of the same assessment.  Its tick must not outlast a save, so the
 * rests are short while it is shown.  A daemon that hangs sends no rounds, so it is then asked
 * every few seconds.  Each answer renews the tick.
 */
#include "cli/watch/event_stream.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/health/assess.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "cli/watch/dir_watch.h"
#include "cli/watch/event_text.h"
#include "cli/watch/notifier.h"
#include "cli/watch/reminders.h"
#include "cli/watch/sample.h"
#include "cli/watch/tray.h"
#include "os/clock.h"
#include "os/field.h"
#include <poll.h>
#include <unistd.h>

#define RETRY_MS 1000 /* after a daemon has hung up without a round */
#define ASSESS_TIMEOUT_MS 10000
#define REST_FACTOR 200 /* the pause after an assessment, as a multiple of its duration */
#define REST_MIN_MS 1000
#define REST_MAX_MS 10000
#define TICK_REST_FACTOR 20 /* the same while the tray shows the tick */
#define TICK_REST_MAX_MS 400
#define QUIET_REST_MAX_MS 3000
#define PROBE_MS 2000
#define SCAN_TIMEOUT_MS 2000

struct stream {
	const struct event_options *options;
	struct paths paths;
	struct ctl daemon; /* fd -1: not connected */
	int changes; /* of the socket's directory */
	struct notifier notifier;
	struct tray tray;
	uint64_t probe_ms; /* monotonic: when to check that the daemon still answers */
	struct reminders reminders;
	char mute[CONF_TEXT]; /* the setting */
	uint64_t rested_ms; /* monotonic: the end of the pause after an assessment */
	bool has_changed; /* the last assessment may be outdated */
	json_t *known; /* key -> condition */
	json_t *ended; /* the same, for those that end with this round */
	json_t *folders; /* of the previous round; NULL before the first */
	bool is_synced; /* this connection has had a round */
	bool was_down; /* "disconnected" was the last word about the daemon */
};

/* ---- output ---- */

static void print_text(const json_t *event)
{
	const bool has_command_in_text = json_object_get(event, "undo") != NULL;
	const json_t *commands = has_command_in_text ? NULL : json_object_get(event, "commands");
	const char *type = field_text(event, "type"), *folder = field_text(event, "folder");
	const char *first = json_string_value(json_array_get(commands, 0));
	const char *second = json_string_value(json_array_get(commands, 1));
	const enum colour colour = strcmp(type, "error") == 0 ? COLOUR_RED
				   : first || has_command_in_text || strcmp(type, "warning") == 0
					   ? COLOUR_YELLOW
					   : COLOUR_DIM;

	(void)printf("%s%.19s %-12s%s ", terminal_colour(stdout, colour),
		     wording_time(field_number(event, "time_ms")).text, type,
		     terminal_colour(stdout, COLOUR_NONE));
	output_say("%s%s%s%s%s%s%s", folder, folder[0] ? ": " : "", field_text(event, "text"),
		   first ? ". Run: " : "", first ? first : "", second ? ", or: " : "",
		   second ? second : "");
}

static bool is_wanted(const struct stream *s, const json_t *about)
{
	return !s->options->folder || !json_object_get(about, "folder") ||
	       field_is(about, "folder", s->options->folder);
}

static uint64_t count_unresolved(const struct stream *s, bool with_quiet)
{
	const json_t *condition;
	uint64_t count = 0;
	const char *key;

	json_object_foreach(s->known, key, condition)
	{
		if (!is_wanted(s, condition) || field_is(condition, "condition", "member"))
			continue;
		count += with_quiet || !(event_text_is_quiet(condition, s->mute) ||
					 reminders_is_accident(condition));
	}
	return count;
}

static bool may_notify(const struct stream *s, const json_t *event)
{
	if (field_is(event, "type", "watching"))
		return field_number(event, "unresolved") && count_unresolved(s, false);
	return !event_text_is_quiet(event, s->mute);
}

/* Print an event.  Returns false if there is none, or if it concerns another folder. */
static bool print_event(const struct stream *s, const json_t *event)
{
	if (!event || !is_wanted(s, event))
		return false;
	if (output_is_json())
		output_json_line(event);
	else
		print_text(event);
	return true;
}

static void emit(struct stream *s, json_t *take_event)
{
	if (print_event(s, take_event) && s->options->notify && may_notify(s, take_event))
		notifier_add(&s->notifier, take_event);
	json_decref(take_event);
}

/* ---- messages ---- */

static bool lists_folder(const json_t *folders, const json_t *condition)
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		if (json_equal(json_array_get(folders, i), json_object_get(condition, "folder")))
			return true;
	return false;
}

static void on_began(struct stream *s, json_t *condition)
{
	const char *key = field_text(condition, "key");
	const json_t *old = json_object_get(s->known, key);
	const bool is_news =
		!old || field_number(condition, "began_ms") != field_number(old, "began_ms");
	/* The members of a folder that is new here have not just joined. */
	const bool is_baseline = !s->folders || (field_is(condition, "condition", "member") &&
						 !lists_folder(s->folders, condition));

	(void)json_object_set(s->known, key, condition);
	(void)json_object_del(s->ended, key);
	if (!is_news || is_baseline)
		return;
	json_auto_t *event = event_text_began(condition, s->known);

	if (reminders_is_accident(condition)) /* See notify_accidents(). */
		(void)print_event(s, event);
	else
		emit(s, json_incref(event));
}

static void emit_watching(struct stream *s, bool is_first)
{
	const uint64_t unresolved = is_first ? count_unresolved(s, true) : 0;
	json_t *event =
		unresolved
			? event_text_plain("watching", "%s unresolved. Run: peerfs status",
					   format_count(unresolved, "conflict, alert or error is",
							"conflicts, alerts or errors are")
						   .text)
			: event_text_plain("watching", "connected to the daemon");

	if (is_first)
		field_set_number(event, "unresolved", unresolved);
	emit(s, event);
}

static void on_round(struct stream *s, json_t *folders)
{
	const json_t *condition;
	const char *key;

	json_object_foreach(s->ended, key, condition)
	{
		if (lists_folder(folders, condition)) /* otherwise the whole folder is gone */
			emit(s, event_text_ended(condition));
		(void)json_object_del(s->known, key);
	}
	(void)json_object_clear(s->ended);
	if (!s->is_synced)
		emit_watching(s, !s->folders);
	json_decref(s->folders);
	s->folders = json_incref(folders);
	s->is_synced = s->has_changed = true;
	s->was_down = false;
}

static void on_gap(struct stream *s, uint64_t missed)
{
	json_t *event = event_text_plain(
		"gap", "events were not read in time, and some may be missing. Run: peerfs log");

	field_set_number(event, "missed_warnings", missed);
	emit(s, event);
}

static void on_logged(struct stream *s, const json_t *logged)
{
	/* Find the problem that an error has caused before its notification is sent. */
	if (field_flag(logged, "error"))
		s->rested_ms = MIN(s->rested_ms, clock_usec() / 1000 + REST_MIN_MS);
	emit(s, event_text_logged(logged));
}

static void on_change(struct stream *s, const json_t *message)
{
	if (!json_object_get(message, "changed"))
		return;
	emit(s, event_text_plain("changed", "the state of files may have changed"));
	s->is_synced = true;
	s->was_down = false;
}

static void on_message(struct stream *s, const json_t *message)
{
	const char *ended = field_text(message, "ended");

	if (s->options->only_changes)
		on_change(s, message);
	else if (json_object_get(message, "changed"))
		s->has_changed = true;
	else if (json_object_get(message, "began"))
		on_began(s, json_object_get(message, "began"));
	else if (ended[0])
		(void)json_object_set(s->ended, ended, json_object_get(s->known, ended));
	else if (json_object_get(message, "logged"))
		on_logged(s, json_object_get(message, "logged"));
	else if (json_object_get(message, "gap"))
		on_gap(s, field_number(message, "gap"));
	else if (json_object_get(message, "folders"))
		on_round(s, json_object_get(message, "folders"));
}

/* ---- problems ---- */

/* Return the milliseconds until the next assessment, or -1. */
static int time_to_assess(const struct stream *s)
{
	const uint64_t now_ms = clock_usec() / 1000;
	const uint64_t due_ms =
		s->has_changed ? MIN(s->rested_ms, s->reminders.due_ms) : s->reminders.due_ms;

	if (s->options->only_changes)
		return -1;
	if (s->daemon.fd < 0 || !s->is_synced)
		return -1;
	return due_ms > now_ms ? (int)(due_ms - now_ms) : 0;
}

/* A helper that is no keeper says only on request that it holds the uploads. */
static void ask_helpers(struct stream *s, const json_t *folders)
{
	const json_t *folder;
	struct ctl c;
	size_t i;

	json_array_foreach(folders, i, folder)
	{
		const json_t *pending = json_object_get(folder, "pending");
		json_t *answer = NULL;

		if (!field_number(pending, "files") ||
		    !field_is(json_object_get(pending, "receiver"), "state", "helper"))
			continue;
		if (ctl_connect_within(s->paths.socket, SCAN_TIMEOUT_MS, &c))
			return;
		if (!ctl_request(&c, "wait",
				 json_pack("{s:s, s:s}", "what", "scanned", "path",
					   field_text(folder, "name")),
				 -1))
			(void)!ctl_receive(&c, SCAN_TIMEOUT_MS, &answer);
		json_decref(answer);
		ctl_close(&c);
	}
}

static void update_tray(struct stream *s, const json_t *status, uint64_t cost_usec)
{
	const uint64_t now_ms = clock_usec() / 1000;

	tray_update(&s->tray, status);
	(void)tray_work(&s->tray);
	s->probe_ms = now_ms + PROBE_MS;
	if (tray_has_state(&s->tray, "ready"))
		s->rested_ms = now_ms +
			       MIN(cost_usec * TICK_REST_FACTOR / 1000, (uint64_t)TICK_REST_MAX_MS);
	if (tray_has_state(&s->tray, "quiet")) /* It may say that nothing is unsent. */
		s->rested_ms = MIN(s->rested_ms, now_ms + QUIET_REST_MAX_MS);
	if (!tray_has_state(&s->tray, "syncing"))
		return;
	s->has_changed = true; /* An upload can stall without a round. */
	ask_helpers(s, json_object_get(status, "folders"));
}

/* Returns the milliseconds until the next call, or -1. */
static int probe_daemon(struct stream *s)
{
	const uint64_t now_ms = clock_usec() / 1000;
	struct sample_failure failure;

	if (!tray_has_state(&s->tray, "ready"))
		return -1;
	if (now_ms < s->probe_ms)
		return (int)(s->probe_ms - now_ms);
	json_auto_t *peers = sample_take("peers", ASSESS_TIMEOUT_MS, &failure);

	s->probe_ms = now_ms + PROBE_MS;
	if (peers) {
		tray_renew(&s->tray);
		return PROBE_MS;
	}
	tray_update(&s->tray, NULL);
	s->has_changed = true;
	return 0;
}

static void assess(struct stream *s)
{
	const uint64_t began_usec = clock_usec();
	struct sample_failure failure;
	json_auto_t *facts = sample_take("metrics", ASSESS_TIMEOUT_MS, &failure);
	const uint64_t cost_usec = clock_usec() - began_usec;
	const uint64_t rest_ms = cost_usec * REST_FACTOR / 1000;
	json_auto_t *folders = facts ? assess_unattended(facts, NULL) : NULL;
	json_auto_t *events = reminders_update(&s->reminders, folders, s->mute);

	s->rested_ms = clock_usec() / 1000 + MIN(REST_MIN_MS + rest_ms, (uint64_t)REST_MAX_MS);
	s->has_changed = !facts || field_flag(facts, "outdated");
	update_tray(s, facts, cost_usec);
	for (size_t i = 0; i < json_array_size(events); i++)
		emit(s, json_incref(json_array_get(events, i)));
	(void)fflush(stdout);
}

static void notify_accidents(struct stream *s)
{
	const json_t *condition;
	const char *key;

	json_object_foreach(s->known, key, condition)
	{
		if (!reminders_is_accident(condition) || !is_wanted(s, condition))
			continue;
		if (event_text_is_quiet(condition, s->mute))
			continue;
		if (!reminders_take_accident(&s->reminders, condition))
			continue;
		json_auto_t *event = event_text_began(condition, s->known);

		notifier_add(&s->notifier, event);
	}
}

/* Return the earlier of two timeouts of poll(). */
static int earlier(int a_ms, int b_ms)
{
	return a_ms < 0 || (b_ms >= 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* Assess and notify, if that is due.  Returns the milliseconds until the next call, or -1. */
static int work(struct stream *s)
{
	if (time_to_assess(s) == 0)
		assess(s);
	if (s->options->notify && s->is_synced)
		notify_accidents(s);
	/* A logged error and the problem that it causes share one notification. */
	const int notify_ms = notifier_work(&s->notifier, s->reminders.expects_more);
	const enum notifier_outcome outcome = notifier_take_outcome(&s->notifier);

	if (outcome != NOTIFIER_BUSY)
		reminders_confirm(&s->reminders, outcome == NOTIFIER_DELIVERED);
	const int probe_ms = probe_daemon(s);
	const int tray_ms = tray_work(&s->tray);

	return earlier(earlier(notify_ms, time_to_assess(s)), earlier(probe_ms, tray_ms));
}

/* While the configuration is invalid, nothing is muted. */
static void read_mute(struct stream *s)
{
	char why[CONF_WHY];

	if (conf_get(s->paths.config, "device.mute", s->mute, sizeof(s->mute), why, sizeof(why)))
		s->mute[0] = 0;
}

/* While the configuration is invalid, the tray stays as it is. */
static void read_tray_setting(struct stream *s)
{
	char why[CONF_WHY], value[CONF_TEXT];

	if (!s->notifier.is_desktop || s->options->folder || s->options->only_changes)
		return;
	if (conf_get(s->paths.config, "device.tray", value, sizeof(value), why, sizeof(why)))
		return;
	s->has_changed |= tray_enable(&s->tray, strcmp(value, "yes") == 0);
}

/* ---- the connection ---- */

static void note_down(struct stream *s, const char *text)
{
	if (!s->was_down)
		emit(s, event_text_plain("disconnected", "%s; waiting for it", text));
	s->was_down = true;
	tray_update(&s->tray, NULL);
	(void)fflush(stdout);
}

static void try_connect(struct stream *s)
{
	dir_watch_arm(s->changes, s->paths.run, 0);
	if (client_connect_soon(&s->paths, &s->daemon)) {
		note_down(s, "the daemon is not running");
		return;
	}
	s->is_synced = false;
	(void)json_object_update(s->ended, s->known); /* unless the daemon sends them again */
	/* All warnings of a daemon that has started since are news.  receive() notices a failure.
	 */
	(void)!ctl_request(&s->daemon, "events",
			   json_pack("{s:b, s:b, s:b}", "replay", s->was_down, "all_rounds", true,
				     "only_changes", s->options->only_changes),
			   -1);
}

/* Handle the messages that have arrived.  Fails if the daemon refuses the stream. */
static enum exits receive(struct stream *s)
{
	json_t *message;
	enum err e;

	while (!(e = ctl_receive(&s->daemon, 0, &message))) {
		if (json_object_get(message, "error"))
			return client_result(ERR_OK, message, NULL);
		on_message(s, message);
		json_decref(message);
	}
	if (e == ERR_TIMEDOUT)
		return EXIT_DONE;
	ctl_close(&s->daemon);
	note_down(s, "the daemon has stopped");
	if (!s->is_synced)
		(void)poll(NULL, 0, RETRY_MS);
	return EXIT_DONE;
}

static enum exits follow(struct stream *s)
{
	for (;;) {
		read_mute(s);
		read_tray_setting(s);
		const enum exits x = s->daemon.fd >= 0 ? receive(s) : EXIT_DONE;

		if (x || fflush(stdout))
			return x;
		if (s->daemon.fd < 0)
			try_connect(s);
		const int timeout_ms = work(s);
		struct pollfd p[] = {
			{.fd = STDOUT_FILENO},
			{.fd = s->daemon.fd >= 0 ? s->daemon.fd : s->changes, .events = POLLIN},
			{.fd = s->notifier.child_fd, .events = POLLIN},
			{.fd = s->tray.fd, .events = POLLIN}};

		if (poll(p, ARRAY_LEN(p), timeout_ms) > 0 && p[0].revents)
			return EXIT_DONE;
	}
}

static enum exits prepare(struct stream *s)
{
	struct located folder;
	enum exits x = client_paths(&s->paths);

	if (!x && s->options->folder && !locate_by_name(s->options->folder, &folder))
		x = client_fail(EXIT_NO_SUCH, "there is no folder \"%s\". Run: peerfs status",
				s->options->folder);
	if (!x && s->options->notify)
		x = notifier_init(&s->notifier, s->options->program);
	if (!x && s->options->notify)
		reminders_load(&s->reminders, &s->paths, s->notifier.program, s->options->folder);
	if (!x && !(s->known && s->ended))
		x = client_fail(EXIT_FAILED, "out of memory");
	return x ? x : dir_watch_open(&s->changes);
}

enum exits event_stream_run(const struct event_options *options)
{
	static struct stream s; /* too large for the stack */

	s.options = options;
	s.daemon.fd = s.daemon.passed = s.notifier.child_fd = s.tray.fd = -1;
	s.known = json_object();
	s.ended = json_object();
	enum exits x = prepare(&s);

	if (!x) {
		x = follow(&s);
		(void)close(s.changes);
	}
	ctl_close(&s.daemon);
	notifier_fini(&s.notifier);
	tray_fini(&s.tray);
	reminders_fini(&s.reminders);
	json_decref(s.known);
	json_decref(s.ended);
	json_decref(s.folders);
	return x;
}
