// SPDX-License-Identifier: MIT
/*
 * hostrebuild_job.c - see hostrebuild_job.h
 *
 * The job holds the folder lock for one slice at a time.  After each slice it lets in all who wait,
 * and stays away for a moment, so that a program gets several requests through.
 *
 * A slice also holds the mutex of compactions.  One that was running may go on between slices: it
 * keeps the offsets of the entries that a rebuild needs.
 *
 * I1  the slice that swaps the trees has fed the journal to its end
 * I2  the job ends however busy the folder is: if the frames that steps append outrun it, its
 *     slices grow
 */
#include "folder/jobs/hostrebuild_job.h"
#include "folder/host_impl.h"
#include "folder/hostio.h"
#include "folder/hostrebuild.h"
#include "os/clock.h"
#include "replica/parts/replay/node_rebuild.h"
#include "store/journal.h"

#define SLICE_USEC 4000
#define PAUSE_USEC 2000
#define IDLE_PAUSE_USEC 100 /* nobody waits, except perhaps the index's thread */
#define SLICES_PER_REVIEW 64
#define BACKLOG_SLACK_BYTES 65536 /* occasional changes do not make the slices longer */

struct build {
	struct host *host;
	uint64_t next; /* offset of the first frame that has not been fed completely */
	uint64_t first_end; /* of the journal, in the first slice */
	uint64_t slice_usec, slice_end_usec;
	uint64_t backlog; /* the fewest bytes left at a review since the slices last grew */
	uint32_t slices; /* since the base was loaded */
	struct actions actions;
};

static bool has_time(const struct build *job)
{
	return clock_usec() < job->slice_end_usec;
}

/* Repeat a call while it returns ERR_AGAIN and the slice lasts. */
static enum err repeat(const struct build *job, enum err (*call)(struct node *n))
{
	enum err e;

	do
		e = call(job->host->node);
	while (e == ERR_AGAIN && has_time(job));
	return e;
}

static enum err catch_up(const struct build *job)
{
	return job->next < job->first_end ? ERR_OK : repeat(job, node_rebuild_catch_up);
}

static enum err feed_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct build *job = arg;
	const struct bundle_opener opener = {hostio_open_bundle, job->host};
	enum err e;

	do
		e = node_rebuild_feed(job->host->node, at, payload, &opener);
	while (e == ERR_AGAIN && has_time(job));
	if (e)
		return e;
	job->next = next;
	e = catch_up(job);
	return e || has_time(job) || next == files_journal_end(job->host->files) ? e : ERR_AGAIN;
}

/* I2 */
static void review_backlog(struct build *job)
{
	const uint64_t backlog = files_journal_end(job->host->files) - job->next;

	if (job->slices++ % SLICES_PER_REVIEW)
		return;
	if (backlog < job->backlog) {
		job->backlog = backlog;
	} else if (backlog - job->backlog > BACKLOG_SLACK_BYTES) {
		job->slice_usec *= 2;
		job->backlog = backlog;
	}
}

/* Returns ERR_AGAIN until the trees have been swapped. */
static enum err run_slice(struct build *job)
{
	struct host *h = job->host;

	if (!hostrebuild_may_swap(h))
		return ERR_STALE;
	if (index_is_behind(h->index) && !index_error(h->index))
		return ERR_AGAIN; /* its rows wait in memory */
	if (!job->first_end)
		job->first_end = files_journal_end(h->files);
	job->slice_end_usec = clock_usec() + job->slice_usec;
	enum err e = repeat(job, node_rebuild_prepare);

	if (e)
		return e;
	review_backlog(job);
	e = catch_up(job);
	if (!e)
		e = journal_scan(files_journal(h->files), job->next, UINT64_MAX, feed_frame, job);
	return e ? e : hostrebuild_swap(h, &job->actions); /* I1 */
}

/* Give up the folder lock between two slices. */
static void leave(struct host *h)
{
	const bool is_wanted = h->came > h->went || index_is_behind(h->index);

	host_yield(h);
	host_unlock(h);
	const long usec = is_wanted ? PAUSE_USEC : IDLE_PAUSE_USEC;

	(void)nanosleep(&(struct timespec){.tv_nsec = usec * 1000}, NULL);
}

/* Returns with the folder lock held. */
static enum err build(struct build *job)
{
	struct host *h = job->host;

	for (;;) {
		(void)pthread_mutex_lock(&h->compacting);
		host_lock(h);
		const enum err e = run_slice(job);

		(void)pthread_mutex_unlock(&h->compacting);
		if (e != ERR_AGAIN)
			return e;
		leave(h);
	}
}

/* Do what follows a step, and give up the folder lock. */
static void conclude(struct host *h, struct actions *a)
{
	hosthands_queue(h, a);
	hoststep_ended(h, clock_usec(), true);
	eventcount_signal(&h->changes);
	host_end(h, a);
}

static void compare_trees(struct host *h)
{
	for (uint64_t end_usec = clock_usec() + SLICE_USEC; hostrebuild_compare(h);) {
		if (clock_usec() < end_usec)
			continue;
		leave(h);
		host_lock(h);
		end_usec = clock_usec() + SLICE_USEC;
	}
}

static void run(void *host)
{
	struct host *h = host;
	struct build job = {.host = h, .slice_usec = SLICE_USEC, .backlog = UINT64_MAX};
	enum err e = build(&job);

	if (!e) {
		conclude(h, &job.actions);
		host_lock(h);
		compare_trees(h);
	}
	e = hostrebuild_end(h, e, &job.actions);
	if (e) {
		hosthealth_stop(h, HOST_STOP_INDEX, e);
		actions_reset(&job.actions);
	}
	conclude(h, &job.actions);
}

void hostrebuild_job_enable(struct host *h)
{
	host_lock(h);
	h->rebuild.job = run;
	host_unlock(h);
}
