/* SPDX-License-Identifier: MIT */
/*
 * adopt_dirs.h - a source directory and its copy, while entries are adopted into it
 *
 * The folder is other members' work, so no symbolic link in it is followed and nothing in it is
 * replaced.  A copy is created writable, and gets its mode and times when the last reference to it
 * is released.
 *
 * An outdated directory (adopt_outdated.h) gets no copy until an entry needs one.  If the folder
 * has moved it, the moved directory is its copy.
 */
#ifndef ADOPT_DIRS_H
#define ADOPT_DIRS_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_walk.h"
#include <limits.h>

#define ADOPT_VARIANTS 100 /* names that are tried for one entry */

struct adopt_dir {
	struct adopt_dir *parent;
	char *path; /* relative to the source */
	int source;
	bool is_outdated;
	bool fresh; /* this run has created the copy, so it is almost certainly empty */

	unsigned references; /* the remaining fields are private */
	struct adopt_item item;
	bool has_refs; /* git takes the names in it for those of refs */
	const char *moved_to; /* the path of the copy, if that is not below the parent's; or NULL */
	int copy; /* -1 until it is needed */
	bool reopened; /* entries are being added to a copy that an earlier run made */
	mode_t copy_mode; /* if so, the copy gets this mode and time back */
	struct timespec copy_mtime;
};

/* Write a variant of a name: "a.txt", "a (from laptop).txt", "a (from laptop 2).txt".  If dir has
 * git's refs, it is "main.from-laptop-1". */
void adopt_dirs_name(const struct adopt_job *job, const struct adopt_dir *dir, const char *name,
		     unsigned variant, char ret[NAME_MAX + 1]);

/* Start on a directory, and create its copy unless an earlier run has.  parent is NULL for the
 * root.  Returns one reference, or NULL after reporting the error. */
struct adopt_dir *adopt_dirs_enter(struct adopt_job *job, struct adopt_dir *parent,
				   const struct adopt_entry *e);

struct adopt_dir *adopt_dirs_hold(struct adopt_dir *dir);
void adopt_dirs_release(struct adopt_job *job, struct adopt_dir *dir);

/* Return a borrowed descriptor of the copy, or -1 and errno.  ENOENT means that it is gone. */
int adopt_dirs_find_copy(struct adopt_job *job, struct adopt_dir *dir);

/* As adopt_dirs_find_copy(), but for adding an entry: a copy that is gone is created again. */
int adopt_dirs_need_copy(struct adopt_job *job, struct adopt_dir *dir);

/* Return true if the copy has the same path in the target as the directory has in the source. */
bool adopt_dirs_keeps_path(const struct adopt_dir *dir);

/* Return the path of an entry of the copy, relative to the target.  The caller frees it. */
char *adopt_dirs_copy_path(const struct adopt_job *job, const struct adopt_dir *dir,
			   const char *name);

/* Make sure that the copy of an ignored entry of dir is ignored too.  path is that of the original.
 * Returns 0, ENOMEM or ADOPT_EXPOSED. */
int adopt_dirs_keep_ignored(struct adopt_job *job, const struct adopt_dir *dir, const char *path,
			    const char *new_name, bool is_dir);

/* Tell all members about an entry of dir whose copy had to get another name.  Doing that twice does
 * no harm.  Returns 0 or an errno value. */
int adopt_dirs_note_pair(struct adopt_job *job, const struct adopt_dir *dir, const char *name,
			 const char *new_name);

/* List such an entry in this run's report. */
void adopt_dirs_report_renamed(struct adopt_job *job, struct adopt_dir *dir, const char *name,
			       const char *new_name, const struct adopt_item *original);

/* Open such a path with O_PATH.  Returns -1 and errno on failure. */
int adopt_dirs_open_path(const struct adopt_job *job, const char *path);

#endif
