/* SPDX-License-Identifier: MIT */
/*
 * adopt_outdated.h - the verdicts on the originals that would bring the folder's past back
 *
 * An old copy has files that were edited, moved or deleted in the folder since.  Those that are
 * left out are *outdated*.  adopt_survey.c finds them, and this module keeps its results for the
 * rest of the run, and in the log for later runs.  Queries accept a job without a survey.
 */
#ifndef ADOPT_OUTDATED_H
#define ADOPT_OUTDATED_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_verdict.h"
#include "cli/adopt/adopt_walk.h"

/* ---- for the survey; a failure stops the job ---- */

/* Note a verdict.  current is the path of the folder's equal entry, or "". */
void adopt_outdated_put(struct adopt_job *job, const struct adopt_entry *e,
			enum adopt_verdict verdict, const char *current);

/* Note VERDICT_WHOLE, which overrules the verdicts below the directory.  With comes_back, the files
 * that were left out count as brought back.  Returns how many those are. */
uint64_t adopt_outdated_put_whole(struct adopt_job *job, const struct adopt_entry *dir,
				  bool comes_back);

/* Count the outdated files in the job's report. */
void adopt_outdated_count(struct adopt_job *job);

/* ---- the log ---- */

/* Log the outdated entries and the directories that are added whole.  Call it before the first
 * entry is copied.  Returns 0 or an errno value. */
int adopt_outdated_save(struct adopt_job *job);

/* If an earlier run has left an entry out as it is now, return the path that the equal entry had
 * then, or "".  Otherwise return NULL. */
const char *adopt_outdated_recall(struct adopt_job *job, const struct adopt_entry *e);

/* Return true if an earlier run has decided to add a directory whole. */
bool adopt_outdated_was_whole(const struct adopt_job *job, const char *path);

/* ---- queries ---- */

/* Return true if the survey has noted a verdict on a path. */
bool adopt_outdated_is(const struct adopt_job *job, const char *path, enum adopt_verdict verdict);

/* Return true if an entry is outdated, and has not changed since the survey. */
bool adopt_outdated_has(struct adopt_job *job, const struct adopt_entry *e);

/* Return the path of the folder's entry that equals an outdated one, or NULL if there is none. */
const char *adopt_outdated_current(const struct adopt_job *job, const char *path);

/* Return true if this run stores the contents of outdated files that have such an entry, and
 * removes them like other originals. */
bool adopt_outdated_are_used(const struct adopt_job *job);

/* Print the outdated files, or only those without such an entry. */
void adopt_outdated_print(const struct adopt_job *job, bool only_superseded);

/* Return true if the directory at a path must stay in the source, for the outdated files. */
bool adopt_outdated_keeps_dir(const struct adopt_job *job, const char *path);

/* Return true if the work tree at a path has an outdated git directory.  Its other files can then
 * be merged into any state of the repository. */
bool adopt_outdated_has_git_dir(const struct adopt_job *job, const char *path);

#endif
