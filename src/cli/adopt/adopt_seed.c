// SPDX-License-Identifier: MIT
/* adopt_seed.c - give the daemon an original's contents, so that it need not download them */
#include "cli/adopt/adopt_seed.h"
#include "cli/client/client.h"
#include "os/fdio.h"
#include "os/field.h"
#include <limits.h>
#include <sys/mman.h>
#include <sys/sendfile.h>

#define WINDOW_BYTES (16U << 20)

/* Send a request with one window.  Return the daemon's whole answer, or NULL. */
static json_t *send_window(struct ctl *daemon, const char *method, json_t *take_request,
			   int original, off_t offset)
{
	auto_fd window = memfd_create("peerfs-seed", MFD_CLOEXEC);
	json_t *answer = NULL;
	off_t end = offset;

	if (window < 0 || sendfile(window, original, &end, WINDOW_BYTES) <= 0) {
		json_decref(take_request);
		return NULL;
	}
	field_set_number(take_request, "offset", (uint64_t)offset);
	return ctl_ask(daemon, method, take_request, window, &answer) ? NULL : answer;
}

bool adopt_seed_equals(struct adopt_job *job, int original, off_t size, const json_t *version)
{
	for (off_t offset = 0; offset < size;) {
		json_t *request = json_pack("{s:s, s:s, s:s}", "name", job->target.folder, "inode",
					    field_text(version, "inode"), "version",
					    field_text(version, "version"));
		json_auto_t *answer = send_window(job->target.daemon, "compare_version", request,
						  original, offset);
		const json_t *result = json_object_get(answer, "parameters");
		const off_t next = (off_t)field_number(result, "next");

		if (next <= offset || field_flag(result, "differs") || adopt_job_is_stopped(job))
			return false;
		offset = next;
	}
	return true;
}

int adopt_seed(struct adopt_job *job, int original, int copy)
{
	const uint64_t shown = job->bar.bytes;
	char path[PATH_MAX] = "";
	struct stat st;
	int error = 0;

	if (adopt_target_has_contents(&job->target, copy) || fstat(original, &st) < 0 ||
	    readlink(adopt_file_path(copy).text, path, sizeof(path) - 1) < 0)
		return 0;
	for (off_t offset = 0; offset < st.st_size && !error;) {
		json_t *answer =
			send_window(job->target.daemon, "seed",
				    client_path(json_object(), "path", path), original, offset);
		const json_t *result = json_object_get(answer, "parameters");
		const off_t next = (off_t)field_number(result, "next");

		error = field_flag(result, "differs") ? ADOPT_DIFFERENT : 0;
		json_decref(answer);
		if (next <= offset) /* it has failed, so reading the copy will download the rest */
			break;
		offset = next;
		job->bar.bytes = shown + (uint64_t)offset;
		progress_draw(&job->bar);
		if (adopt_job_is_stopped(job))
			error = EINTR;
	}
	job->bar.bytes = shown;
	return error;
}
