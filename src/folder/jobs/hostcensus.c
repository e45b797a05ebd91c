// SPDX-License-Identifier: MIT
/*
 * hostcensus.c - see hostcensus.h
 *
 * A request counts on its own thread, because the pool may be busy or the folder may have stopped.
 */
#include "folder/jobs/hostcensus.h"
#include "base/hash.h"
#include "folder/bucket/hostbucket.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "os/watchers.h"
#include "replica/parts/copies/sync_probe.h"

#define SLICE_USEC 20000 /* of the job, and of its pause after each slice */
#define REQUEST_USEC 200000
#define SMALL_FOLDER_USEC (2 * SECOND_USEC) /* that a user waits for an exact answer */

struct hostcensus {
	pthread_mutex_t turn; /* held to start, step or end a pass; taken before the folder lock */
	struct census census; /* under the folder lock */
};

static struct hostcensus *state_of(struct host *h)
{
	return jobs_state(h->jobs, JOB_CENSUS);
}

/* Take one step, let other threads run, and return the time afterwards. */
static uint64_t step(struct host *h, struct census *c, bool has_bucket, uint64_t began)
{
	struct tally_file file = {0};
	uint64_t in_bucket = 0;

	if (census_step(c, h->node, began, &file) && has_bucket && file.local) {
		host_unlock(h);
		in_bucket = hostbucket_estimate_remote(h, file.shown, file.local);
		host_lock(h);
	}
	census_charge(c, clock_usec() - began, MIN(in_bucket, file.local));
	host_yield(h);
	return clock_usec();
}

static uint64_t budget_usec(struct host *h, enum census_reason reason, bool has_started)
{
	if (reason == CENSUS_TIMER)
		return SLICE_USEC;
	if (reason == CENSUS_MONITOR)
		return has_started ? REQUEST_USEC : 0;
	return census_is_large(&state_of(h)->census) ? REQUEST_USEC : SMALL_FOLDER_USEC;
}

/* Start or continue a pass.  Returns true if this call has run one from its start to its end. */
static bool count(struct host *h, enum census_reason reason, uint64_t until_usec)
{
	struct hostcensus *s = state_of(h);

	host_unlock(h);
	const bool has_bucket = hostbucket_status(h).state != HOSTBUCKET_NONE;

	(void)pthread_mutex_lock(&s->turn);
	host_lock(h);
	s->census.has_bucket = has_bucket;
	const uint64_t began = clock_usec();
	const bool has_started = census_request(&s->census, h->node, reason, began);
	const uint64_t stamp = census_stamp(&s->census);

	for (uint64_t now = began; census_is_running(&s->census) && now < until_usec &&
				   now - began < budget_usec(h, reason, has_started);)
		now = step(h, &s->census, has_bucket, now);
	(void)pthread_mutex_unlock(&s->turn);
	if (census_stamp(&s->census) != stamp)
		watchers_signal();
	return has_started && !census_is_running(&s->census);
}

struct census_report hostcensus_report(struct host *h, enum census_reason reason,
				       uint64_t until_usec)
{
	struct census *c = &state_of(h)->census;
	const bool is_fresh = reason != CENSUS_GLANCE && count(h, reason, until_usec);

	(void)census_request(c, h->node, CENSUS_GLANCE, clock_usec());
	jobs_update_timer(h->jobs);
	return census_report(c, h->node, is_fresh);
}

struct census *hostcensus_of(struct host *h)
{
	struct census *c = &state_of(h)->census;

	(void)census_request(c, h->node, CENSUS_GLANCE, clock_usec());
	return c;
}

/* Call this and the next function under the lock, which they release while they work. */
static bool may_be_in_bucket(struct host *h, struct inode_id shown)
{
	uint64_t bytes = 0;

	host_unlock(h);
	const enum err e = hostbucket_remote_bytes(h, shown, &bytes);

	host_lock(h);
	return e || bytes;
}

static enum sync_state probe(struct host *h, const struct shown *top, bool has_bucket)
{
	struct census *c = &state_of(h)->census;

	if (top->type == TYPE_DIR)
		(void)census_request(c, h->node, CENSUS_GLANCE, clock_usec());
	struct sync_probe p = sync_probe_begin(h->node, c, top, has_bucket);

	for (struct tally_file file; !p.is_done; host_yield(h)) {
		if (!sync_probe_step(&p, h->node, &file))
			continue;
		if (has_bucket && p.state == SYNC_SAFE && may_be_in_bucket(h, file.shown))
			sync_probe_note_in_bucket(&p);
	}
	sync_probe_fini(&p);
	if (p.needs_census)
		(void)hostcensus_report(h, CENSUS_MONITOR, 0);
	return p.state;
}

enum sync_state hostcensus_sync_state(struct host *h, struct inode_id shown)
{
	const bool has_bucket = hostbucket_status(h).state != HOSTBUCKET_NONE;
	enum sync_state state = SYNC_UNKNOWN;
	struct shown top;

	host_lock(h);
	if (!h->dead && !view_find(node_view(h->node), shown, &top))
		state = probe(h, &top, has_bucket);
	host_unlock(h);
	return state;
}

uint64_t hostcensus_stamp(struct host *h)
{
	const struct hostbucket_status bucket = hostbucket_status(h);
	struct census *c = &state_of(h)->census;

	host_lock(h);
	(void)census_request(c, h->node, CENSUS_GLANCE, clock_usec());
	jobs_update_timer(h->jobs);
	const uint64_t parts[] = {census_stamp(c), h->dead, bucket.objects, bucket.cached_bytes};

	host_unlock(h);
	return hash_xxh(BYTES_OF(parts), 0);
}

static enum err run(struct host *h)
{
	(void)count(h, CENSUS_TIMER, UINT64_MAX);
	jobs_back_off(h->jobs, JOB_CENSUS, SLICE_USEC);
	if (!census_is_running(&state_of(h)->census))
		watchers_signal();
	return ERR_OK;
}

static uint64_t deadline(struct host *h)
{
	if (h->c.is_private || h->dead)
		return JOB_NEVER;
	return census_deadline(&state_of(h)->census);
}

static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	census_note_step(&state_of(h)->census, h->node, ev, a);
}

static void init(void *state)
{
	(void)pthread_mutex_init(&((struct hostcensus *)state)->turn, NULL);
}

static void fini(void *state)
{
	struct hostcensus *s = state;

	census_fini(&s->census);
	(void)pthread_mutex_destroy(&s->turn);
}

const struct job_kind hostcensus_job = {.run = run,
					.deadline = deadline,
					.stepped = stepped,
					.state_size = sizeof(struct hostcensus),
					.init = init,
					.fini = fini};
