// SPDX-License-Identifier: MIT
/*
 * adopt_evict.c - evict the contents that were stored only to verify the removal of an original
 *
 * These are the ordinary requests of "peerfs evict", so the daemon drops only what enough keepers
 * have verified.  A failure leaves a copy too many, and is not reported.
 */
#include "cli/adopt/adopt_evict.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <limits.h>
#include <sys/xattr.h>

#define CLOSE_POLL_NSEC 2000000

bool adopt_evict_is_absent(int dir, const char *name)
{
	auto_fd file = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	char state[32] = "";

	if (file < 0)
		return false;
	if (getxattr(adopt_file_path(file).text, "user.peerfs.state", state, sizeof(state) - 1) < 0)
		return false;
	return strcmp(state, "remote") == 0 || strcmp(state, "partial") == 0;
}

static bool has_files(const json_t *survey, const char *key)
{
	return field_number(json_object_get(survey, key), "files") > 0;
}

/* The kernel tells the daemon of a close only after close() has returned, so this has to poll. */
static bool await_evictable(struct adopt_job *job, const char *path, uint64_t deadline)
{
	for (;;) {
		json_auto_t *survey = client_peek(job->target.daemon, "survey",
						  client_path(json_object(), "path", path));

		if (!survey || has_files(survey, "pinned") || has_files(survey, "kept"))
			return false;
		if (!has_files(survey, "open"))
			return true;
		if (clock_usec() > deadline)
			return false;
		(void)nanosleep(&(struct timespec){.tv_nsec = CLOSE_POLL_NSEC}, NULL);
	}
}

void adopt_evict_file(struct adopt_job *job, int dir, const char *name, uint64_t deadline)
{
	auto_fd file = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	char path[PATH_MAX] = "";

	if (file < 0 || readlink(adopt_file_path(file).text, path, sizeof(path) - 1) < 0)
		return;
	if (!await_evictable(job, path, deadline))
		return;
	json_t *request = json_pack("{s:s, s:i}", "what", "evict", "value", 0);

	json_decref(client_peek(job->target.daemon, "hold", client_path(request, "path", path)));
}

void adopt_evict_wait(struct adopt_job *job)
{
	while (!adopt_job_is_stopped(job)) {
		json_t *request = json_pack("{s:s}", "what", "evicted");
		json_auto_t *answer = client_peek(job->target.daemon, "wait",
						  client_path(request, "path", job->target.dir));

		if (!answer || field_flag(answer, "done"))
			return;
	}
}
