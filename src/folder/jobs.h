/* SPDX-License-Identifier: MIT */
/*
 * jobs.h - the background work of a folder
 *
 * A job runs when it is due and its back-off has passed, and never twice at once.  It is not due
 * again until somebody schedules it.  The owner's timer is set for the first job that is due, and
 * not at all if there is none.  Times are those of clock_usec().
 *
 * The folder lock protects everything here, and is held when a hook is called and when it returns.
 * Only jobs_new(), jobs_free() and jobs_state() need no lock.
 */
#ifndef JOBS_H
#define JOBS_H

#include "base/duration.h"
#include "replica/step/event.h"

#define JOB_NEVER UINT64_MAX /* the due time of a job that is not due */

enum job_id { /* in the order in which they start */
	      JOB_DIAL,
	      JOB_SPACE,
	      JOB_TICK,
	      JOB_CHORES,
	      JOB_CARE,
	      JOB_PROBE,
	      JOB_GIT,
	      JOB_CARDS,
	      JOB_ERASE,
	      JOB_SCRUB,
	      JOB_ENCRYPT,
	      JOB_DISCARD,
	      JOB_COMPACT,
	      JOB_CENSUS,
	      JOB_COUNT
};

struct host;

struct job_kind { /* only run is required */
	enum err (*run)(struct host *h); /* releases the lock while it works */
	/* Decide about a job that is due.  Return its new due time; it runs if that has come. */
	uint64_t (*when)(struct host *h, uint64_t now);
	uint64_t (*deadline)(struct host *h); /* the job is due then, without being scheduled */
	void (*stepped)(struct host *h, const struct event *ev, const struct actions *a);
	size_t state_size; /* of its private state, which starts as zeros */
	void (*init)(void *state);
	void (*fini)(void *state);
	uint64_t retry_usec; /* a failed run is repeated after this time; 0: it is not */
	unsigned doublings; /* so many further failures in a row double that time */
	bool on_loop; /* it runs on the timer's thread, not in the pool */
};

struct job {
	uint64_t due_usec;
	uint64_t backoff_usec; /* it does not start before this time */
	uint64_t successes;
	unsigned failures; /* in a row */
	enum err error; /* of the last run */
	bool is_running; /* or waiting for a thread */
};

struct jobs_config {
	const struct job_kind *kinds[JOB_COUNT];
	struct host *host;
	void (*lock)(struct host *h);
	void (*unlock)(struct host *h);
	enum err (*submit)(struct host *h, void (*run)(void *arg), void *arg);
	void (*sooner)(void *arg); /* a job is due before the last jobs_set_timer(); may be NULL */
	void *sooner_arg;
};

struct jobs *jobs_new(const struct jobs_config *c); /* NULL if memory runs out */
void jobs_stop(struct jobs *jobs); /* nothing starts or sets the timer any more */
void jobs_stop_except(struct jobs *jobs, enum job_id kept); /* the same, except for one job */
void jobs_free(struct jobs *jobs); /* accepts NULL */

void *jobs_state(const struct jobs *jobs, enum job_id id);
const struct job *jobs_get(const struct jobs *jobs, enum job_id id);
bool jobs_is_idle(const struct jobs *jobs, enum job_id id); /* neither scheduled nor running */

/* Make a job due at usec at the latest.  A running job will run again. */
void jobs_schedule(struct jobs *jobs, enum job_id id, uint64_t usec);
/* Start a job without waiting for the timer, or after its back-off.  Do nothing if it is running.
 */
void jobs_start(struct jobs *jobs, enum job_id id);
/* Keep a job from starting for so many microseconds. */
void jobs_back_off(struct jobs *jobs, enum job_id id, uint64_t usec);
/* Forget a job's back-off and error, including those of a run that is in progress. */
void jobs_reset(struct jobs *jobs, enum job_id id);

void jobs_stepped(struct jobs *jobs, const struct event *ev, const struct actions *a);
void jobs_update_timer(struct jobs *jobs); /* a deadline() may have changed */
/* Return when the owner must call jobs_run_due(), or JOB_NEVER. */
uint64_t jobs_set_timer(struct jobs *jobs);
void jobs_run_due(struct jobs *jobs); /* call jobs_set_timer() afterwards */

#endif
