// SPDX-License-Identifier: MIT
/*
 * doctor.c - run all checks and print the report
 *
 * The checks are ordered so that the fixes work when they are applied from the top.  Unless the
 * report is verbose, the problems of all folders follow the last check, merged by their causes.
 */
#include "cli/doctor/doctor.h"
#include "base/format.h"
#include "cli/client/client.h"
#include "cli/doctor/check_daemon.h"
#include "cli/doctor/check_dht.h"
#include "cli/doctor/check_folder.h"
#include "cli/doctor/check_fuse.h"
#include "cli/doctor/check_key.h"
#include "cli/doctor/check_ports.h"
#include "cli/doctor/check_store.h"
#include "cli/doctor/isolate.h"
#include "cli/status/causes.h"
#include "cli/status/digest.h"
#include "os/field.h"
#include <limits.h>

struct check_type {
	const char *id; /* part of the JSON interface */
	void (*run)(struct check *c);
	bool needs_open_folder;
	void (*timed_out)(struct check *c); /* may be NULL */
	int extra_ms; /* in addition to --timeout */
};

static const struct check_type device_checks[] = {
	{.id = "setup", .run = check_daemon_setup},
	{.id = "key", .run = check_key},
	{.id = "fuse", .run = check_fuse_system},
	{.id = "apparmor", .run = check_fuse_apparmor},
	{.id = "store", .run = check_store_default},
	{.id = "ports", .run = check_ports},
	{.id = "daemon", .run = check_daemon_running},
	{.id = "sandbox", .run = check_daemon_sandbox},
	{.id = "dht", .run = check_dht, .extra_ms = CHECK_DHT_MS},
	{.id = "autostart", .run = check_daemon_autostart},
	{0},
};

static const struct check_type folder_checks[] = {
	{.id = "store", .run = check_store},
	{.id = "bucket", .run = check_folder_bucket, .needs_open_folder = true},
	{.id = "mount", .run = check_folder_mount, .timed_out = check_folder_mount_hangs},
	{.id = "sync", .run = check_folder_sync},
	{.id = "members", .run = check_folder_members, .needs_open_folder = true},
	{.id = "clocks", .run = check_folder_clocks, .needs_open_folder = true},
	{.id = "keepers", .run = check_folder_keepers, .needs_open_folder = true},
	{0},
};

struct report {
	struct inputs inputs;
	json_t *folders; /* to be checked */
	json_t *results;
	size_t failures;
	bool merges; /* the problems of folders are printed and counted at the end */
	bool is_brief; /* there are several folders, so passed checks are only counted */
	size_t passed;
};

struct job {
	const struct check_type *type;
	const struct inputs *inputs;
	json_t *folder;
};

static json_t *run_job(const void *arg)
{
	const struct job *job = arg;
	struct check c = {.inputs = job->inputs, .folder = job->folder, .problems = json_array()};

	job->type->run(&c);
	return check_finish(&c, job->type->id);
}

static json_t *explain_failure(const struct job *job, enum err e, int timeout_ms)
{
	struct check c = {.inputs = job->inputs, .folder = job->folder, .problems = json_array()};

	if (e == ERR_TIMEDOUT && job->type->timed_out) {
		job->type->timed_out(&c);
		return check_finish(&c, job->type->id);
	}
	json_t *p = problem_add(c.problems, PROBLEM_UNCHECKED,
				"the check \"%s\" did not finish: %s", job->type->id, err_text(e));

	if (e == ERR_TIMEDOUT)
		problem_explain(p, "A disk, a mount or a service that it uses is not answering.");
	problem_fix(p, "To try again with more time", "peerfs doctor --timeout %ds",
		    MAX(timeout_ms / 1000, 10) * 6);
	return check_finish(&c, job->type->id);
}

static void report_result(struct report *r, const json_t *result, bool defers_problems)
{
	const json_t *problems = json_object_get(result, "problems");

	r->passed += field_is(result, "state", "ok") && field_text(result, "text")[0];
	if (!defers_problems)
		r->failures += check_count_failures(problems);
	if (output_is_json())
		return;
	if (!r->is_brief)
		check_print(result);
	if (!defers_problems)
		problem_print_all(problems);
}

static void run_checks(struct report *r, const struct check_type *types, json_t *folder)
{
	for (const struct check_type *type = types; type->id; type++) {
		const struct job job = {type, &r->inputs, folder};
		json_t *result;

		if (type->needs_open_folder && !inputs_is_open(folder))
			continue;
		const enum err e = isolate_run(run_job, &job,
					       MIN(r->inputs.timeout_ms, INT_MAX - type->extra_ms) +
						       type->extra_ms,
					       &result);

		if (e)
			result = explain_failure(&job, e, r->inputs.timeout_ms);
		const json_t *problems = json_object_get(result, "problems");

		report_result(r, result, folder && r->merges);
		if (json_array_size(problems) || field_text(result, "text")[0])
			(void)json_array_append(r->results, result);
		json_decref(result);
		(void)fflush(stdout); /* the next check may be slow */
	}
}

static void print_heading(const char *before, const char *name)
{
	if (output_is_json())
		return;
	(void)printf("%s%s", terminal_colour(stdout, COLOUR_BOLD), before);
	output_escaped(stdout, bytes_text(name));
	(void)puts(terminal_colour(stdout, COLOUR_NONE));
}

/* Print the problems of all folders, in the order of their checks. */
static void report_merged(struct report *r)
{
	json_auto_t *items = json_array();
	const json_t *result;
	size_t i;

	for (const struct check_type *type = folder_checks; type->id; type++) {
		json_array_foreach(r->results, i, result)
		{
			if (field_is(result, "id", type->id) && json_object_get(result, "folder"))
				digest_collect(items, json_object_get(result, "problems"),
					       field_text(result, "folder"));
		}
	}
	causes_mark(items);
	json_auto_t *messages = digest_merge(items);

	r->failures += check_count_failures(messages);
	digest_print(messages, json_array_size(r->folders));
}

static void run_all(struct report *r)
{
	char text[2 * sizeof(struct phrase)];
	json_t *folder;
	size_t i;

	if (r->is_brief)
		print_heading("This computer and ",
			      format_count(json_array_size(r->folders), "folder", "folders").text);
	else
		print_heading("", "This computer");
	run_checks(r, device_checks, NULL);
	json_array_foreach(r->folders, i, folder)
	{
		if (!r->is_brief)
			print_heading("\nFolder ", field_text(folder, "name"));
		run_checks(r, folder_checks, folder);
	}
	if (r->merges)
		report_merged(r);
	if (!r->is_brief)
		return;
	(void)snprintf(text, sizeof(text), "%s passed; --verbose lists all",
		       format_count(r->passed, "check", "checks").text);
	problem_print_line("ok", COLOUR_GREEN, text);
}

/* Return a new, sorted list of the folders with a name, or of all if it is NULL. */
static json_t *select_folders(const json_t *all, const char *name)
{
	json_t *folders = json_array();

	for (size_t i = 0; i < json_array_size(all); i++)
		if (!name || field_is(json_array_get(all, i), "name", name))
			(void)json_array_append(folders, json_array_get(all, i));
	digest_sort_folders(folders);
	return folders;
}

enum exits doctor_run(const char *name, int timeout_ms, bool verbose)
{
	static struct report r; /* too large for the stack */
	const enum exits x = client_paths(&r.inputs.paths);

	if (x)
		return x;
	r.inputs.timeout_ms = timeout_ms;
	inputs_gather(&r.inputs);
	/* Only a name is accepted, because resolving a path could block on a dead mount. */
	json_auto_t *folders = select_folders(r.inputs.folders, name);

	if (name && !json_array_size(folders)) {
		inputs_free(&r.inputs);
		return client_fail(EXIT_NO_SUCH, "there is no folder \"%s\". Run: peerfs doctor",
				   name);
	}
	r.folders = folders;
	r.results = json_array();
	r.merges = !verbose && !output_is_json();
	r.is_brief = r.merges && json_array_size(folders) > 1;
	run_all(&r);
	inputs_free(&r.inputs);
	output_set("checks", r.results);
	if (!output_is_json())
		(void)putchar('\n');
	if (r.failures)
		return client_fail(EXIT_FALSE, "found %s",
				   format_count(r.failures, "problem", "problems").text);
	output_say("found no problems");
	return EXIT_DONE;
}
