/* SPDX-License-Identifier: MIT */
/* adopt_job.h - one run of an adoption: its settings, its progress and the reason why it stops */
#ifndef ADOPT_JOB_H
#define ADOPT_JOB_H

#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_report.h"
#include "cli/adopt/adopt_rules.h"
#include "cli/adopt/adopt_space.h"
#include "cli/adopt/adopt_target.h"
#include "cli/term/progress.h"

/* Reasons to stop, besides the errno values of a failed target. */
#define ADOPT_OTHER_RULES EPROTO /* the ignore rules could not be put in place */
#define ADOPT_BAD_RULES EBADMSG /* the folder cannot apply them */
#define ADOPT_CHANGED ETXTBSY /* an original changed while it was read; it stops nothing */
#define ADOPT_EXPOSED ENOKEY /* an ignored entry would be shared; it stops nothing */
#define ADOPT_NO_DATABASE ENOLINK /* a journal's database was not copied; it stops nothing */
#define ADOPT_NOT_PLACED ENOMSG /* with copies_nothing; it stops nothing */

enum adopt_root {
	ADOPT_ROOT_NEW, /* the target's root gets the attributes of the source directory */
	ADOPT_ROOT_EXISTING, /* it keeps its own */
	ADOPT_ROOT_MOUNT_POINT, /* as before, and the source directory's do not matter */
};

struct adopt_job {
	const char *source;
	bool move;
	bool copies_nothing; /* with move: an entry that no earlier run has placed stays */
	bool frees_space; /* a copy whose contents are not on this device stays so */
	bool keep_source; /* with move: the source directory itself stays */
	bool is_live; /* the source is a folder, which other devices may change meanwhile */
	bool has_colleagues; /* a member of the target is known to be another person */
	enum adopt_root root;
	uid_t uid; /* of this process */
	gid_t gid;
	struct adopt_target target;
	struct adopt_log *log;
	struct adopt_batch *batch; /* during adopt_tree(); NULL if files are copied one by one */
	struct map *outdated; /* see adopt_outdated.h; NULL if there was no survey */
	struct adopt_rules rules;
	struct adopt_report report;
	struct progress bar;
	int stopped; /* an errno value; EINTR after a signal */
	struct adopt_unfit unfit; /* the file whose lack of space has stopped the job; or zeros */
	unsigned io_errors; /* in a row */
	struct adopt_io io;
};

/* Allocate a job, and set up the process for it: signals, the umask and the limit of open files.
 * The caller fills in the settings, the target and the log.  Returns NULL without memory. */
struct adopt_job *adopt_job_new(const char *source);

/* Close the log, free the job and restore the process. */
void adopt_job_free(struct adopt_job *job);

bool adopt_job_is_stopped(struct adopt_job *job);

/* Stop the job if error is not 0.  The first reason is kept.  Returns true if error is 0. */
bool adopt_job_require(struct adopt_job *job, int error);

/* Stop the job if error concerns the whole target and not one entry.  Returns true if it does. */
bool adopt_job_stop_if_fatal(struct adopt_job *job, int error);

/* List an entry that could not be copied, or stop the job if the error is fatal. */
void adopt_job_fail(struct adopt_job *job, const char *path, int error);

#endif
