// SPDX-License-Identifier: MIT
/*
 * adopt_remove.c - remove the originals of an adoption with --move
 *
 * This is the only code that deletes the user's files.  An original is unlinked only if:
 *
 * I1  Its copy is sealed, and all its contents are on this device.  The copy stays open from then
 *     on, so it is not evicted.  A database's journal is never sealed, and stays in the data log.
 * I2  The folder was synced after that.  This makes the blocks, the version's record and the copy's
 *     name durable, in the store of shared files and in the store of ignored files.
 * I3  After I1 and I2, the copy was read from the store, not from the page cache, and has the type
 *     and contents of the original.  The adoption's log is never a reason to remove anything.
 *     The copy of a git index may differ in its caches.
 * I4  The copy has the original's owner, group and extended attributes, including ACLs, and a copy
 *     that we made has its mode.  Sockets and device nodes do not work in a folder, so they stay.
 * I5  Its inode, size and ctime are those that were seen when it was copied.  Our own renames and
 *     unlinks change the ctime of all its hard links, so the log carries the expected value.
 * I6  No process has it open for writing from before I3 until the unlink.  The kernel grants a read
 *     lease only then, also counting shared mappings and other users, and breaks the lease when a
 *     writer arrives.
 * I7  The name that is unlinked is one that no other process uses.  The original is first renamed
 *     into ADOPT_HOLDING_DIR and checked there.  So a file that replaces it is never unlinked, and
 *     a writer cannot find it between the last check of the lease and the unlink.  After a crash,
 *     adopt_remove_restore_dir() puts it back.  If the disk is too full for that directory, the
 *     original gets a prefix instead.  After a crash, it is adopted under that name.
 *
 * With --remove-originals, the contents that were stored only for I1 are evicted after each batch.
 *
 * Directories are only removed with rmdir, which the kernel refuses unless they are empty.
 */
#include "cli/adopt/adopt_remove.h"
#include "base/cleanup.h"
#include "cli/adopt/adopt_evict.h"
#include "cli/adopt/adopt_git.h"
#include "cli/adopt/adopt_seed.h"
#include "codec/gitindex.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>

#define HOLDING_PREFIX ".peerfs-removing-"
#define INDEX_BYTES_MAX (64u << 20)
#define CLOSE_PATIENCE_USEC 2000000 /* for a batch */
#define SEAL_PATIENCE_USEC 120000000 /* for a batch, plus one microsecond for each byte */

static void keep(struct adopt_job *job, const struct adopt_removal *r, enum adopt_problem kind,
		 const char *reason)
{
	adopt_report_problem(&job->report, kind, r->original.path, "%s", reason);
}

/* Keep an original because of an errno value from an operation on it. */
static void keep_after_error(struct adopt_job *job, const struct adopt_removal *r, int error)
{
	if (error == EAGAIN)
		keep(job, r, ADOPT_KEPT_FOR_NOW, "it is open for writing");
	else if (error == ADOPT_CHANGED)
		keep(job, r, ADOPT_LEFT_OUT, "it changed after it was copied");
	else if (error == ADOPT_DIFFERENT)
		keep(job, r, ADOPT_KEPT, "its copy in the folder has been changed or removed");
	else if (error == ETIMEDOUT)
		keep(job, r, ADOPT_KEPT_FOR_NOW, "its copy is not safely stored yet");
	else if (error == EREMOTE)
		keep(job, r, ADOPT_KEPT_FOR_NOW,
		     "its copy cannot be stored on this computer. Free some space, or raise "
		     "cache_size");
	else if (error == ENOSPC && job->copies_nothing) /* removing the others makes room */
		keep(job, r, ADOPT_KEPT_FOR_NOW, "the disk was too full to remove it safely");
	else if (error != ENOENT && !adopt_job_stop_if_fatal(job, error))
		adopt_report_problem(&job->report, ADOPT_KEPT_FOR_NOW, r->original.path,
				     "it cannot be verified and removed: %s", strerror(error));
}

/* ---- the holding directory ---- */

static int rename_if_free(int from_dir, const char *from, int to_dir, const char *to)
{
	if (renameat2(from_dir, from, to_dir, to, RENAME_NOREPLACE) == 0)
		return 0;
	if (errno != EINVAL) /* the file system lacks the flag */
		return errno;
	if (faccessat(to_dir, to, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
		return EEXIST;
	return renameat(from_dir, from, to_dir, to) < 0 ? errno : 0;
}

static void make_writable(int dir)
{
	struct stat st;

	if (fstat(dir, &st) == 0 && (st.st_mode & S_IRWXU) != S_IRWXU)
		(void)fchmod(dir, (st.st_mode & 07777) | S_IRWXU);
}

static int open_holding_dir(int dir)
{
	const int fd = adopt_walk_open(dir, ADOPT_HOLDING_DIR, O_DIRECTORY);

	if (fd >= 0 || errno != ENOENT)
		return fd;
	make_writable(dir);
	if (mkdirat(dir, ADOPT_HOLDING_DIR, 0700) < 0)
		return -1;
	return adopt_walk_open(dir, ADOPT_HOLDING_DIR, O_DIRECTORY);
}

/* Where an original is while it is checked. */
struct held {
	int dir;
	char name[NAME_MAX + 1];
};

/* I7.  The caller closes ret->dir, also after an error. */
static int hold(const struct adopt_entry *e, struct held *ret)
{
	ret->dir = open_holding_dir(e->dir);
	const bool is_full = ret->dir < 0 && (errno == ENOSPC || errno == EDQUOT);

	if (is_full)
		ret->dir = fcntl(e->dir, F_DUPFD_CLOEXEC, 0);
	if (ret->dir < 0)
		return errno;
	(void)!snprintf(ret->name, sizeof(ret->name), "%s%s", is_full ? HOLDING_PREFIX : "",
			e->name);
	return rename_if_free(e->dir, e->name, ret->dir, ret->name);
}

static void empty_holding_dir(int dir)
{
	auto_fd fd = adopt_walk_open(dir, ADOPT_HOLDING_DIR, O_DIRECTORY);
	auto_dirlist list = dirlist_open(fd, ".");

	while (dirlist_next(&list))
		(void)rename_if_free(fd, list.name, dir, list.name);
}

void adopt_remove_restore_dir(int dir, mode_t mode)
{
	char name[64];
	struct stat st;

	if (fstatat(dir, ADOPT_HOLDING_DIR, &st, AT_SYMLINK_NOFOLLOW) == 0) {
		empty_holding_dir(dir);
		/* If a name has been taken meanwhile, its file is adopted under another path. */
		(void)snprintf(name, sizeof(name), "recovered-%" PRIu64, (uint64_t)st.st_ino);
		if (unlinkat(dir, ADOPT_HOLDING_DIR, AT_REMOVEDIR) < 0)
			(void)rename_if_free(dir, ADOPT_HOLDING_DIR, dir, name);
	}
	if ((mode & S_IRWXU) != S_IRWXU && fstat(dir, &st) == 0 && st.st_mode == (mode | S_IRWXU))
		(void)fchmod(dir, mode & 07777);
}

/* ---- one original ---- */

static bool is_same_version(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_size == b->st_size && a->st_mode == b->st_mode &&
	       adopt_file_same_time(a->st_mtim, b->st_mtim);
}

/* I5 */
static bool is_unchanged(const struct adopt_job *job, const struct adopt_entry *e,
			 const struct stat *now)
{
	if (!is_same_version(&e->st, now))
		return false;
	if (adopt_file_same_time(e->st.st_ctim, now->st_ctim))
		return true;
	const struct adopt_item link =
		adopt_log_get(job->log, adopt_log_link_key(e->volume, &e->st), NULL);

	return link.stage != ADOPT_UNSEEN && adopt_file_same_time(link.ctime, now->st_ctim);
}

/* I5: note the ctime that we have given to the other hard links. */
static void note_ctime(struct adopt_job *job, const struct adopt_entry *e, int original)
{
	const struct adopt_key key = adopt_log_link_key(e->volume, &e->st);
	const char *path;
	struct adopt_item link = adopt_log_get(job->log, key, &path);
	struct stat st;

	if (link.stage == ADOPT_UNSEEN || fstat(original, &st) < 0 || st.st_nlink == 0)
		return;
	link.ctime = st.st_ctim;
	(void)adopt_job_require(job, adopt_log_put(job->log, key, &link, path));
}

struct comparison {
	struct adopt_job *job;
	int leased; /* or -1 */
};

static bool has_lease(int fd)
{
	return fd < 0 || fcntl(fd, F_GETLEASE) == F_RDLCK;
}

/* A writer is blocked until the lease is released, so give way at once. */
static bool may_go_on(void *arg, uint64_t bytes)
{
	const struct comparison *c = arg;

	(void)bytes;
	progress_draw(&c->job->bar);
	return has_lease(c->leased) && !adopt_job_is_stopped(c->job);
}

/* "git status" rewrites the copy of an index, with the inode numbers and times in the folder. */
static bool is_git_index(const struct adopt_removal *r)
{
	return S_ISREG(r->original.st.st_mode) && strcmp(r->original.name, "index") == 0 &&
	       adopt_git_has_head(r->copy_dir);
}

static bool read_index(int fd, struct wr *ret)
{
	uint8_t part[4096];

	for (size_t len = 1; len; wr_raw(ret, part, len))
		if (ret->len > INDEX_BYTES_MAX ||
		    fdio_read_some(fd, part, sizeof(part), ret->len, &len) || ret->bad)
			return false;
	return true;
}

static bool stages_the_same(int original, int copy)
{
	auto_wr before = {0}, now = {0};

	return read_index(original, &before) && read_index(copy, &now) &&
	       gitindex_equal(wr_view(&before), wr_view(&now));
}

/* I3 */
static int compare(struct adopt_job *job, int original, int leased, int copy)
{
	struct comparison c = {job, leased};
	bool (*const advance)(void *, uint64_t) = job->io.advance;
	uint64_t checksum;

	job->io.advance = may_go_on;
	job->io.arg = &c;
	const int error = adopt_file_compare(&job->io, original, copy, &checksum);

	job->io.advance = advance;
	job->io.arg = job;
	return has_lease(leased) ? error : EAGAIN;
}

/* I1 */
static bool is_pending_journal(const struct adopt_removal *r)
{
	return r->is_journal && adopt_target_is_pending(r->copy);
}

/* Check an original in the holding directory, and unlink it. */
static int remove_held(struct adopt_job *job, const struct adopt_removal *r,
		       const struct held *held, int original)
{
	const struct adopt_entry *e = &r->original;
	const int leased = S_ISREG(e->st.st_mode) ? original : -1;
	struct stat before, after, copy;

	if (fstatat(held->dir, held->name, &before, AT_SYMLINK_NOFOLLOW) < 0)
		return errno;
	if (!is_same_version(&e->st, &before)) /* I7: original still holds that inode number */
		return ADOPT_CHANGED;
	const int error = compare(job, original, leased, r->copy);
	const bool is_refreshed =
		error == ADOPT_DIFFERENT && is_git_index(r) && stages_the_same(original, r->copy);

	if (error && !is_refreshed)
		return error;
	if (fstat(r->copy, &copy) < 0)
		return errno;
	/* When the folder recognizes a journal, it moves the contents to another inode. */
	if (copy.st_nlink == 0 &&
	    (!r->is_journal || fstatat(r->copy_dir, r->copy_name, &copy, AT_SYMLINK_NOFOLLOW) < 0 ||
	     copy.st_size != before.st_size))
		return ADOPT_DIFFERENT;
	if (leased >= 0 && copy.st_size > 0 && !is_pending_journal(r) &&
	    !adopt_target_has_contents(&job->target, r->copy))
		return EREMOTE; /* I1, once more */
	if (adopt_file_lost_attribute(&job->io, original, r->copy)) /* I4, once more */
		return ADOPT_CHANGED;
	if (fstat(original, &after) < 0)
		return errno;
	if (!is_same_version(&before, &after) ||
	    !adopt_file_same_time(before.st_ctim, after.st_ctim))
		return ADOPT_CHANGED;
	if (!has_lease(leased)) /* I6 */
		return EAGAIN;
	return unlinkat(held->dir, held->name, 0) < 0 ? errno : 0;
}

/* I4.  The original is listed if the result is false. */
static bool has_all_attributes(struct adopt_job *job, const struct adopt_removal *r, int original)
{
	const char *lost = adopt_file_lost_attribute(&job->io, original, r->copy);
	struct stat copy;

	if (!lost && r->created && !is_git_index(r) && fstat(r->copy, &copy) == 0 &&
	    copy.st_mode != r->original.st.st_mode)
		lost = "permissions";
	if (!lost)
		return true;
	/* A daemon that has died is not a reason to keep the original for good. */
	if (adopt_job_require(job, adopt_target_check(&job->target)))
		adopt_report_problem(&job->report, ADOPT_KEPT, r->original.path,
				     "its copy does not have its %s", lost);
	return false;
}

/* Returns 0 if the original has been removed or listed. */
static int remove_original(struct adopt_job *job, const struct adopt_removal *r)
{
	const struct adopt_entry *e = &r->original;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);
	struct stat now;

	if (original < 0)
		return errno;
	if (!has_all_attributes(job, r, original))
		return 0;
	if (S_ISREG(e->st.st_mode) && fcntl(original, F_SETLEASE, F_RDLCK) < 0) { /* I6 */
		if (errno == EAGAIN)
			return EAGAIN;
		keep(job, r, ADOPT_KEPT,
		     "its file system cannot tell whether it is open for writing");
		return 0;
	}
	if (fstat(original, &now) < 0)
		return errno;
	if (!is_unchanged(job, e, &now))
		return ADOPT_CHANGED;
	struct held held;
	int error = hold(e, &held);
	auto_fd holding = held.dir;

	if (error)
		return error == EROFS ? EACCES : error; /* it is not the folder that is read-only */
	error = remove_held(job, r, &held, original);
	if (error)
		(void)rename_if_free(holding, held.name, e->dir, e->name);
	else
		job->report.removed++;
	note_ctime(job, e, original);
	return error;
}

/* I1.  Returns EREMOTE if contents are still missing on this device. */
static int store_contents(struct adopt_job *job, const struct adopt_removal *r)
{
	if (adopt_target_has_contents(&job->target, r->copy))
		return 0;
	auto_fd original = adopt_walk_open(r->original.dir, r->original.name, 0);
	int error = original < 0 ? errno : adopt_seed(job, original, r->copy);

	if (!error && !adopt_target_has_contents(&job->target, r->copy))
		error = compare(job, original, -1,
				r->copy); /* it downloads the rest, if that fits */
	return error || adopt_target_has_contents(&job->target, r->copy) ? error : EREMOTE;
}

/* Open the copy and wait for I1.  r->copy is -1 if the original stays. */
static void open_copy(struct adopt_job *job, struct adopt_removal *r, uint64_t deadline)
{
	const mode_t type = r->original.st.st_mode & S_IFMT;
	struct stat st;
	int error = 0;

	if (type != S_IFREG && type != S_IFLNK && type != S_IFIFO) { /* I4 */
		keep(job, r, ADOPT_KEPT, "a socket or device node does not work in a folder");
		return;
	}
	if (r->copy_dir < 0)
		error = ENOENT;
	else if (fstatat(r->copy_dir, r->copy_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		error = errno;
	else if ((st.st_mode & S_IFMT) != type ||
		 (type == S_IFREG && st.st_size != r->original.st.st_size && !is_git_index(r)))
		error = ADOPT_DIFFERENT;
	if (!error) {
		r->copy = adopt_file_open(r->copy_dir, r->copy_name, type,
					  adopt_target_uncached(&job->target));
		error = r->copy < 0 ? errno : 0;
	}
	if (!error && type == S_IFREG && st.st_size > 0 && !is_pending_journal(r)) {
		error = adopt_target_wait_sealed(&job->target, r->copy, deadline);
		if (!error)
			error = store_contents(job, r);
	}
	if (!error)
		return;
	keep_after_error(job, r, error == ENOENT ? ADOPT_DIFFERENT : error);
	fdio_cleanup(&r->copy);
	r->copy = -1;
}

static void evict_stored(struct adopt_job *job, const struct adopt_removal *batch, size_t count)
{
	const uint64_t deadline = clock_usec() + CLOSE_PATIENCE_USEC;
	bool has_stored = false;

	for (const struct adopt_removal *r = batch; r < batch + count; r++) {
		if (r->was_absent)
			adopt_evict_file(job, r->copy_dir, r->copy_name, deadline);
		has_stored |= r->was_absent;
	}
	if (has_stored) /* The next batch may need the space. */
		adopt_evict_wait(job);
}

void adopt_remove_batch(struct adopt_job *job, struct adopt_removal *batch, size_t count)
{
	uint64_t deadline = clock_usec() + SEAL_PATIENCE_USEC;

	for (size_t i = 0; i < count; i++) {
		batch[i].copy = -1;
		batch[i].was_absent = job->frees_space &&
				      adopt_evict_is_absent(batch[i].copy_dir, batch[i].copy_name);
		deadline += adopt_file_data_bytes(&batch[i].original.st);
	}
	for (size_t i = 0; i < count && !adopt_job_is_stopped(job); i++)
		open_copy(job, &batch[i], deadline);
	if (!adopt_job_is_stopped(job) &&
	    adopt_job_require(job, adopt_target_sync_blocks(&job->target)) &&
	    adopt_job_require(job, adopt_target_sync(&job->target))) /* I2 */
		(void)adopt_job_require(job, adopt_log_commit(job->log));
	for (size_t i = 0; i < count; i++) {
		const bool go = batch[i].copy >= 0 && !adopt_job_is_stopped(job);
		const int error = go ? remove_original(job, &batch[i]) : 0;

		if (error)
			keep_after_error(job, &batch[i], error);
		fdio_cleanup(&batch[i].copy);
	}
	evict_stored(job, batch, count);
}

void adopt_remove_dir(struct adopt_job *job, const struct adopt_entry *dir)
{
	if (dir->dir != AT_FDCWD)
		make_writable(dir->dir);
	if (unlinkat(dir->dir, dir->name, AT_REMOVEDIR) == 0 || errno == ENOENT)
		return;
	if (errno != ENOTEMPTY && errno != EEXIST)
		adopt_report_problem(&job->report, ADOPT_KEPT, dir->path,
				     "it cannot be removed: %s", strerror(errno));
	else if (adopt_report_is_complete(&job->report)) /* nothing explains it */
		adopt_report_problem(&job->report, ADOPT_LEFT_OUT, dir->path, "it has new entries");
}
