// SPDX-License-Identifier: MIT
/* bucket_unset.c - "bucket unset" */
#include "cli/bucket/bucket_unset.h"
#include "bucket/s3_process.h"
#include "bucket/s3_settings.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/mount_state.h"
#include "cli/companions/companions.h"
#include "cli/companions/supervisor.h"
#include "cli/status/bucket_facts.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "os/dirsync.h"
#include "os/field.h"
#include <fcntl.h>

#define MARKER "unsetting"

static int open_dir(const char *dir)
{
	return open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static bool is_pending(const char *dir)
{
	auto_fd fd = open_dir(dir);

	return faccessat(fd, MARKER, F_OK, 0) == 0;
}

void bucket_unset_cancel(const char *dir)
{
	auto_fd fd = open_dir(dir);

	(void)dirsync_unlink(fd, MARKER);
}

enum exits bucket_unset_erase(const char *dir)
{
	char why[S3_SETTINGS_WHY];

	if (s3_settings_remove(dir, why) || s3_process_stop(dir, why))
		return client_fail(EXIT_PARTLY, "%s", why);
	paths_remove(dir);
	return EXIT_DONE;
}

bool bucket_unset_continue(const char *folder, const char *dir)
{
	if (!is_pending(dir))
		return false;
	json_t *answer = locate_ask_daemon("bucket_status"), *entry;
	bool is_unused = false;
	size_t i;

	/* A folder that the daemon has not opened is not in this list, and keeps its settings. */
	json_array_foreach(json_object_get(answer, "without_bucket"), i, entry)
	{
		is_unused |= json_is_string(entry) && strcmp(json_string_value(entry), folder) == 0;
	}
	json_decref(answer);
	return !is_unused || bucket_unset_erase(dir) != EXIT_DONE;
}

/* Make the daemon bring the contents back. */
static enum exits request_return(const struct paths *p, const char *folder, const char *dir)
{
	auto_fd fd = open_dir(dir);
	const bool was_pending = is_pending(dir);
	const enum err e =
		fd < 0 ? fdio_errno(errno) : fdio_replace(fd, MARKER, bytes_text(""), 0600);

	if (e)
		return client_fail(exits_of(e), "cannot write to %s: %s", dir, err_text(e));
	supervisor_wake_locked(p);
	const enum exits x =
		client_once(false, "bucket_unset", json_pack("{s:s}", "name", folder), NULL);

	if (x && x != EXIT_NO_DAEMON && !was_pending)
		bucket_unset_cancel(dir);
	return x;
}

static enum exits begin(const struct paths *p, const char *folder, char ret_dir[PATHS_MAX],
			bool *ret_retains)
{
	auto_lock lock = companions_lock(p);
	json_t *facts;
	const enum exits x = bucket_progress_ask(folder, &facts);

	if (x)
		return x;
	const bool has_settings = bucket_facts_find(field_text(facts, "store"), ret_dir);
	const json_t *bucket = json_object_get(facts, "bucket");
	const bool has_bucket = bucket != NULL;

	*ret_retains = field_flag(bucket, "versioned") || field_flag(bucket, "refuses_deletions");
	json_decref(facts);
	if (has_bucket && has_settings)
		return request_return(p, folder, ret_dir);
	if (has_bucket)
		return client_fail(EXIT_FAILED,
				   "cannot bring the contents of \"%s\" back: the settings of its "
				   "bucket are missing. First run: peerfs bucket set %s "
				   "s3://BUCKET/PREFIX",
				   folder, output_quote(folder));
	return has_settings ? EXIT_DONE : client_fail(EXIT_FALSE, "\"%s\" has no bucket", folder);
}

static enum exits finish(const struct paths *p, const char *folder, const char *dir)
{
	auto_lock lock = companions_lock(p);
	json_t *facts;
	const enum exits x = bucket_progress_ask(folder, &facts);

	if (x)
		return x;
	const bool has_bucket = json_object_get(facts, "bucket") != NULL;

	json_decref(facts);
	if (has_bucket)
		return client_fail(EXIT_FAILED,
				   "\"%s\" still has a bucket, because another command has set it "
				   "again",
				   folder);
	return bucket_unset_erase(dir);
}

enum exits bucket_unset(const char *folder)
{
	char dir[PATHS_MAX];
	struct paths p;
	bool retains = false;
	enum exits x = client_paths(&p);

	if (x)
		return x;
	supervisor_wake(&p);
	x = begin(&p, folder, dir, &retains);
	if (x)
		return x;
	if (terminal_is_smart(stderr))
		(void)fputs("If you interrupt this command, the daemon continues.\n", stderr);
	x = bucket_progress_follow(folder, UINT64_MAX);
	if (!x)
		x = finish(&p, folder, dir);
	if (x)
		return x;
	output_set_text("name", folder);
	output_say("\"%s\" no longer uses a bucket. Its contents are on this computer, and %sthe "
		   "saved credentials are deleted.",
		   folder, retains ? "" : "its objects and ");
	if (retains)
		output_warn("the bucket keeps old versions or refuses deletions. Delete the "
			    "remaining objects with the provider's tools.");
	return EXIT_DONE;
}
