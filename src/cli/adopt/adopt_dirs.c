// SPDX-License-Identifier: MIT
/* adopt_dirs.c - a source directory and its copy, while entries are adopted into it */
#include "cli/adopt/adopt_dirs.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "cli/adopt/adopt_git.h"
#include "cli/adopt/adopt_gitignore.h"
#include "cli/adopt/adopt_outdated.h"
#include "cli/adopt/adopt_remove.h"
#include "codec/gitref.h"
#include "mount/virtual.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "replica/special/builddir.h"
#include <fcntl.h>

#define EXTENSION_MAX 16 /* bytes of ".txt" that stay at the end of a name */

void adopt_dirs_name(const struct adopt_job *job, const struct adopt_dir *dir, const char *name,
		     unsigned variant, char ret[NAME_MAX + 1])
{
	const char *dot = strrchr(name, '.');
	const char *extension = dot && dot != name && strlen(dot) <= EXTENSION_MAX ? dot : "";
	char mark[128] = "", label[GITREF_LABEL_MAX + 1];

	gitref_label(job->target.device, label);
	if (variant && dir->has_refs)
		(void)snprintf(mark, sizeof(mark), ".from-%s-%u", label, variant);
	else if (variant == 1)
		(void)snprintf(mark, sizeof(mark), " (from %.64s)", job->target.device);
	else if (variant > 1)
		(void)snprintf(mark, sizeof(mark), " (from %.64s %u)", job->target.device, variant);
	const size_t whole = strlen(name) - strlen(extension);
	size_t stem = MIN(whole, NAME_MAX - strlen(mark) - strlen(extension));

	while (stem && stem < whole && ((unsigned char)name[stem] & 0xc0) == 0x80)
		stem--; /* do not cut a UTF-8 character in two */
	(void)!snprintf(ret, NAME_MAX + 1, "%.*s%s%s", (int)stem, name, mark, extension);
}

static void copy_name(const struct adopt_job *job, const struct adopt_dir *dir,
		      char ret[NAME_MAX + 1])
{
	const char *slash = strrchr(dir->path, '/');

	adopt_dirs_name(job, dir->parent, slash ? slash + 1 : dir->path, dir->item.variant, ret);
}

static int save(struct adopt_job *job, struct adopt_dir *dir, enum adopt_stage stage)
{
	dir->item.stage = (uint8_t)stage;
	return adopt_log_put(job->log, adopt_log_path_key(dir->path), &dir->item, "");
}

/* Log that the copy exists.  A second name is noted first, because no later run would do that. */
static int save_placed(struct adopt_job *job, struct adopt_dir *dir)
{
	char name[NAME_MAX + 1];
	int error = 0;

	copy_name(job, dir, name);
	if (dir->item.created && dir->item.variant > 0)
		error = adopt_dirs_note_pair(job, dir->parent, basename(dir->path), name);
	return error ? error : save(job, dir, ADOPT_PLACED);
}

int adopt_dirs_find_copy(struct adopt_job *job, struct adopt_dir *dir)
{
	char name[NAME_MAX + 1];

	if (!dir->parent)
		return job->target.root;
	if (dir->copy >= 0)
		return dir->copy;
	const int parent = adopt_dirs_find_copy(job, dir->parent);

	if (parent < 0)
		return -1;
	copy_name(job, dir, name);
	dir->copy = openat(parent, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (dir->copy < 0 && (errno == ENOTDIR || errno == ELOOP))
		errno = ENOENT;
	return dir->copy;
}

int adopt_dirs_keep_ignored(struct adopt_job *job, const struct adopt_dir *dir, const char *path,
			    const char *new_name, bool is_dir)
{
	auto_free char *new_path = adopt_dirs_copy_path(job, dir, new_name);
	const int root = job->target.root;

	if (!new_path)
		return ENOMEM;
	if (!job->target.folder || strcmp(path, new_path) == 0)
		return 0;
	if (is_dir && strcmp(basename(path), new_name) != 0 &&
	    !adopt_rules_repeat(&job->rules, root, path, new_path))
		return ADOPT_EXPOSED;
	return adopt_rules_protect(&job->rules, root, path, new_path, is_dir) ? 0 : ADOPT_EXPOSED;
}

/* Use the directory that has the name already.  Returns EEXIST if the two are different states of a
 * repository.  A copy that an interrupted run has begun is not compared. */
static int merge(struct adopt_job *job, struct adopt_dir *dir)
{
	if (dir->item.created || adopt_outdated_has_git_dir(job, dir->path) ||
	    !adopt_git_differs(dir->source, dir->copy))
		return save_placed(job, dir);
	fdio_cleanup(&dir->copy);
	dir->copy = -1;
	return EEXIST;
}

/* Make a directory as mkdirat() does.  The folder would take a new "build" for a tool's, but it
 * leaves a shared directory shared when that is renamed. */
static int make_dir(const struct adopt_job *job, const struct adopt_dir *dir, int parent,
		    const char *name)
{
	static const char interim[] = BUILDDIR_INTERIM_NAME;
	const mode_t mode = (dir->item.mode & 0777) | S_IRWXU;

	if (!job->target.folder || !adopt_gitignore_may_hold_results(dir->source, name))
		return mkdirat(parent, name, mode);
	(void)unlinkat(parent, interim, AT_REMOVEDIR); /* An interrupted run may have left it. */
	if (mkdirat(parent, interim, mode) < 0)
		return -1;
	if (renameat2(parent, interim, parent, name, RENAME_NOREPLACE) == 0)
		return 0;
	const int error = errno;

	(void)unlinkat(parent, interim, AT_REMOVEDIR);
	errno = error;
	return -1;
}

/* Try the current variant of the name.  Returns EEXIST if something else has it. */
static int create_variant(struct adopt_job *job, struct adopt_dir *dir, int parent)
{
	char name[NAME_MAX + 1];

	if (job->target.folder && !dir->item.variant && strcmp(dir->path, VIRTUAL_TOP) == 0)
		return EEXIST; /* the folder shows its history there, read-only */
	if (!dir->parent->fresh && adopt_dirs_find_copy(job, dir) >= 0)
		return merge(job, dir);
	copy_name(job, dir, name);
	int error = adopt_dirs_keep_ignored(job, dir->parent, dir->path, name, true);

	if (error)
		return error;
	dir->item.created = true;
	dir->item.created_ms = clock_wall_ms();
	error = save(job, dir, ADOPT_INTENDED);
	if (error)
		return error;
	if (make_dir(job, dir, parent, name) == 0) {
		dir->fresh = true;
		if (dir->item.variant > 0)
			adopt_dirs_report_renamed(job, dir->parent, basename(dir->path), name,
						  &dir->item);
	} else if (errno == EEXIST) {
		dir->item.created = false;
	} else {
		return errno;
	}
	if (adopt_dirs_find_copy(job, dir) < 0)
		return errno == ENOENT ? EEXIST : errno;
	return merge(job, dir);
}

/* Create the copy, or merge into a directory that the folder has under that name. */
static int create_copy(struct adopt_job *job, struct adopt_dir *dir)
{
	const int parent = adopt_dirs_need_copy(job, dir->parent);
	int error = parent < 0 ? errno : create_variant(job, dir, parent);

	while (error == EEXIST && ++dir->item.variant < ADOPT_VARIANTS)
		error = create_variant(job, dir, parent);
	return error;
}

int adopt_dirs_need_copy(struct adopt_job *job, struct adopt_dir *dir)
{
	struct stat st;

	if (adopt_dirs_find_copy(job, dir) < 0) {
		if (errno != ENOENT)
			return -1;
		errno = create_copy(job, dir);
		if (errno)
			return -1;
	}
	const int copy = adopt_dirs_find_copy(job, dir);

	if (dir->reopened || dir->fresh || !dir->item.created || fstat(copy, &st) < 0)
		return copy;
	dir->reopened = true;
	dir->copy_mode = st.st_mode & 07777;
	dir->copy_mtime = st.st_mtim;
	if ((st.st_mode & S_IRWXU) != S_IRWXU)
		(void)chmod(adopt_file_path(copy).text, dir->copy_mode | S_IRWXU);
	return copy;
}

static void restore_copy(struct adopt_job *job, struct adopt_dir *dir)
{
	const struct adopt_fd_path path = adopt_file_path(adopt_dirs_find_copy(job, dir));
	const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, dir->copy_mtime};

	(void)utimensat(AT_FDCWD, path.text, times, 0);
	if ((dir->copy_mode & S_IRWXU) != S_IRWXU)
		(void)chmod(path.text, dir->copy_mode);
}

/* If the log is not sure that the copy was created, the history tells whether the user has taken it
 * away. */
static bool was_taken_away(struct adopt_job *job, struct adopt_dir *dir)
{
	char name[NAME_MAX + 1];

	if (dir->item.stage != ADOPT_INTENDED || !dir->item.created_ms)
		return false;
	copy_name(job, dir, name);
	char *path = adopt_dirs_copy_path(job, dir->parent, name);
	const bool gone = path && adopt_target_left_since(&job->target, path, dir->item.created_ms);

	free(path);
	return gone;
}

/* Use the place to which the folder has moved an outdated directory.  Everything below it keeps its
 * relative path, so that the ignore rules in it still apply. */
static void follow_move(struct adopt_job *job, struct adopt_dir *dir)
{
	const char *path = adopt_outdated_current(job, dir->path);
	struct stat st;

	for (const struct adopt_dir *above = dir->parent; above; above = above->parent)
		if (above->moved_to)
			return;
	auto_fd moved = path ? adopt_dirs_open_path(job, path) : -1;

	if (moved < 0 || fstat(moved, &st) < 0 || !S_ISDIR(st.st_mode))
		return;
	dir->copy = fcntl(moved, F_DUPFD_CLOEXEC, 0);
	dir->moved_to = dir->copy < 0 ? NULL : path;
}

/* Removing originals changes a directory's times, so they are logged when it is first seen. */
static int start(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e)
{
	dir->item = adopt_log_get(job->log, adopt_log_path_key(e->path), NULL);
	if (dir->item.stage == ADOPT_UNSEEN || !S_ISDIR(dir->item.mode))
		dir->item = adopt_log_describe(&e->st);
	adopt_remove_restore_dir(dir->source, dir->item.mode);
	if (dir->item.stage >= ADOPT_PLACED)
		return 0;
	dir->is_outdated = adopt_outdated_is(job, e->path, VERDICT_LEFT_OUT);
	if (dir->is_outdated && dir->parent) {
		follow_move(job, dir);
		return 0;
	}
	if (dir->parent)
		return was_taken_away(job, dir) ? save(job, dir, ADOPT_PLACED)
						: create_copy(job, dir);
	dir->item.created = job->root == ADOPT_ROOT_NEW;
	return save(job, dir, ADOPT_PLACED);
}

/* With --move, HEAD may have left the source already. */
static bool has_refs(struct adopt_job *job, struct adopt_dir *parent, const char *name)
{
	return parent->has_refs || (text_is_one_of(bytes_text(name), "refs logs") &&
				    (adopt_git_has_head(parent->source) ||
				     adopt_git_has_head(adopt_dirs_find_copy(job, parent))));
}

static void free_dir(struct adopt_dir *dir)
{
	fdio_cleanup(&dir->source);
	fdio_cleanup(&dir->copy);
	free(dir->path);
	free(dir);
}

struct adopt_dir *adopt_dirs_enter(struct adopt_job *job, struct adopt_dir *parent,
				   const struct adopt_entry *e)
{
	struct adopt_dir *dir = malloc(sizeof(*dir));

	if (!dir) {
		adopt_job_fail(job, e->path, ENOMEM);
		return NULL;
	}
	*dir = (struct adopt_dir){
		.parent = parent, .path = strdup(e->path), .references = 1, .copy = -1};
	dir->has_refs = parent && has_refs(job, parent, e->name);
	dir->source = fcntl(e->fd, F_DUPFD_CLOEXEC, 0);
	const int error = !dir->path ? ENOMEM : dir->source < 0 ? errno : start(job, dir, e);

	if (error) {
		adopt_job_fail(job, e->path, error);
		free_dir(dir);
		return NULL;
	}
	if (parent)
		(void)adopt_dirs_hold(parent);
	return dir;
}

struct adopt_dir *adopt_dirs_hold(struct adopt_dir *dir)
{
	dir->references++;
	return dir;
}

static int set_attributes(struct adopt_job *job, struct adopt_dir *dir, int copy)
{
	struct stat want, is;
	const char *lost;

	if (fstat(dir->source, &want) < 0 || fstat(copy, &is) < 0)
		return errno;
	want.st_mode = dir->item.mode;
	want.st_atim = dir->item.atime;
	want.st_mtim = dir->item.mtime;
	const int error = adopt_file_set_attributes(&job->io, dir->source, &want, copy, &is, &lost);

	if (error)
		return error;
	if (lost && !job->move)
		adopt_report_problem(&job->report, ADOPT_INEXACT, dir->path,
				     "its copy does not have its %s", lost);
	return save(job, dir, ADOPT_FINISHED);
}

static int finish(struct adopt_job *job, struct adopt_dir *dir)
{
	const bool needs_attributes = dir->item.created && dir->item.stage != ADOPT_FINISHED;

	if (!needs_attributes && !job->move)
		return 0;
	const int copy = adopt_dirs_find_copy(job, dir);

	if (copy < 0) /* the user may have deleted it */
		return errno == ENOENT ? 0 : errno;
	const int error = needs_attributes ? set_attributes(job, dir, copy) : 0;

	if (error || !job->move || (!dir->parent && job->root == ADOPT_ROOT_MOUNT_POINT))
		return error;
	const char *lost = adopt_file_lost_attribute(&job->io, dir->source, copy);

	if (lost && adopt_job_require(job, adopt_target_check(&job->target)))
		adopt_report_problem(&job->report, ADOPT_KEPT, dir->path,
				     "its copy does not have its %s", lost);
	return 0;
}

void adopt_dirs_release(struct adopt_job *job, struct adopt_dir *dir)
{
	while (dir && --dir->references == 0) {
		struct adopt_dir *parent = dir->parent;

		if (dir->reopened)
			restore_copy(job, dir);
		if (job->move)
			adopt_remove_restore_dir(dir->source, dir->item.mode);
		const int error = adopt_job_is_stopped(job) ? 0 : finish(job, dir);

		if (error)
			adopt_job_fail(job, dir->path, error);
		free_dir(dir);
		dir = parent;
	}
}

bool adopt_dirs_keeps_path(const struct adopt_dir *dir)
{
	for (; dir->parent; dir = dir->parent)
		if (dir->moved_to || dir->item.variant > 0)
			return false;
	return true;
}

char *adopt_dirs_copy_path(const struct adopt_job *job, const struct adopt_dir *dir,
			   const char *name)
{
	char *path = strdup(name);

	for (; path && dir->parent; dir = dir->parent) {
		char component[NAME_MAX + 1], *rest = path;

		copy_name(job, dir, component);
		path = adopt_walk_join(dir->moved_to ? dir->moved_to : component, rest);
		free(rest);
		if (dir->moved_to)
			break;
	}
	return path;
}

int adopt_dirs_note_pair(struct adopt_job *job, const struct adopt_dir *dir, const char *name,
			 const char *new_name)
{
	char *path = adopt_dirs_copy_path(job, dir, name);
	char *new_path = adopt_dirs_copy_path(job, dir, new_name);
	int error = ENOMEM;

	if (path && new_path)
		error = adopt_target_note_pair(&job->target, path, new_path,
					       &job->report.conflicts);
	free(path);
	free(new_path);
	return error;
}

void adopt_dirs_report_renamed(struct adopt_job *job, struct adopt_dir *dir, const char *name,
			       const char *new_name, const struct adopt_item *original)
{
	const struct timespec mtime = original->mtime;
	char *path = adopt_dirs_copy_path(job, dir, name);
	char *new_path = adopt_dirs_copy_path(job, dir, new_name);
	const char *newer = "";
	struct stat st;

	/* The time of a directory says nothing about the work in it. */
	const bool are_files =
		!S_ISDIR(original->mode) &&
		fstatat(adopt_dirs_find_copy(job, dir), name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
		!S_ISDIR(st.st_mode);

	if (are_files && !adopt_file_same_time(mtime, st.st_mtim)) {
		const bool is_later = mtime.tv_sec == st.st_mtim.tv_sec
					      ? mtime.tv_nsec > st.st_mtim.tv_nsec
					      : mtime.tv_sec > st.st_mtim.tv_sec;

		newer = is_later ? "copy" : "path";
	}
	adopt_report_renamed(&job->report, path ? path : name, new_path ? new_path : new_name,
			     newer);
	free(path);
	free(new_path);
}

int adopt_dirs_open_path(const struct adopt_job *job, const char *path)
{
	int fd = fcntl(job->target.root, F_DUPFD_CLOEXEC, 0);

	while (fd >= 0 && *path) {
		char name[NAME_MAX + 1];
		const size_t len = strcspn(path, "/");
		auto_fd parent = fd;

		(void)snprintf(name, sizeof(name), "%.*s", (int)MIN(len, NAME_MAX), path);
		path += len + (path[len] == '/');
		errno = ENOENT;
		fd = strcmp(name, "..") == 0
			     ? -1
			     : openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	}
	return fd;
}
