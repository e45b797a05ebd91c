// SPDX-License-Identifier: MIT
/*
 * jobs.c - see jobs.h
 *
 * I1  a job starts only when it is not running
 * I2  the timer is not later than any job that is due and not running
 */
#include "folder/jobs.h"
#include "os/clock.h"
#include <stdlib.h>

struct slot {
	struct job job;
	const struct job_kind *kind;
	struct jobs *jobs;
	void *state;
	bool was_reset; /* since the last start */
	bool is_stopped;
};

struct jobs {
	struct jobs_config c;
	struct slot slots[JOB_COUNT];
	uint64_t timer_usec; /* when the owner comes with a tick, for all it knows */
};

struct jobs *jobs_new(const struct jobs_config *c)
{
	struct jobs *jobs = calloc(1, sizeof(*jobs));

	if (!jobs)
		return NULL;
	jobs->c = *c;
	for (int id = 0; id < JOB_COUNT; id++) {
		struct slot *s = &jobs->slots[id];

		*s = (struct slot){.job.due_usec = JOB_NEVER, .kind = c->kinds[id], .jobs = jobs};
		if (s->kind->state_size && !(s->state = calloc(1, s->kind->state_size))) {
			jobs_free(jobs);
			return NULL;
		}
		if (s->kind->init)
			s->kind->init(s->state);
	}
	return jobs;
}

void jobs_stop_except(struct jobs *jobs, enum job_id kept)
{
	for (enum job_id id = 0; id < JOB_COUNT; id++)
		jobs->slots[id].is_stopped |= id != kept;
}

void jobs_stop(struct jobs *jobs)
{
	jobs_stop_except(jobs, JOB_COUNT);
}

void jobs_free(struct jobs *jobs)
{
	for (int id = 0; jobs && id < JOB_COUNT; id++) {
		const struct slot *s = &jobs->slots[id];

		if (s->state && s->kind->fini)
			s->kind->fini(s->state);
		free(s->state);
	}
	free(jobs);
}

void *jobs_state(const struct jobs *jobs, enum job_id id)
{
	return jobs->slots[id].state;
}

const struct job *jobs_get(const struct jobs *jobs, enum job_id id)
{
	return &jobs->slots[id].job;
}

bool jobs_is_idle(const struct jobs *jobs, enum job_id id)
{
	return jobs_get(jobs, id)->due_usec == JOB_NEVER && !jobs_get(jobs, id)->is_running;
}

static uint64_t start_time(const struct slot *s)
{
	if (s->job.is_running || s->is_stopped) /* I1 */
		return JOB_NEVER;
	const uint64_t deadline =
		s->kind->deadline ? s->kind->deadline(s->jobs->c.host) : JOB_NEVER;

	return MAX(MIN(s->job.due_usec, deadline), s->job.backoff_usec);
}

/* I2 */
static void update_timer(const struct slot *s)
{
	struct jobs *jobs = s->jobs;
	const uint64_t usec = start_time(s);

	if (usec >= jobs->timer_usec)
		return;
	jobs->timer_usec = usec;
	if (jobs->c.sooner)
		jobs->c.sooner(jobs->c.sooner_arg);
}

static void reset(struct slot *s)
{
	s->job.backoff_usec = s->job.failures = 0;
	s->job.error = ERR_OK;
	s->was_reset = true;
}

static void run(struct slot *s)
{
	struct job *job = &s->job;

	assert(job->is_running); /* I1 */
	job->error = s->kind->run(s->jobs->c.host);
	job->is_running = false;
	if (job->error && s->kind->retry_usec) {
		job->due_usec = 0;
		job->backoff_usec = clock_usec() +
				    (s->kind->retry_usec << MIN(job->failures, s->kind->doublings));
	}
	job->failures = job->error ? job->failures + 1 : 0;
	job->successes += !job->error;
	if (s->was_reset)
		reset(s);
}

static void run_in_pool(void *slot)
{
	struct slot *s = slot;
	const struct jobs_config *c = &s->jobs->c;

	c->lock(c->host);
	run(s);
	update_timer(s);
	c->unlock(c->host);
}

static void start_if_due(struct slot *s, uint64_t now)
{
	const struct jobs_config *c = &s->jobs->c;

	if (start_time(s) > now)
		return;
	s->job.due_usec = s->kind->when ? s->kind->when(c->host, now) : 0;
	if (s->job.due_usec > now)
		return;
	s->was_reset = false;
	s->job.is_running = s->kind->on_loop || !c->submit(c->host, run_in_pool, s);
	s->job.due_usec = s->job.is_running ? JOB_NEVER : now + SECOND_USEC;
	if (s->kind->on_loop)
		run(s);
}

void jobs_schedule(struct jobs *jobs, enum job_id id, uint64_t usec)
{
	struct slot *s = &jobs->slots[id];

	s->job.due_usec = MIN(s->job.due_usec, usec);
	update_timer(s);
}

void jobs_start(struct jobs *jobs, enum job_id id)
{
	struct slot *s = &jobs->slots[id];

	if (s->job.is_running)
		return;
	s->job.due_usec = 0;
	start_if_due(s, clock_usec());
	update_timer(s);
}

void jobs_back_off(struct jobs *jobs, enum job_id id, uint64_t usec)
{
	jobs->slots[id].job.backoff_usec = clock_usec() + usec;
}

void jobs_reset(struct jobs *jobs, enum job_id id)
{
	reset(&jobs->slots[id]);
	update_timer(&jobs->slots[id]);
}

void jobs_stepped(struct jobs *jobs, const struct event *ev, const struct actions *a)
{
	for (int id = 0; id < JOB_COUNT; id++)
		if (jobs->c.kinds[id]->stepped)
			jobs->c.kinds[id]->stepped(jobs->c.host, ev, a);
}

void jobs_update_timer(struct jobs *jobs)
{
	for (int id = 0; id < JOB_COUNT; id++)
		if (jobs->c.kinds[id]->deadline)
			update_timer(&jobs->slots[id]);
}

uint64_t jobs_set_timer(struct jobs *jobs)
{
	jobs->timer_usec = JOB_NEVER;
	for (int id = 0; id < JOB_COUNT; id++) {
		const uint64_t usec = start_time(&jobs->slots[id]);

		jobs->timer_usec = MIN(jobs->timer_usec, usec);
	}
	return jobs->timer_usec;
}

void jobs_run_due(struct jobs *jobs)
{
	const uint64_t now = clock_usec();

	jobs->timer_usec = 0; /* I2: the owner is here, and calls jobs_set_timer() next */
	for (int id = 0; id < JOB_COUNT; id++)
		start_if_due(&jobs->slots[id], now);
}
