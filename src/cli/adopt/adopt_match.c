// SPDX-License-Identifier: MIT
/* adopt_match.c - compare an original with the entries that have had its path in the folder */
#include "cli/adopt/adopt_match.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/stream.h"
#include "os/fdio.h"
#include "os/field.h"
#include <limits.h>
#include <sys/socket.h>

#define LABEL "Comparing with the history"

/* Return a new request for the method "former_entries", or NULL for a special file. */
static json_t *describe(const struct adopt_entry *e)
{
	char target[PATH_MAX] = "";

	if (S_ISDIR(e->st.st_mode))
		return json_pack("{s:b}", "directory", true);
	if (S_ISREG(e->st.st_mode))
		return json_pack("{s:I}", "size", (json_int_t)e->st.st_size);
	if (S_ISLNK(e->st.st_mode) && readlinkat(e->dir, e->name, target, sizeof(target) - 1) > 0)
		return client_path(json_object(), "target", target);
	return NULL;
}

static bool may_go_on(struct adopt_job *job)
{
	(void)job->target.waiting(job->target.arg, LABEL);
	return !adopt_job_is_stopped(job);
}

/* Return true if a stream has the size bytes of a file, and then ends. */
static bool has_bytes_of(struct adopt_job *job, int stream, int file, uint64_t size)
{
	for (uint64_t offset = 0; may_go_on(job);) {
		const ssize_t len = recv(stream, job->io.copy, ADOPT_BLOCK, MSG_WAITALL);

		if (len <= 0)
			return len == 0 && offset == size;
		if (fdio_read(file, job->io.original, (size_t)len, offset))
			return false;
		if (memcmp(job->io.original, job->io.copy, (size_t)len) != 0)
			return false;
		offset += (uint64_t)len;
	}
	return false;
}

static bool equals_version(struct adopt_job *job, const struct adopt_entry *e, const json_t *match)
{
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);
	int stream;

	if (original < 0)
		return false;
	json_t *request = json_pack("{s:s, s:s}", "inode", field_text(match, "inode"), "version",
				    field_text(match, "version"));

	if (stream_start(job->target.daemon, "past_read",
			 client_path(request, "path", job->target.dir), &stream))
		return false;
	const bool is_equal = has_bytes_of(job, stream, original, (uint64_t)e->st.st_size);

	(void)close(stream);
	stream_abandon(job->target.daemon); /* a stream that has failed is too short */
	return is_equal;
}

static bool has_equal(struct adopt_job *job, const struct adopt_entry *e, const json_t *matches,
		      bool is_current, bool may_read)
{
	for (size_t i = 0; i < json_array_size(matches); i++) {
		const json_t *match = json_array_get(matches, i);

		if (field_flag(match, "current") != is_current)
			continue;
		if (!json_object_get(match, "version"))
			return true;
		if (may_read && equals_version(job, e, match))
			return true;
	}
	return false;
}

enum adopt_match adopt_match(struct adopt_job *job, const struct adopt_entry *e, bool reads_current)
{
	auto_free char *path = adopt_walk_join(job->target.dir, e->path);
	json_t *request = path && may_go_on(job) ? describe(e) : NULL;

	if (!request)
		return ADOPT_MATCH_NONE;
	json_auto_t *answer = client_peek(job->target.daemon, "former_entries",
					  client_path(request, "path", path));
	const json_t *matches = json_object_get(answer, "entries");

	if (has_equal(job, e, matches, true, reads_current))
		return ADOPT_MATCH_CURRENT;
	return has_equal(job, e, matches, false, true) ? ADOPT_MATCH_FORMER : ADOPT_MATCH_NONE;
}
