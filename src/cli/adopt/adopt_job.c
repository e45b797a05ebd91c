// SPDX-License-Identifier: MIT
/* adopt_job.c - one run of an adoption: its settings, its progress and the reason why it stops */
#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/term/interrupt.h"
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define IO_ERRORS_MAX 20 /* a folder that has stopped on an error fails every call */

static struct {
	sighandler_t on_sigio;
	struct rlimit files;
	mode_t umask;
} saved;

static void set_up_process(void)
{
	interrupt_catch();
	/* SIGIO announces that a lease is being broken.  Leases are polled instead. */
	saved.on_sigio = signal(SIGIO, SIG_IGN);
	saved.umask = umask(0);
	(void)getrlimit(RLIMIT_NOFILE, &saved.files);
	(void)setrlimit(RLIMIT_NOFILE,
			&(struct rlimit){saved.files.rlim_max, saved.files.rlim_max});
}

static void restore_process(void)
{
	interrupt_release();
	(void)signal(SIGIO, saved.on_sigio);
	(void)umask(saved.umask);
	(void)setrlimit(RLIMIT_NOFILE, &saved.files);
}

static bool show_wait(void *arg, const char *label)
{
	struct adopt_job *job = arg;
	const char *usual = job->bar.label;

	job->bar.label = label ? label : usual;
	progress_draw(&job->bar);
	job->bar.label = usual;
	return !interrupt_is_pending();
}

static bool show_bytes(void *arg, uint64_t bytes)
{
	struct adopt_job *job = arg;

	job->bar.bytes += bytes;
	progress_draw(&job->bar);
	return !interrupt_is_pending();
}

struct adopt_job *adopt_job_new(const char *source)
{
	struct adopt_job *job = calloc(1, sizeof(*job));

	if (!job)
		return NULL;
	job->source = job->report.source = source;
	job->uid = geteuid();
	job->gid = getegid();
	job->bar = progress_start("Adopting");
	job->target.waiting = show_wait;
	job->io.advance = show_bytes;
	job->target.arg = job->io.arg = job;
	set_up_process();
	return job;
}

void adopt_job_free(struct adopt_job *job)
{
	restore_process();
	adopt_log_close(job->log);
	map_free(job->outdated);
	adopt_rules_fini(&job->rules);
	adopt_report_free(&job->report);
	free(job);
}

bool adopt_job_is_stopped(struct adopt_job *job)
{
	if (interrupt_is_pending() && !job->stopped)
		job->stopped = EINTR;
	return job->stopped != 0;
}

bool adopt_job_require(struct adopt_job *job, int error)
{
	if (!adopt_job_is_stopped(job))
		job->stopped = error;
	return error == 0;
}

bool adopt_job_stop_if_fatal(struct adopt_job *job, int error)
{
	job->io_errors = error == EIO ? job->io_errors + 1 : 0;
	if (error != ENOTCONN && error != ECONNABORTED && error != ENOSPC && error != EDQUOT &&
	    error != EROFS && error != ENOMEM && error != EINTR && job->io_errors < IO_ERRORS_MAX)
		return false;
	(void)adopt_job_require(job, error);
	return true;
}

void adopt_job_fail(struct adopt_job *job, const char *path, int error)
{
	if (adopt_job_stop_if_fatal(job, error))
		return;
	const char *reason =
		error == ADOPT_CHANGED     ? "it changed while it was being copied"
		: error == ADOPT_DIFFERENT ? "its copy failed verification"
		: error == ADOPT_EXPOSED
			? "it needs another name, and no ignore rule can be added for that"
		: error == ADOPT_NOT_PLACED
			? "it is new or has changed, and is not in the folder yet"
		: error == ADOPT_NO_DATABASE ? "its database has changed or is left out"
					     : strerror(error);

	adopt_report_problem(&job->report, ADOPT_LEFT_OUT, path, "%s", reason);
	/* Otherwise, the files that the rules match would be shared. */
	if (job->target.folder && adopt_walk_is_rules(path))
		(void)adopt_job_require(job, ADOPT_OTHER_RULES);
}
