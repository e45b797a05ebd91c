// SPDX-License-Identifier: MIT
/*
 * adopt_place.c - put one entry that is not a directory into the folder
 *
 * I1  Nothing in the folder is replaced.  An entry that differs gets another variant of its name.
 * I2  A file gets its name when it is complete and verified.  Before Linux 6.1, FUSE has no files
 *     without a name; there a file has INCOMPLETE_MODE until then, and a later run replaces it.
 * I3  The log durably has the inode of a file's copy before the copy has a name.  So a later run
 *     can tell whether it got the name: it is there, or the folder's history has it.
 */
#include "cli/adopt/adopt_place.h"
#include "cli/adopt/adopt_seed.h"
#include "os/fdio.h"
#include <fcntl.h>

#define INCOMPLETE_MODE (S_IFREG | S_ISVTX)

static int save(struct adopt_job *job, struct adopt_placement *p, enum adopt_stage stage)
{
	p->item.stage = (uint8_t)stage;
	return adopt_log_put(job->log, p->key, &p->item, "");
}

/* ---- hard links ---- */

static struct adopt_key link_key(const struct adopt_placement *p)
{
	return adopt_log_link_key(p->original.volume, &p->original.st);
}

/* Make this copy the one that the original's other names are linked to. */
static int offer_for_links(struct adopt_job *job, const struct adopt_placement *p)
{
	struct adopt_item link = p->item;

	if (p->original.st.st_nlink < 2)
		return 0;
	char *path = adopt_dirs_copy_path(job, p->dir, p->name);

	link.stage = ADOPT_INTENDED;
	const int error = path ? adopt_log_put(job->log, link_key(p), &link, path) : ENOMEM;

	free(path);
	return error;
}

/* Link to the copy of another name of the original.  Returns ENOENT if that is not possible. */
static int make_link(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	const char *path;
	const struct adopt_item link = adopt_log_get(job->log, link_key(p), &path);
	struct stat st;

	if (link.stage == ADOPT_UNSEEN ||
	    !adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &link))
		return ENOENT;
	auto_fd first = adopt_dirs_open_path(job, path);

	if (first < 0 || fstat(first, &st) < 0)
		return ENOENT;
	/* An ignored file does not keep the inode number that it had before it got its name. */
	if (st.st_ino != link.copy_inode &&
	    (st.st_mode != e->st.st_mode || st.st_size != e->st.st_size ||
	     !adopt_file_same_time(st.st_mtim, e->st.st_mtim)))
		return ENOENT;
	if (linkat(AT_FDCWD, adopt_file_path(first).text, dir, p->name, AT_SYMLINK_FOLLOW) < 0)
		return errno == EXDEV || errno == EMLINK || errno == EPERM ? ENOENT : errno;
	return 0;
}

/* ---- making a copy ---- */

static bool is_as_seen(int original, const struct stat *seen)
{
	struct stat st;

	return fstat(original, &st) == 0 && st.st_ino == seen->st_ino &&
	       st.st_size == seen->st_size && adopt_file_same_time(st.st_mtim, seen->st_mtim) &&
	       adopt_file_same_time(st.st_ctim, seen->st_ctim);
}

static int fill(struct adopt_job *job, struct adopt_placement *p, int original, int copy)
{
	const struct stat *st = &p->original.st;
	struct stat is;

	if (fstat(copy, &is) < 0)
		return errno;
	p->item.copy_inode = is.st_ino;
	const int error = S_ISREG(st->st_mode)
				  ? adopt_file_copy(&job->io, original, st, copy, &p->item.checksum)
				  : 0;

	if (!is_as_seen(original, st))
		return ADOPT_CHANGED;
	return error ? error
		     : adopt_file_set_attributes(&job->io, original, st, copy, &is, &p->lost);
}

/* Returns EOPNOTSUPP if there are no files without a name. */
static int make_unnamed(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_walk_open(e->dir, e->name, 0);

	if (original < 0)
		return errno;
	p->unnamed = openat(dir, ".",
			    O_RDWR | O_TMPFILE | O_CLOEXEC | adopt_target_uncached(&job->target),
			    e->st.st_mode & 0777);
	const int error = p->unnamed < 0 ? errno : fill(job, p, original, p->unnamed);

	if (error) {
		adopt_place_end(p);
		return error;
	}
	job->report.bytes += adopt_file_data_bytes(&e->st);
	return offer_for_links(job, p);
}

static int create_named(struct adopt_job *job, const struct adopt_placement *p, int original,
			int dir)
{
	const struct stat *st = &p->original.st;
	char *target = (char *)job->io.original;

	if (S_ISREG(st->st_mode))
		return openat(dir, p->name,
			      O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC |
				      adopt_target_uncached(&job->target),
			      INCOMPLETE_MODE & 07777);
	if (S_ISLNK(st->st_mode)) {
		const ssize_t len = readlinkat(original, "", target, ADOPT_BLOCK - 1);

		if (len < 0)
			return -1;
		target[len] = 0;
		if (symlinkat(target, dir, p->name) < 0)
			return -1;
	} else if (mknodat(dir, p->name, st->st_mode, st->st_rdev) < 0) {
		return -1;
	}
	return adopt_file_open(dir, p->name, st->st_mode, 0);
}

static int make_named(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);
	auto_fd copy = original < 0 ? -1 : create_named(job, p, original, dir);

	if (copy < 0)
		return errno;
	const int error = fill(job, p, original, copy);

	if (error) {
		(void)unlinkat(dir, p->name, 0);
		return error;
	}
	job->report.bytes += adopt_file_data_bytes(&e->st);
	return offer_for_links(job, p);
}

/* Create the entry under p->name.  Returns EEXIST if that is taken. */
static int make_entry(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	if (p->unnamed < 0) {
		int error = make_link(job, p, dir);

		if (error != ENOENT)
			return error;
		error = S_ISREG(p->original.st.st_mode) ? make_unnamed(job, p, dir) : EOPNOTSUPP;
		if (error == EOPNOTSUPP)
			return make_named(job, p, dir);
		if (!error)
			error = save(job, p, ADOPT_INTENDED);
		if (error)
			return error;
	}
	return linkat(AT_FDCWD, adopt_file_path(p->unnamed).text, dir, p->name, AT_SYMLINK_FOLLOW) <
			       0
		       ? errno
		       : 0;
}

/* ---- choosing a name ---- */

/* Contents that cannot be fetched now are not known to be equal. */
static int compare_existing(struct adopt_job *job, struct adopt_placement *p, int dir,
			    const struct stat *is)
{
	const struct adopt_entry *e = &p->original;
	uint64_t checksum = 0;

	if ((is->st_mode & S_IFMT) != (e->st.st_mode & S_IFMT) ||
	    (S_ISREG(is->st_mode) && is->st_size != e->st.st_size))
		return ADOPT_DIFFERENT;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);

	if (original < 0)
		return errno;
	auto_fd existing = adopt_file_open(dir, p->name, is->st_mode, 0);
	int error = existing < 0 ? errno : 0;

	if (!error && S_ISREG(is->st_mode))
		error = adopt_seed(job, original, existing);
	if (!error)
		error = adopt_file_compare(&job->io, original, existing, &checksum);
	if (error)
		return error == EINTR || error == ENOTCONN || error == ECONNABORTED
			       ? error
			       : ADOPT_DIFFERENT;
	p->item.checksum = checksum;
	return 0;
}

static int accept_existing(struct adopt_job *job, struct adopt_placement *p, const struct stat *is)
{
	p->item.created = false;
	p->item.copy_inode = is->st_ino;
	job->report.present++;
	const int error = offer_for_links(job, p);

	return error ? error : save(job, p, ADOPT_PLACED);
}

/* I1: starting at the current variant, find a name that is free or has an equal entry. */
static int choose_name(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	struct stat is;

	for (; p->item.variant < ADOPT_VARIANTS; p->item.variant++) {
		adopt_dirs_name(job, p->original.name, p->item.variant, p->name);
		if (fstatat(dir, p->name, &is, AT_SYMLINK_NOFOLLOW) < 0)
			return errno == ENOENT ? 0 : errno;
		const int error = compare_existing(job, p, dir, &is);

		if (error != ADOPT_DIFFERENT)
			return error ? error : accept_existing(job, p, &is);
		if (adopt_walk_is_rules(p->original.path))
			return ADOPT_OTHER_RULES;
	}
	return EEXIST;
}

/* ---- the steps ---- */

/* A run may have ended after it created a symbolic link or a named file, and before it set the
 * attributes. */
static int complete_attributes(struct adopt_job *job, struct adopt_placement *p, int dir,
			       const struct stat *is)
{
	const struct adopt_entry *e = &p->original;
	auto_fd original = adopt_file_open(e->dir, e->name, e->st.st_mode, 0);
	auto_fd copy = original < 0 ? -1 : adopt_file_open(dir, p->name, is->st_mode, 0);

	return copy < 0 ? errno
			: adopt_file_set_attributes(&job->io, original, &e->st, copy, is, &p->lost);
}

/* I3: find out whether an earlier run gave the copy its name. */
static int recover(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_find_copy(job, p->dir);
	struct stat is;
	const bool exists = dir >= 0 && fstatat(dir, p->name, &is, AT_SYMLINK_NOFOLLOW) == 0;

	if (!exists && errno != ENOENT)
		return errno;
	if (exists && is.st_mode == INCOMPLETE_MODE && !p->item.copy_inode) /* I2 */
		return unlinkat(dir, p->name, 0) < 0 ? errno : 0;
	if (exists && is.st_ino == p->item.copy_inode)
		return save(job, p, ADOPT_PLACED);
	if (exists && p->item.created && compare_existing(job, p, dir, &is) == 0) {
		p->item.copy_inode = is.st_ino;
		int error = complete_attributes(job, p, dir, &is);

		if (!error)
			error = offer_for_links(job, p);
		return error ? error : save(job, p, ADOPT_PLACED);
	}
	char *path = p->item.copy_inode ? adopt_dirs_copy_path(job, p->dir, p->name) : NULL;
	const bool was_there =
		path && adopt_target_remembers(&job->target, path, p->item.copy_inode);

	free(path);
	return was_there ? save(job, p, ADOPT_PLACED) : 0;
}

int adopt_place_start(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e,
		      struct adopt_placement *ret)
{
	struct adopt_placement *p = ret;

	*p = (struct adopt_placement){
		.dir = dir, .original = *e, .key = adopt_log_path_key(e->path), .unnamed = -1};
	p->original.dir = dir->source;
	p->item = adopt_log_get(job->log, p->key, NULL);
	adopt_dirs_name(job, e->name, p->item.variant, p->name);
	const int error = p->item.stage == ADOPT_INTENDED ? recover(job, p) : 0;

	if (error || (p->item.stage == ADOPT_PLACED &&
		      adopt_file_is_unchanged(&job->io, e->dir, e->name, &e->st, &p->item)))
		return error;
	p->item = adopt_log_describe(&e->st);
	return 0;
}

uint64_t adopt_place_bytes(const struct adopt_job *job, const struct adopt_placement *p)
{
	const bool is_link = adopt_log_get(job->log, link_key(p), NULL).stage != ADOPT_UNSEEN;

	return is_link ? 0 : adopt_file_data_bytes(&p->original.st);
}

int adopt_place_prepare(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_need_copy(job, p->dir);

	if (dir < 0)
		return errno;
	adopt_dirs_name(job, p->original.name, p->item.variant, p->name);
	int error = p->dir->fresh ? 0 : choose_name(job, p, dir);

	if (error || p->item.stage == ADOPT_PLACED)
		return error;
	p->item.created = true;
	const struct adopt_item link = adopt_log_get(job->log, link_key(p), NULL);

	if (link.stage != ADOPT_UNSEEN) {
		p->item.checksum = link.checksum;
		p->item.copy_inode = link.copy_inode;
	} else if (S_ISREG(p->original.st.st_mode)) {
		error = make_unnamed(job, p, dir);
	}
	return error && error != EOPNOTSUPP ? error : save(job, p, ADOPT_INTENDED);
}

/* Somebody has taken the name since it was chosen. */
static int choose_again(struct adopt_job *job, struct adopt_placement *p, int dir)
{
	int error = choose_name(job, p, dir);

	if (error || p->item.stage == ADOPT_PLACED)
		return error;
	error = p->unnamed < 0 ? 0 : offer_for_links(job, p);
	if (!error)
		error = save(job, p, ADOPT_INTENDED);
	return error ? error : adopt_log_sync(job->log);
}

int adopt_place_publish(struct adopt_job *job, struct adopt_placement *p)
{
	const int dir = adopt_dirs_need_copy(job, p->dir);
	int error = dir < 0 ? errno : make_entry(job, p, dir);

	for (unsigned tries = 0; error == EEXIST && tries < ADOPT_VARIANTS; tries++) {
		error = choose_again(job, p, dir);
		if (error || p->item.stage == ADOPT_PLACED)
			return error;
		error = make_entry(job, p, dir);
	}
	if (error)
		return error;
	job->report.copied++;
	if (p->item.variant > 0)
		adopt_dirs_report_renamed(job, p->dir, p->original.name, p->name, p->item.mtime);
	if (p->lost && !job->move)
		adopt_report_problem(&job->report, ADOPT_INEXACT, p->original.path,
				     "its copy does not have its %s", p->lost);
	return save(job, p, ADOPT_PLACED);
}

void adopt_place_end(struct adopt_placement *p)
{
	fdio_cleanup(&p->unnamed);
	p->unnamed = -1;
}
