// SPDX-License-Identifier: MIT
/*
 * hosttime.c - what a folder does because time has passed: part of host.h
 *
 * The owner's timer is set for what is due next, and not at all if nothing is: a folder that nobody
 * uses wakes nobody.  Besides the node's deadline there are chores, which follow whatever wrote
 * or read much: what found no room is tried again, and disk and memory that are not needed any more
 * are given back.
 */
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "folder/hostspace.h"
#include "os/clock.h"
#include "os/memory.h"
#include "replica/content/content.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/time/node_clock.h"
#include <limits.h>
#include <malloc.h>

#define GIVE_BACK_EVERY 12 /* chores of a busy host: or what its worst moment took would stay */
#define FREEING_RETRY_USEC 2000

/* Not until they have caught up: behind a large file that may take minutes. */
bool host_pace(struct host *h, size_t bytes)
{
	const bool behind =
		sealer_is_behind(h->sealer) || index_is_behind(h->index) ||
		(h->unsealed >= CONTENT_BUSY_BYTES && sealer_is_outrun(h->sealer, bytes));

	if (behind)
		(void)nanosleep(&(struct timespec){.tv_nsec = HOST_PACE_MS * 1000000L}, NULL);
	return (bytes && hostbucket_pace(h)) || behind;
}

/* The chores give the memory back. */
void host_keep_memory(void)
{
	memory_keep_freed();
}

struct chores { /* the loop's thread alone */
	uint64_t journal; /* its end at the last ones */
	uint32_t busy; /* how many found it at work */
};

static enum err chores(struct host *h)
{
	struct chores *last = jobs_state(h->jobs, JOB_CHORES);
	const uint64_t now = clock_usec();
	const bool busy = host_was_busy(h);

	jobs_start(h->jobs, JOB_CARE);
	jobs_start(h->jobs, JOB_COMPACT);
	host_unlock(h);
	const uint64_t end = files_journal_end(h->files);
	const bool quiet = end == last->journal && !busy;
	const bool give_back = quiet || ++last->busy % GIVE_BACK_EVERY == 0;

	last->journal = end;
	sealer_retry(h->sealer);
	hostspace_trim(h);
	(void)hosthealth_refill(h);
	host_lock(h);
	h->chores_went = h->went;
	const bool rested = !give_back || h->dead || index_rest(h->index);
	if (!quiet || !rested)
		host_want_chores(h, now);
	host_unlock(h);
	if (quiet) {
		reader_forget(h->reader);
		if (h->downloads)
			downloads_forget(h->downloads);
		pool_forget();
	}
	if (give_back)
		(void)malloc_trim(0);
	host_lock(h);
	return ERR_OK;
}

const struct job_kind hosttime_chores_job = {
	.run = chores, .state_size = sizeof(struct chores), .on_loop = true};

int host_timeout(struct host *h)
{
	host_lock(h);
	const uint64_t due = jobs_set_timer(h->jobs);

	host_unlock(h);
	return due == JOB_NEVER ? -1 : clock_timeout_ms(due);
}

static enum err tick_node(struct host *h)
{
	host_unlock(h);
	struct event ev = {.kind = EV_TICK};
	const enum err e = host_step(h, &ev);

	host_lock(h);
	host_yield(h); /* the next tick may be due at once, and must not overtake a request */
	if (!e)
		return ERR_OK;
	/* A full disk: not in circles, but work that frees space goes on. */
	const bool frees = !h->dead && (hostspace_is_evicting(h) || node_collect_is_busy(h->node));

	jobs_back_off(h->jobs, JOB_TICK, frees ? FREEING_RETRY_USEC : HOST_RETRY_USEC);
	host_unlock(h);
	ev = (struct event){.kind = EV_TICK};
	ev.tick.full = true; /* but reads that waited long enough end all the same */
	if (host_step(h, &ev))
		report(REPORT_DEBUG, "%s: a tick failed", h->store);
	host_lock(h);
	return e;
}

static uint64_t next_tick(struct host *h)
{
	return node_deadline(h->node);
}

const struct job_kind hosttime_tick_job = {
	.run = tick_node, .deadline = next_tick, .on_loop = true};

void host_check_clocks(struct host *h)
{
	if (host_step(h, &(struct event){.kind = EV_CLOCK}))
		report(REPORT_DEBUG, "%s: cannot check the clocks", h->store);
}

/* Under the lock. */
static void notice_clock_jump(struct host *h)
{
	if (h->dead ||
	    !node_clock_has_jumped(h->node, clock_usec() + clock_slept_usec(), clock_wall_ms()))
		return;
	host_unlock(h);
	host_check_clocks(h);
	host_lock(h);
}

int64_t host_wall_ms(struct host *h)
{
	host_lock(h);
	notice_clock_jump(h);
	const int64_t correction_ms = h->dead ? 0 : node_clock_correction_ms(h->node);

	host_unlock(h);
	return clock_wall_ms() + correction_ms;
}

void host_tick(struct host *h)
{
	host_lock(h);
	notice_clock_jump(h);
	jobs_run_due(h->jobs);
	host_unlock(h);
}
