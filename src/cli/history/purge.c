// SPDX-License-Identifier: MIT
/* purge.c - peerfs purge: show the plan, ask, start it, and wait for the members */
#include "cli/history/purge.h"
#include "base/values.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/history/purge_guests.h"
#include "cli/status/problem.h"
#include "cli/status/show_purge.h"
#include "cli/term/confirm.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/special/envfile.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define TIMEOUT_MS 600000
#define SILENT_USEC UINT64_C(10000000) /* a longer wait is announced */
/* An obstacle must last this long.  A member without a session may be reached through others. */
#define OBSTACLE_USEC UINT64_C(5000000)

static enum exits ask_daemon(const char *path, bool start, const char *expected, json_t **ret)
{
	json_t *parameters = json_pack("{s:b, s:s*, s:s*}", "start", start, "plan", expected,
				       "digests", start ? "guests" : NULL);

	return client_once(false, "purge", client_path(parameters, "path", path), ret);
}

static bool is_done(const json_t *result)
{
	return field_flag(json_object_get(result, "purge"), "erased");
}

/* Return true if a member may have older versions in its history or in its store's files. */
static bool may_be_left(const json_t *result)
{
	return json_array_size(json_object_get(result, "older_history")) > 0;
}

static bool has_obstacle(const json_t *result)
{
	json_auto_t *problems = json_array();
	return show_purge_add_obstacles(problems, result, field_text(result, "folder"));
}

static void show_progress(const json_t *result)
{
	const json_t *devices = json_object_get(json_object_get(result, "purge"), "devices"),
		     *device;
	size_t i, done = 0;
	char line[80];

	json_array_foreach(devices, i, device) done += field_flag(device, "done");
	(void)snprintf(line, sizeof(line),
		       "Purging: %zu of %zu computers done (continues after Ctrl-C)", done,
		       json_array_size(devices));
	if (terminal_is_smart(stderr))
		terminal_show_line(line);
}

/* Returns EXIT_PARTLY at an obstacle, and EXIT_TIME at the deadline, both without a message. */
static enum exits wait_for_members(json_t *result, uint64_t deadline_usec)
{
	uint64_t moved_usec = clock_usec(), announce_usec = moved_usec + SILENT_USEC;

	while (!is_done(result)) {
		json_t *state;

		if (clock_usec() >= announce_usec && !terminal_is_smart(stderr)) {
			(void)fputs("waiting for the computers; the purge continues if you "
				    "interrupt this\n",
				    stderr);
			announce_usec = UINT64_MAX;
		}
		show_progress(result);
		const enum exits x =
			client_once(false, "purge_wait",
				    json_pack("{s:s, s:b}", "name", field_text(result, "folder"),
					      "remains", field_flag(result, "remains")),
				    &state);

		if (x)
			return x;
		if (!has_obstacle(state) ||
		    !json_equal(json_object_get(state, "purge"), json_object_get(result, "purge")))
			moved_usec = clock_usec();
		(void)json_object_del(result, "purge");
		(void)json_object_update_new(result, state);
		if (!json_object_get(result, "purge"))
			return client_fail(EXIT_REFUSED, "the purge was cancelled, because this "
							 "computer is no longer an admin");
		if (!is_done(result) && clock_usec() >= moved_usec + OBSTACLE_USEC)
			return EXIT_PARTLY;
		if (!is_done(result) && clock_usec() >= deadline_usec)
			return has_obstacle(result) ? EXIT_PARTLY : EXIT_TIME;
	}
	return EXIT_DONE;
}

/* After "ignore apply", the purged path is that of the user's own copy, which is not shared. */
static bool is_ignored(const char *path)
{
	char state[16] = "";

	(void)lgetxattr(path, "user.peerfs.state", state, sizeof(state) - 1);
	return strcmp(state, "ignored") == 0;
}

static bool exists(const char *path)
{
	struct paths p;
	struct stat st;
	struct ctl c;

	if (path[0] == '/')
		return lstat(path, &st) == 0 && !is_ignored(path);
	if (client_paths(&p) || client_connect(&p, false, &c))
		return false;
	json_auto_t *entry = client_peek(&c, "status", client_path(json_object(), "path", path));

	ctl_close(&c);
	return entry != NULL;
}

/* Return the path of a purged file that exists again, or NULL.  A member's unseen edit brings a
 * file back.  The caller frees the path. */
static char *find_revived(const json_t *result)
{
	const json_t *file;
	size_t i;

	json_array_foreach(json_object_get(result, "files"), i, file)
	{
		char *path = show_purge_path(result, file);

		/* A late edit without a name is listed under the purged path, even the root. */
		if (path && field_text(file, "path")[0] && field_is(file, "state", "deleted") &&
		    exists(path))
			return path;
		free(path);
	}
	return show_purge_revived_path(result);
}

static enum exits fail_revived(char *take_revived, const char *path)
{
	const enum exits x = client_fail(
		EXIT_PARTLY,
		"%s exists again, perhaps because another computer had edited it. Current contents "
		"are never purged. Delete it, then run: peerfs purge %s",
		take_revived, output_quote(path));

	free(take_revived);
	return x;
}

static bool is_left_in_bucket(const json_t *result)
{
	return field_flag(json_object_get(result, "bucket"), "has_old_versions");
}

static bool has_leftovers(const json_t *result)
{
	return may_be_left(result) || is_left_in_bucket(result) ||
	       json_object_get(result, "stale_index") || purge_guests_find_unreached(result);
}

static enum exits fail_left(const json_t *result, const char *path)
{
	return client_fail(
		EXIT_PARTLY, "the purge may have missed older versions. %s, run: peerfs purge %s",
		show_purge_has_older_history(result) ? "When the named computers have dropped them"
						     : "They have been dropped. To overwrite them",
		output_quote(path));
}

static void print_result(const json_t *result, const char *path)
{
	const bool exists = field_flag(result, "exists");
	const char *state = is_done(result) && !has_leftovers(result) ? "purged on all computers"
								      : "not purged everywhere yet";

	if (field_flag(result, "remains"))
		output_say("the remains of expired and dropped history are %s:", state);
	else
		output_say("%s%s is %s:", exists ? "the history of " : "", path, state);
	show_purge_devices(result);
	problem_print_all(json_object_get(result, "problems"));
	if (exists)
		output_say("Current contents were not changed. Check that they no longer have what "
			   "you wanted to erase.");
}

/* The path may be misspelled, so say this last, and also with --json. */
static void warn_not_found(const json_t *result, const char *path)
{
	output_warn(
		"%s%s was not found in the history. The remains of all expired and dropped "
		"history were erased instead. If you meant another path, it has not been purged.",
		field_flag(result, "exists") ? "an earlier version of " : "", path);
}

static void wait_for_guests(const json_t *result, uint64_t deadline_usec, json_t *problems)
{
	const json_t *shares = json_object_get(result, "guests");

	for (size_t i = 0; i < json_array_size(shares); i++) {
		json_t *share = json_array_get(shares, i);
		json_t *his_plan = json_object_get(share, "awaited_plan");

		if (!his_plan)
			continue;
		const enum exits x = wait_for_members(his_plan, deadline_usec);

		terminal_erase_line();
		purge_guests_conclude(share, !x && !has_leftovers(his_plan), problems);
	}
}

/* Explain what a purge has left, although all members have finished. */
static enum exits check_leftovers(const json_t *result)
{
	const json_t *share = purge_guests_find_unreached(result);

	if (json_object_get(result, "stale_index"))
		return client_fail(EXIT_PARTLY,
				   "the old index in %s may still have the purged data. The next "
				   "start with that disk deletes it. Run: peerfs doctor",
				   field_text(result, "stale_index"));
	if (share)
		return client_fail(EXIT_PARTLY,
				   "\"%s\", the folder of the guest %s, may still have the purged "
				   "data",
				   field_text(share, "shared_as"), field_text(share, "guest"));
	return EXIT_DONE;
}

static enum exits finish(json_t *result, const char *path, uint64_t timeout_ms)
{
	const uint64_t deadline_usec = clock_usec() + timeout_ms * 1000;
	json_t *problems = json_array();

	field_set(result, "problems", problems);
	purge_guests_start(result, problems);
	(void)json_object_del(result, "digests"); /* One could reveal a short secret. */
	const enum exits x = wait_for_members(result, deadline_usec);

	terminal_erase_line();
	if (x && x != EXIT_PARTLY && x != EXIT_TIME)
		return x;
	wait_for_guests(result, deadline_usec, problems);
	char *revived = find_revived(result);
	const json_t *bucket = x ? NULL : bucket_progress_add(result, field_text(result, "folder"));

	if (revived)
		field_set_flag(result, "exists", true);
	if (x) {
		(void)show_purge_add_obstacles(problems, result, field_text(result, "folder"));
		show_purge_add_slow_members(problems, result);
	}
	show_purge_add_older_history(problems, result);
	field_set_flag(result, "done", !x && !revived && !has_leftovers(result));
	if (output_is_json()) {
		output_document(result);
	} else {
		print_result(result, path);
	}
	if (revived)
		return fail_revived(revived, path);
	if (!x && may_be_left(result))
		return fail_left(result, path);
	if (!x && field_flag(result, "remains"))
		warn_not_found(result, path);
	if (is_left_in_bucket(result)) {
		bucket_progress_warn_retained(bucket);
		return client_fail(EXIT_PARTLY,
				   "the old versions in the bucket may still have the purged data");
	}
	return x ? client_fail(x,
			       "the purge is not complete. It continues in the background. To see "
			       "how far it is, run: peerfs purge %s",
			       output_quote(path))
		 : check_leftovers(result);
}

/* Show the plan, and start it if the user agrees.  Its new state is put into *plan. */
static enum exits confirm_and_start(json_t *plan, const char *path)
{
	json_t *started;

	if (!output_is_json()) {
		show_purge_plan(plan);
		show_purge_older_history(plan);
	}
	if (output_is_json() || !confirm_is_possible())
		return client_fail(EXIT_USAGE,
				   "nothing was purged, because a purge cannot be undone "
				   "and nobody can be asked. Add --yes.");
	if (!confirm("This cannot be undone. Purge?"))
		return client_fail(EXIT_FAILED, "nothing was purged");
	const enum exits x = ask_daemon(path, true, field_text(plan, "plan"), &started);

	if (x)
		return x;
	(void)json_object_set(plan, "purge", json_object_get(started, "purge"));
	(void)json_object_set(plan, "digests", json_object_get(started, "digests"));
	json_decref(started);
	return EXIT_DONE;
}

static enum exits show_dry_run(json_t *plan, const char *path)
{
	if (output_is_json()) {
		output_document(plan);
		return EXIT_DONE;
	}
	if (field_flag(plan, "new")) {
		show_purge_plan(plan);
	} else {
		output_say(field_flag(plan, "remains")
				   ? "%s has no history. A purge of the remains of expired and "
				     "dropped history has been requested:"
				   : "a purge of %s has been requested:",
			   path);
		show_purge_devices(plan);
		show_purge_revived(plan);
	}
	show_purge_older_history(plan);
	return EXIT_DONE;
}

/* This device has nothing to erase, but another member may have. */
static enum exits fail_unknown(json_t *plan, const char *path)
{
	const bool was_requested = field_flag(plan, "requested_earlier");
	json_t *problems = json_array();

	show_purge_add_older_history(problems, plan);
	field_set(plan, "problems", problems);
	field_set_flag(plan, "done", false);
	if (was_requested && !output_is_json()) {
		output_say("a purge of %s was requested earlier:", path);
		show_purge_devices(plan);
	}
	if (output_is_json())
		output_document(plan);
	else
		problem_print_all(problems);
	if (was_requested)
		return client_fail(EXIT_PARTLY,
				   "cannot check the purge of %s again, because this computer has "
				   "dropped history since. Follow the advice about older versions "
				   "only if that purge gave it too, or if the path was used again.",
				   path);
	return client_fail(EXIT_PARTLY,
			   "cannot purge %s: this computer has no history of it, but another "
			   "computer may have",
			   path);
}

static enum exits refuse_empty(json_t *plan, const char *path)
{
	if (show_purge_has_older_history(plan))
		return fail_unknown(plan, path);
	return client_fail(EXIT_NO_SUCH, "cannot purge %s: %s", path,
			   field_flag(plan, "exists")
				   ? "this computer has no earlier version of it, and current "
				     "contents are never purged."
				   : "no such file, now or in this computer's history. To list "
				     "what was removed from a directory, run: peerfs versions DIR");
}

static enum exits run_plan(const struct purge_options *options, json_t *plan, const char *path,
			   uint64_t timeout_ms)
{
	const bool is_new = field_flag(plan, "new");
	char *revived = show_purge_revived_path(plan);
	const bool is_known =
		field_flag(plan, "requested") || field_number(plan, "file_count") || revived;

	free(revived);
	field_set_flag(plan, "dry_run", options->dry_run);
	if (!is_new && !(is_known && json_object_get(plan, "purge")))
		return refuse_empty(plan, options->path);
	if (options->dry_run)
		return show_dry_run(plan, options->path);
	if (is_new && options->yes && !output_is_json())
		show_purge_plan(plan);
	const enum exits x = is_new && !options->yes ? confirm_and_start(plan, path) : EXIT_DONE;

	return x ? x : finish(plan, options->path, timeout_ms);
}

enum exits purge_allow(const char *folder)
{
	json_auto_t *state = NULL;
	const enum exits x =
		client_once(false, "purge_allow", json_pack("{s:s}", "name", folder), &state);

	if (x)
		return x;
	if (output_is_json())
		output_document(state);
	else
		output_say("this computer no longer delays the purge in \"%s\"", folder);
	return EXIT_DONE;
}

/* Return true unless a plan is for one file that cannot be personal.  plan may be NULL. */
static bool may_have_personal_files(const json_t *plan, const char *path)
{
	const json_t *files = json_object_get(plan, "files");
	const char *slash = strrchr(path, '/');

	if (envfile_is_name(bytes_text(slash ? slash + 1 : path)))
		return true;
	if (json_array_size(files) == 1)
		return !field_is(json_array_get(files, 0), "type", "file");
	return json_array_size(files) > 1;
}

/* The names in such copies are sealed too, so nobody can tell whether they are of this path. */
static void warn_of_closed_copies(const char *path)
{
	json_auto_t *answer =
		peek_daemon("personal_versions", client_path(json_object(), "path", path));

	if (field_flag(answer, "needs_paper"))
		output_warn("former computers have personal files that this one cannot open, so "
			    "a purge leaves those. If one of yours had such a file here, restore "
			    "it, delete it, and purge again: peerfs restore %s --paper FILE --from "
			    "COMPUTER",
			    output_quote(path));
}

enum exits purge_run(const struct purge_options *options)
{
	uint64_t ms = TIMEOUT_MS;
	const char *why;
	json_t *plan;
	enum exits x;

	if (options->timeout && !values_duration(options->timeout, VALUES_SECOND, &ms, &why))
		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", options->timeout,
				   why);
	char *path = client_entry(options->path, &x);

	if (!path)
		return x;
	x = ask_daemon(path, options->yes && !options->dry_run, NULL, &plan);
	if (may_have_personal_files(x ? NULL : plan, path))
		warn_of_closed_copies(path);
	if (!x) {
		x = run_plan(options, plan, path, MIN(ms, UINT64_MAX / 4000));
		json_decref(plan);
	}
	free(path);
	return x;
}
