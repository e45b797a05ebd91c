// SPDX-License-Identifier: MIT
/* adopt_target.c - the place that an adoption copies into, and what it guarantees */
#include "cli/adopt/adopt_target.h"
#include "base/ids.h"
#include "base/text.h"
#include "cli/adopt/adopt_space.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/status/diagnose.h"
#include "cli/status/show_originals.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
#include <fcntl.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#define SEAL_POLL_MS 2
#define FULL_PATIENCE_USEC 3000000
#define SPACE_POLL_MS 200
#define SAFETY_POLL_MS 500
#define SPACE_PATIENCE_USEC 90000000 /* the data log is freed about 40 seconds after sealing */
#define HISTORY_POLL_MS 50
#define HISTORY_START_USEC 20000000 /* for a member to begin sending it */
#define HISTORY_PATIENCE_USEC 900000000
#define CREDIT_MAX (UINT64_C(1) << 30) /* other programs fill the disk too */

/* The daemon does not announce what is waited for here, so it has to be polled. */
static bool pause_for(const struct adopt_target *t, const char *label, long ms)
{
	(void)nanosleep(&(struct timespec){.tv_nsec = ms * 1000000}, NULL);
	return !t->waiting || t->waiting(t->arg, label);
}

int adopt_target_uncached(const struct adopt_target *t)
{
	return t->folder ? O_DIRECT : 0;
}

int adopt_target_check(const struct adopt_target *t)
{
	struct statvfs disk; /* the kernel never answers this from its cache */

	return fstatvfs(t->root, &disk) < 0 ? errno : 0;
}

void adopt_target_revalidate(int dir, const char *name)
{
	struct statx st;

	/* The daemon answers ESTALE for a lost inode, and the kernel then looks the name up again.
	 */
	(void)statx(dir, name, AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &st);
}

bool adopt_target_has_sound_rules(const struct adopt_target *t)
{
	if (!t->folder)
		return true;
	json_auto_t *folder =
		client_peek(t->daemon, "folder", json_pack("{s:s}", "name", t->folder));
	const char *error = field_text(folder, "ignore_error");
	const bool is_sound = !error[0];

	if (!is_sound)
		output_warn("files that should be ignored would be shared: %s", error);
	return is_sound;
}

int adopt_target_sync(const struct adopt_target *t)
{
	/* In a folder, fsync of any directory syncs the data log and journal of both stores. */
	return (t->folder ? fsync(t->root) : syncfs(t->root)) < 0 ? errno : 0;
}

int adopt_target_sync_blocks(const struct adopt_target *t)
{
	json_t *answer;

	if (!t->folder)
		return 0;
	if (ctl_ask(t->daemon, "sync_blocks", json_pack("{s:s}", "name", t->folder), -1, &answer))
		return ENOTCONN;
	const uint64_t code = field_number(json_object_get(answer, "parameters"), "exit");

	json_decref(answer);
	return code ? EIO : 0;
}

/* Return false for a repository's own data and a file manager's thumbnails. */
static bool is_worth_comparing(const char *path)
{
	for (const char *slash; (slash = strchr(path, '/')); path = slash + 1)
		if (repo_system_of((struct bytes){(const uint8_t *)path, (size_t)(slash - path)}))
			return false;
	return !toolfile_is(bytes_text(path), TOOLFILE_CLUTTER);
}

int adopt_target_note_pair(const struct adopt_target *t, const char *path, const char *copy,
			   uint64_t *conflicts)
{
	json_auto_t *answer = NULL;

	if (!t->folder || !is_worth_comparing(path))
		return 0;
	json_t *pair = client_path(client_path(json_object(), "path", path), "copy", copy);

	if (ctl_ask(t->daemon, "note_doubled",
		    json_pack("{s:s, s:[o]}", "name", t->folder, "pairs", pair), -1, &answer))
		return ENOTCONN;
	const json_t *result = json_object_get(answer, "parameters");
	const uint64_t code = field_number(result, "exit");

	*conflicts += field_number(result, "conflicts");
	if (!code)
		return 0;
	return code == EXIT_NO_SPACE ? ENOSPC : EIO;
}

static int read_xattr(int fd, const char *name, char *ret, size_t size)
{
	const ssize_t len = fgetxattr(fd, name, ret, size - 1);

	ret[MAX(len, 0)] = 0;
	return len < 0 ? errno : 0;
}

bool adopt_target_has_contents(const struct adopt_target *t, int fd)
{
	char state[32];

	if (!t->folder)
		return true;
	return read_xattr(fd, "user.peerfs.state", state, sizeof(state)) == 0 &&
	       (strcmp(state, "local") == 0 || strcmp(state, "ignored") == 0);
}

/* Returns EAGAIN while the file is being sealed. */
static int check_sealed(int fd)
{
	char state[32], version[64];
	int error = read_xattr(fd, "user.peerfs.state", state, sizeof(state));

	if (error)
		return error;
	if (strcmp(state, "pending") == 0)
		return EAGAIN;
	if (strcmp(state, "local") == 0 || strcmp(state, "partial") == 0 ||
	    strcmp(state, "remote") == 0)
		return 0;
	if (strcmp(state, "ignored") != 0)
		return ETIMEDOUT;
	/* An ignored file has no other state, but it gets its first version when it is sealed. */
	error = read_xattr(fd, "user.peerfs.version", version, sizeof(version));
	if (error)
		return error;
	const char *counter = strrchr(version, '-');

	return counter && strcmp(counter, "-0") != 0 ? 0 : EAGAIN;
}

static bool is_full(const struct adopt_target *t)
{
	struct statvfs disk;

	return fstatvfs(t->root, &disk) == 0 && disk.f_blocks && disk.f_bavail == 0;
}

bool adopt_target_is_pending(int fd)
{
	return check_sealed(fd) == EAGAIN;
}

int adopt_target_wait_sealed(const struct adopt_target *t, int fd, uint64_t deadline)
{
	const uint64_t started = clock_usec();

	while (t->folder) {
		const int error = check_sealed(fd);

		if (error != EAGAIN)
			return error;
		if (clock_usec() > deadline)
			return ETIMEDOUT;
		if (clock_usec() - started > FULL_PATIENCE_USEC && is_full(t))
			return ENOSPC;
		if (!pause_for(t, NULL, SEAL_POLL_MS))
			return EINTR;
	}
	return 0;
}

bool adopt_target_take_space(struct adopt_target *t, uint64_t bytes)
{
	if (!t->folder)
		return true;
	if (t->credit < adopt_space_to_write(bytes))
		return false;
	t->credit -= adopt_space_to_write(bytes);
	return true;
}

struct space {
	uint64_t usable; /* now */
	uint64_t reachable; /* once the data log has been freed */
};

static int measure_space(const struct adopt_target *t, struct space *ret)
{
	struct statvfs disk;

	if (fstatvfs(t->root, &disk) < 0)
		return errno;
	json_t *folder = client_peek(t->daemon, "folder", json_pack("{s:s}", "name", t->folder));

	if (!folder)
		return ENOTCONN;
	const uint64_t available =
		disk.f_blocks ? field_number(folder, "store_free") : UINT64_MAX / 2;
	const uint64_t data_log = field_number(folder, "data_bytes");
	const uint64_t size = (uint64_t)disk.f_blocks * disk.f_frsize;
	const uint64_t reserve =
		adopt_space_reserve(size, data_log) + field_number(folder, "bytes_unsealed");

	ret->usable = available - MIN(available, reserve);
	/* Ignored files have a data log of their own, whose size is not reported. */
	ret->reachable = available + data_log + field_number(folder, "ignored_bytes");
	ret->reachable -= MIN(ret->reachable, adopt_space_reserve(size, 0));
	json_decref(folder);
	return 0;
}

int adopt_target_wait_for_space(struct adopt_target *t, uint64_t bytes)
{
	const uint64_t needed = adopt_space_to_write(bytes);
	uint64_t best = 0, deadline = clock_usec() + SPACE_PATIENCE_USEC;

	while (t->folder) {
		struct space space = {0};
		const int error = measure_space(t, &space);

		if (error)
			return error;
		if (space.usable >= needed) {
			t->credit = MIN(space.usable - needed, CREDIT_MAX);
			return 0;
		}
		if (space.usable > best) {
			best = space.usable;
			deadline = clock_usec() + SPACE_PATIENCE_USEC;
		}
		if (space.reachable < needed || clock_usec() > deadline)
			return ENOSPC;
		if (!pause_for(t, "Waiting for disk space", SPACE_POLL_MS))
			return EINTR;
	}
	return 0;
}

/* Return the folder as "status" judges it, or NULL.  The caller frees it. */
static json_t *judge_folder(const struct adopt_target *t)
{
	json_auto_t *status = client_peek(t->daemon, "status", NULL);
	json_auto_t *peers = client_peek(t->daemon, "peers", NULL);
	json_auto_t *members = diagnose_other_members(peers, t->folder);
	json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (peers && field_is(folder, "name", t->folder)) {
			diagnose_folder(folder, members);
			return json_incref(folder);
		}
	}
	return NULL;
}

int adopt_target_wait_safe(const struct adopt_target *t, uint64_t deadline)
{
	for (;;) {
		json_auto_t *folder = judge_folder(t);

		if (!folder)
			return ENOTCONN;
		if (show_originals_may_go(folder))
			return 0;
		if (!field_number(folder, "connected") && !json_object_get(folder, "bucket"))
			return ETIMEDOUT;
		if (clock_usec() > deadline)
			return ETIMEDOUT;
		if (!pause_for(t, "Waiting for the second copy", SAFETY_POLL_MS))
			return EINTR;
	}
}

int adopt_target_wait_history(const struct adopt_target *t)
{
	const uint64_t started = clock_usec();
	uint64_t last_fetching = started;

	for (;;) {
		json_auto_t *folder =
			client_peek(t->daemon, "folder", json_pack("{s:s}", "name", t->folder));
		const json_t *checkpoints = json_object_get(folder, "checkpoints");
		const uint64_t now = clock_usec();

		if (field_is(checkpoints, "history", "fetching"))
			last_fetching = now;
		else if (!field_is(checkpoints, "history", "waiting"))
			return 0;
		if (!field_number(folder, "connected"))
			return ETIMEDOUT;
		if (now - last_fetching > HISTORY_START_USEC ||
		    now - started > HISTORY_PATIENCE_USEC)
			return ETIMEDOUT;
		if (!pause_for(t, "Fetching the history", HISTORY_POLL_MS))
			return EINTR;
	}
}

/* The daemon writes an inode's ID as two hexadecimal numbers with a dot between them. */
static uint64_t inode_number(const char *id)
{
	struct inode_id inode;
	char *end;

	inode.inc = strtoull(id, &end, 16);
	if (*end != '.')
		return 0;
	inode.op = strtoull(end + 1, NULL, 16);
	return ids_ino(inode);
}

/* Return the daemon's answer about the versions of a path, or NULL. */
static json_t *history_of(const struct adopt_target *t, const char *path)
{
	char *absolute = t->folder ? adopt_walk_join(t->dir, path) : NULL;

	if (!absolute)
		return NULL;
	json_t *answer =
		client_peek(t->daemon, "versions", client_path(json_object(), "path", absolute));

	free(absolute);
	return answer;
}

bool adopt_target_remembers(const struct adopt_target *t, const char *path, uint64_t inode)
{
	json_auto_t *history = history_of(t, path);
	const json_t *versions = json_object_get(history, "versions");
	bool found = false;

	for (size_t i = 0; i < json_array_size(versions); i++)
		found |= inode_number(field_text(json_array_get(versions, i), "inode")) == inode;
	return found;
}

bool adopt_target_left_since(const struct adopt_target *t, const char *path, int64_t ms)
{
	json_auto_t *history = history_of(t, path);
	return json_integer_value(json_object_get(history, "until_ms")) >= ms;
}
