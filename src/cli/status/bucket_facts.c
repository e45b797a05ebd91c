// SPDX-License-Identifier: MIT
/* bucket_facts.c - the state and the problems of a folder's bucket */
#include "cli/status/bucket_facts.h"
#include "bucket/s3_process.h"
#include "bucket/s3_settings.h"
#include "cli/client/locate.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "folder/bucket/hostbucket.h"
#include "os/field.h"
#include <unistd.h>

#define NO_UPLOADS "New contents stay on this disk, and are not confirmed to other computers."
#define EFFECT "Contents that are only in the bucket cannot be read. " NO_UPLOADS

bool bucket_facts_find(const char *store, char ret[PATHS_MAX])
{
	char path[PATHS_MAX + 16];

	if (snprintf(ret, PATHS_MAX, "%s/" HOSTBUCKET_DIR, store) >= PATHS_MAX)
		return false;
	(void)snprintf(path, sizeof(path), "%s/" S3_SETTINGS_FILE, ret);
	return access(path, F_OK) == 0;
}

bool bucket_facts_locate(const char *folder, char ret[PATHS_MAX])
{
	static char store[PATHS_MAX]; /* too large for the stack */

	return locate_store(folder, store) && bucket_facts_find(store, ret);
}

void bucket_facts_complete(const json_t *facts)
{
	json_t *bucket = json_object_get(facts, "bucket");
	char dir[PATHS_MAX], url[S3_SETTINGS_URL_MAX], why[S3_SETTINGS_WHY];
	struct s3_settings settings;

	if (!bucket)
		return;
	(void)bucket_facts_find(field_text(facts, "store"), dir);
	field_set_flag(bucket, "program_running", s3_process_is_running(dir));
	if (s3_settings_load(dir, &settings, why)) {
		field_set(bucket, "settings_error", output_text(why));
		return;
	}
	s3_settings_url(&settings, url);
	field_set(bucket, "url", output_text(url));
	field_set(bucket, "endpoint", output_text(settings.endpoint));
	field_set(bucket, "region", output_text(settings.region));
	s3_settings_fini(&settings);
}

bool bucket_facts_is_busy(const json_t *bucket)
{
	return field_number(bucket, "pending_bytes") || field_flag(bucket, "log_pending") ||
	       field_is(bucket, "state", "leaving");
}

json_t *bucket_facts_progress(const json_t *bucket)
{
	const uint64_t pending = field_number(bucket, "pending_bytes");

	if (field_is(bucket, "state", "leaving"))
		return json_sprintf("%s to bring back", format_bytes(pending).text);
	if (pending)
		return json_sprintf("%s to upload", format_bytes(pending).text);
	return json_string(field_flag(bucket, "log_pending") ? "recent changes to upload"
							     : "nothing to upload");
}

/* ---- problems ---- */

static void report_no_settings(json_t *problems, const json_t *bucket, const char *folder)
{
	json_t *p = problem_add(problems, PROBLEM_BUCKET_SETTINGS,
				"the settings of the folder's bucket cannot be read: %s",
				field_text(bucket, "settings_error"));

	problem_explain(p, EFFECT);
	problem_fix(p, "Give the location and the credentials again",
		    "peerfs bucket set %s s3://BUCKET/PREFIX", output_quote(folder));
}

static void report_no_program(json_t *problems)
{
	char why[S3_PROCESS_WHY];
	const bool is_installed = !s3_process_check_installed(why);
	json_t *p = problem_add(problems, PROBLEM_BUCKET_PROGRAM,
				"peerfs-s3, which talks to the bucket, is not %s",
				is_installed ? "running" : "installed");

	problem_explain(p, EFFECT);
	fix_offer(p, is_installed ? "Run" : "Install it, then run", FIX_START);
}

/* Add a problem about the last request.  The first sentence of the daemon's text is the cause, and
 * any others are advice. */
static json_t *add_failure(json_t *problems, enum problem_kind kind, const json_t *bucket,
			   const char *verdict, const char *effect)
{
	const char *cause = field_text(bucket, "problem"), *stop = strstr(cause, ". ");
	const char *advice = stop ? stop + 2 : "";
	const bool needs_stop = advice[0] && advice[strlen(advice) - 1] != '.';
	json_t *p = problem_add(problems, kind, "%s %s: %.*s", field_text(bucket, "url"), verdict,
				(int)(stop ? (size_t)(stop - cause) : strlen(cause)), cause);

	problem_explain(p, "%s%s%sRequests have failed since %s. %s", advice, needs_stop ? "." : "",
			advice[0] ? " " : "",
			wording_time(field_number(bucket, "failing_since_ms")).text, effect);
	return p;
}

static void report_refusal(json_t *problems, const json_t *bucket, const char *folder)
{
	json_t *p = add_failure(problems, PROBLEM_BUCKET_REFUSED, bucket, "cannot be used", EFFECT);

	problem_fix(p, "To renew the credentials or change the options, run",
		    "peerfs bucket set %s %s", output_quote(folder),
		    output_quote(field_text(bucket, "url")));
}

static void report_taken(json_t *problems, const json_t *bucket, const char *folder)
{
	json_t *p = add_failure(problems, PROBLEM_BUCKET_TAKEN, bucket,
				"is no longer this computer's", NO_UPLOADS);

	problem_fix(p, "To take it back, stop any other computer that uses it, then run",
		    "peerfs bucket set %s %s --take-over", output_quote(folder),
		    output_quote(field_text(bucket, "url")));
	fix_offer(p,
		  "If another computer has replaced this one, delete the files, unsent changes and "
		  "history here",
		  FIX_LEAVE_BY_FORCE, folder);
}

static void report_full(json_t *problems, const json_t *facts, const char *folder)
{
	const json_t *bucket = json_object_get(facts, "bucket");
	json_t *p;

	if (field_is(bucket, "error", "disk_full")) {
		p = problem_add(problems, PROBLEM_BUCKET_FULL,
				"transfers with the bucket have stopped: the store's disk is full");
		problem_fix(p, "Free some space on the disk shown by", "df -h %s",
			    output_quote(field_text(facts, "store")));
		return;
	}
	p = add_failure(problems, PROBLEM_BUCKET_FULL, bucket, "is full", NO_UPLOADS);
	fix_offer(p, "Raise the bucket's quota, or free expired versions with", FIX_COLLECT,
		  folder);
}

static void report_outage(json_t *problems, const json_t *bucket, const char *folder)
{
	json_t *p = add_failure(problems, PROBLEM_BUCKET_UNREACHABLE, bucket, "cannot be reached",
				EFFECT " The daemon keeps trying.");

	fix_offer(p, "Check the server and the network, then run", FIX_BUCKET_WAIT, folder);
}

static void check_access(json_t *problems, const json_t *facts, const char *folder)
{
	const json_t *bucket = json_object_get(facts, "bucket");

	if (field_text(bucket, "settings_error")[0])
		report_no_settings(problems, bucket, folder);
	else if (!field_flag(bucket, "program_running"))
		report_no_program(problems);
	else if (field_is(bucket, "error", "refused"))
		report_refusal(problems, bucket, folder);
	else if (field_is(bucket, "error", "taken"))
		report_taken(problems, bucket, folder);
	else if (field_is(bucket, "error", "quota") || field_is(bucket, "error", "disk_full"))
		report_full(problems, facts, folder);
	else if (field_text(bucket, "error")[0])
		report_outage(problems, bucket, folder);
}

static void check_objects(json_t *problems, const json_t *bucket, const char *folder)
{
	const uint64_t damaged = field_number(bucket, "damaged_objects");

	if (!damaged)
		return;
	json_t *p = problem_add(
		problems, PROBLEM_BUCKET_DAMAGED, "%s missing or damaged",
		format_count(damaged, "object in the bucket is", "objects in the bucket are").text);

	problem_explain(p, "Repair is automatic once a computer with a good copy connects.");
	fix_offer(p, "To list the files", FIX_SCRUB, folder);
}

static void check_skipped(json_t *problems, const json_t *bucket, const char *folder)
{
	if (!field_text(bucket, "skipped_object")[0])
		return;
	json_t *p = problem_add(
		problems, PROBLEM_BUCKET_DAMAGED, "%s in the bucket cannot be read, such as %s",
		format_count(field_number(bucket, "unknown_objects"), "object", "objects").text,
		field_text(bucket, "skipped_object"));

	problem_explain(p, "Some files may be missing or unreadable. The daemon keeps trying, and "
			   "deletes nothing in the bucket meanwhile. Its log has the details.");
	fix_offer(p, "Restore such objects, or delete them if they are lost. Then run",
		  field_flag(bucket, "read_only") ? FIX_SCRUB : FIX_COLLECT, folder);
}

void bucket_facts_advise_deletion(json_t *problem, const char *folder, const char *object)
{
	static const char advice[] = "Delete it with the provider's tools, for example";
	char dir[PATHS_MAX], url[S3_SETTINGS_URL_MAX + OBJECTS_NAME_MAX], why[S3_SETTINGS_WHY];
	struct s3_settings settings;

	if (!bucket_facts_locate(folder, dir) || s3_settings_load(dir, &settings, why)) {
		problem_fix(problem, advice, "aws s3 rm s3://BUCKET/PREFIX/%s", object);
		return;
	}
	s3_settings_url(&settings, url);
	const size_t len = strlen(url);

	(void)snprintf(url + len, sizeof(url) - len, "%s%s", url[len - 1] == '/' ? "" : "/",
		       object);
	problem_fix(problem, advice, "aws s3 rm %s --endpoint-url %s", output_quote(url),
		    output_quote(settings.endpoint));
	s3_settings_fini(&settings);
}

void bucket_facts_diagnose(json_t *problems, const json_t *facts, const char *folder)
{
	const json_t *bucket = json_object_get(facts, "bucket");

	if (!bucket)
		return;
	bucket_facts_complete(facts);
	check_access(problems, facts, folder);
	check_objects(problems, bucket, folder);
	check_skipped(problems, bucket, folder);
}
