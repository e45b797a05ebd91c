/* SPDX-License-Identifier: MIT */
/*
 * adopt_outdated.h - find the originals that would bring the folder's past back
 *
 * A restored backup has files that were edited, moved or deleted since.  These are *outdated*: an
 * adoption neither copies nor removes them.  Each run decides again, so a file whose version can no
 * longer be read is adopted after all.
 */
#ifndef ADOPT_OUTDATED_H
#define ADOPT_OUTDATED_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_walk.h"

/* Survey the source, and count the result in the job's report.  A failure stops the job. */
void adopt_outdated_find(struct adopt_job *job);

/* Log the repositories that are to be copied whole.  Call it before the first entry is copied.
 * Returns 0 or an errno value. */
int adopt_outdated_save(struct adopt_job *job);

/* Return true if an entry is outdated, and has not changed since the survey.  A directory is
 * outdated if everything in it is, and the folder no longer has it. */
bool adopt_outdated_has(struct adopt_job *job, const struct adopt_entry *e);

/* Print the path of each outdated file.  There must have been a survey. */
void adopt_outdated_print(const struct adopt_job *job);

/* Return true if the directory at a path must stay in the source, for the outdated files. */
bool adopt_outdated_keeps_dir(const struct adopt_job *job, const char *path);

/* Return true if the work tree at a path has an outdated git directory.  Its other files can then
 * be merged into any state of the repository. */
bool adopt_outdated_has_git_dir(const struct adopt_job *job, const char *path);

#endif
