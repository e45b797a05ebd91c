// SPDX-License-Identifier: MIT
/* adopt_match.c - compare an original with the entries that have had its path in the folder */
#include "cli/adopt/adopt_match.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_seed.h"
#include "cli/client/client.h"
#include "cli/client/stream.h"
#include "os/fdio.h"
#include "os/field.h"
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

static bool reads_equal(struct adopt_job *job, int original, off_t size, const json_t *version)
{
	json_t *request = json_pack("{s:s, s:s}", "inode", field_text(version, "inode"), "version",
				    field_text(version, "version"));
	int stream;

	if (stream_start(job->target.daemon, "past_read",
			 client_path(request, "path", job->target.dir), &stream))
		return false;
	const bool is_equal = has_bytes_of(job, stream, original, (uint64_t)size);

	(void)close(stream);
	stream_abandon(job->target.daemon); /* a stream that has failed is too short */
	return is_equal;
}

static bool equals_version(struct adopt_job *job, const struct adopt_entry *e,
			   const json_t *version)
{
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);

	if (original < 0)
		return false;
	if (job->root == ADOPT_ROOT_MOUNT_POINT)
		return reads_equal(job, original, e->st.st_size, version);
	return adopt_seed_equals(job, original, e->st.st_size, version);
}

static enum adopt_fate fate_of(const json_t *entry)
{
	if (field_flag(entry, "current"))
		return FATE_IN_PLACE;
	if (json_object_get(entry, "moved_to"))
		return FATE_MOVED;
	return field_flag(entry, "exists") ? FATE_EDITED : FATE_DELETED;
}

/* Return the first of the daemon's entries that has a fate and equals the original, or NULL. */
static const json_t *find_equal(struct adopt_job *job, const struct adopt_entry *e,
				const json_t *entries, enum adopt_fate fate, bool may_compare)
{
	for (size_t i = 0; i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);

		if (fate_of(entry) != fate)
			continue;
		if (!json_object_get(entry, "version")) /* It has no contents. */
			return entry;
		if (may_compare && equals_version(job, e, entry))
			return entry;
	}
	return NULL;
}

void adopt_match(struct adopt_job *job, const struct adopt_entry *e, bool compares_current,
		 struct adopt_match *ret)
{
	auto_free char *path = adopt_walk_join(job->target.dir, e->path);
	json_t *request = path && may_go_on(job) ? describe(e) : NULL;

	ret->fate = FATE_UNKNOWN;
	ret->moved_to[0] = 0;
	if (!request)
		return;
	json_auto_t *answer = client_peek(job->target.daemon, "former_entries",
					  client_path(request, "path", path));
	const json_t *entries = json_object_get(answer, "entries");

	if (find_equal(job, e, entries, FATE_IN_PLACE, compares_current)) {
		const bool is_replaced =
			S_ISDIR(e->st.st_mode) && find_equal(job, e, entries, FATE_MOVED, false);

		ret->fate = is_replaced ? FATE_MOVED : FATE_IN_PLACE;
		return;
	}
	const json_t *moved = find_equal(job, e, entries, FATE_MOVED, true);

	if (moved && client_read_path(moved, "moved_to", ret->moved_to, sizeof(ret->moved_to)))
		ret->fate = FATE_MOVED;
	else if (find_equal(job, e, entries, FATE_EDITED, true))
		ret->fate = FATE_EDITED;
	else if (find_equal(job, e, entries, FATE_DELETED, true))
		ret->fate = FATE_DELETED;
}
