// SPDX-License-Identifier: MIT
/* bucket_progress.c - "bucket status" and "bucket wait" */
#include "cli/bucket/bucket_progress.h"
#include "base/format.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/request.h"
#include "cli/status/bucket_facts.h"
#include "cli/status/problem.h"
#include "cli/term/progress.h"
#include "os/clock.h"
#include "os/field.h"

static enum exits ask_all(const char *folder, json_t **ret)
{
	return client_once(false, "bucket_status", json_pack("{s:s*}", "name", folder), ret);
}

enum exits bucket_progress_ask(const char *folder, json_t **ret)
{
	json_t *answer;
	const enum exits x = ask_all(folder, &answer);

	if (x)
		return x;
	*ret = json_incref(json_array_get(json_object_get(answer, "folders"), 0));
	json_decref(answer);
	return EXIT_DONE;
}

const json_t *bucket_progress_add(json_t *result, const char *folder)
{
	char dir[PATHS_MAX];
	json_auto_t *facts = NULL;

	if (bucket_facts_locate(folder, dir) && !bucket_progress_ask(folder, &facts))
		(void)json_object_set(result, "bucket", json_object_get(facts, "bucket"));
	return json_object_get(result, "bucket");
}

bool bucket_progress_warn_skipped(const json_t *bucket)
{
	const char *name = field_text(bucket, "skipped_object");

	if (name[0])
		output_warn("skipped %s in the bucket, such as %s. The daemon keeps trying, and "
			    "deletes nothing there meanwhile.",
			    format_count(field_number(bucket, "unknown_objects"),
					 "unreadable object", "unreadable objects")
				    .text,
			    name);
	return name[0];
}

void bucket_progress_warn_retained(const json_t *bucket)
{
	const uint64_t count = field_number(bucket, "old_versions"),
		       obsolete = field_number(bucket, "obsolete_bytes");

	if (count)
		output_warn("%s in the bucket (%s). Use a lifecycle rule or the provider's tools "
			    "to delete noncurrent versions.",
			    format_count(count, "old object version remains",
					 "old object versions remain")
				    .text,
			    format_bytes(field_number(bucket, "old_version_bytes")).text);
	else if (field_flag(bucket, "has_old_versions"))
		output_warn("deleted objects remain in the bucket as old versions, which this key "
			    "cannot list. Use a lifecycle rule or the provider's tools to delete "
			    "noncurrent versions.");
	if (obsolete)
		output_warn("%s of unused objects could not be deleted from the bucket. Check its "
			    "retention rules and the permissions of the key.",
			    format_bytes(obsolete).text);
}

/* Add "problems" to a folder from the daemon's answer, and return them. */
static const json_t *diagnose(json_t *folder)
{
	json_t *problems = json_array();

	bucket_facts_diagnose(problems, folder, field_text(folder, "name"));
	field_set(folder, "problems", problems);
	return json_object_get(folder, "problems");
}

/* ---- status ---- */

static void print_usage(const json_t *bucket)
{
	const uint64_t obsolete = field_number(bucket, "obsolete_bytes");
	const uint64_t unknown = field_number(bucket, "unknown_objects");

	output_say("  Stored    %s in %s; %s in use",
		   format_bytes(field_number(bucket, "bucket_bytes")).text,
		   format_count(field_number(bucket, "objects"), "object", "objects").text,
		   format_bytes(field_number(bucket, "live_bytes")).text);
	if (obsolete)
		output_say("            %s will be deleted %s", format_bytes(obsolete).text,
			   unknown || field_flag(bucket, "refuses_deletions")
				   ? "when that is possible"
				   : "within a day");
	if (field_number(bucket, "old_versions"))
		output_say("            %s in old object versions, which may have purged data",
			   format_bytes(field_number(bucket, "old_version_bytes")).text);
	else if (field_flag(bucket, "has_old_versions"))
		output_say("            more in old object versions, which may have purged data");
	output_say("  Cached    %s on this computer",
		   format_bytes(field_number(bucket, "cached_bytes")).text);
	output_say("  Requests  %s since the daemon started",
		   format_number(field_number(bucket, "requests")).text);
}

static void print_folder(const json_t *folder)
{
	const json_t *bucket = json_object_get(folder, "bucket");
	const char *name = field_text(folder, "name"), *endpoint = field_text(bucket, "endpoint");

	if (!bucket) {
		output_say(
			"%s: no bucket. To set one, run: peerfs bucket set %s s3://BUCKET/PREFIX",
			name, output_quote(name));
		return;
	}
	json_auto_t *progress = bucket_facts_progress(bucket);

	output_say("%s: %s", name, progress ? json_string_value(progress) : "");
	problem_print_all(json_object_get(folder, "problems"));
	if (field_text(bucket, "url")[0])
		output_say("  Bucket    %s at %s", field_text(bucket, "url"),
			   endpoint[0] ? endpoint : "AWS");
	print_usage(bucket);
}

static void print_folders(const json_t *answer)
{
	const json_t *folders = json_object_get(answer, "folders"), *folder;
	size_t i;

	if (!json_array_size(folders))
		output_say("no folder has a bucket. See: peerfs help bucket set");
	json_array_foreach(folders, i, folder)
	{
		(void)fputs(i ? "\n" : "", stdout);
		print_folder(folder);
	}
}

enum exits bucket_progress_show(const char *folder)
{
	json_t *answer, *entry;
	size_t i;
	const enum exits x = ask_all(folder, &answer);

	if (x)
		return x;
	json_array_foreach(json_object_get(answer, "folders"), i, entry)(void) diagnose(entry);
	request_print(answer, print_folders);
	json_decref(answer);
	return EXIT_DONE;
}

/* ---- waiting ---- */

struct waiting {
	struct progress bar;
	uint64_t deadline_usec;
	uint64_t pending; /* bytes, in the previous answer */
	uint64_t stuck_usec; /* since when a problem has needed the user, or 0 */
};

/* The supervisor may be about to start the program, and a failed request is about to be retried. */
#define STUCK_USEC 3000000

static void draw(struct waiting *w, const json_t *bucket)
{
	const uint64_t pending = field_number(bucket, "pending_bytes");

	w->bar.bytes += w->pending - MIN(w->pending, pending);
	w->bar.total_bytes = w->bar.bytes + pending;
	w->pending = pending;
	if (field_text(bucket, "error")[0])
		w->bar.label = "Retrying";
	else
		w->bar.label = field_is(bucket, "state", "leaving") ? "Downloading" : "Uploading";
	progress_draw(&w->bar);
}

/* Return true if a problem has lasted, and does not end by itself as an outage does. */
static bool is_stuck(struct waiting *w, const json_t *problem)
{
	const uint64_t now = clock_usec();
	const enum problem_kind kind = problem_kind_of(problem);

	if (!problem || kind == PROBLEM_BUCKET_UNREACHABLE || kind == PROBLEM_BUCKET_DAMAGED)
		w->stuck_usec = 0;
	else if (!w->stuck_usec)
		w->stuck_usec = now;
	return w->stuck_usec && now - w->stuck_usec >= STUCK_USEC;
}

/* Act on one answer.  Returns true if the wait is over, with its result in *ret. */
static bool is_over(struct waiting *w, json_t *folder, enum exits *ret)
{
	const json_t *problem = json_array_get(diagnose(folder), 0);
	const json_t *bucket = json_object_get(folder, "bucket");
	const char *name = output_quote(field_text(folder, "name"));

	*ret = EXIT_DONE;
	if (field_flag(folder, "done"))
		return true;
	const bool stuck = is_stuck(w, problem);

	if (!stuck && clock_usec() < w->deadline_usec) {
		draw(w, bucket);
		return false;
	}
	progress_end(&w->bar);
	if (problem)
		*ret = client_fail(
			stuck ? EXIT_FALSE : EXIT_TIME, "%s: %s. Run: peerfs bucket status %s",
			stuck ? "cannot wait" : "timed out", field_text(problem, "text"), name);
	else
		*ret = client_fail(EXIT_TIME, "timed out: %s. Run: peerfs status %s",
				   field_is(bucket, "state", "leaving")
					   ? "some contents are still only in the bucket"
					   : "some contents or changes are not in the bucket yet",
				   name);
	return true;
}

enum exits bucket_progress_follow(const char *folder, uint64_t deadline_usec)
{
	struct waiting w = {.bar = progress_start("Uploading"), .deadline_usec = deadline_usec};
	enum exits x = EXIT_DONE;

	for (bool over = false; !over;) {
		json_t *answer;

		x = client_once(false, "bucket_wait", json_pack("{s:s}", "name", folder), &answer);
		if (x)
			break;
		over = is_over(&w, answer, &x);
		json_decref(answer);
	}
	progress_end(&w.bar);
	return x;
}

static enum exits follow_each(const json_t *folders, uint64_t deadline_usec)
{
	const json_t *folder;
	size_t i;

	if (!json_object_get(json_array_get(folders, 0), "bucket"))
		return client_fail(EXIT_FALSE, "nothing to wait for: there is no bucket. See: "
					       "peerfs help bucket set");
	json_array_foreach(folders, i, folder)
	{
		const enum exits x =
			bucket_progress_follow(field_text(folder, "name"), deadline_usec);

		if (x)
			return x;
	}
	return EXIT_DONE;
}

enum exits bucket_progress_wait(const char *folder, const char *timeout)
{
	uint64_t ms = 0;
	const char *why;
	json_t *answer;

	if (timeout && !values_duration(timeout, VALUES_SECOND, &ms, &why))
		return client_fail(EXIT_USAGE, "invalid --timeout \"%s\": %s", timeout, why);
	enum exits x = ask_all(folder, &answer);

	if (x)
		return x;
	x = follow_each(json_object_get(answer, "folders"),
			timeout ? clock_usec() + ms * 1000 : UINT64_MAX);
	json_decref(answer);
	output_set("done", json_boolean(!x));
	return x;
}
