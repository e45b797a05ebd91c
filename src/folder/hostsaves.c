// SPDX-License-Identifier: MIT
/* hostsaves.c - wait until earlier saves are versions: see hostsaves.h */
#include "folder/hostsaves.h"
#include "folder/host_impl.h"
#include "folder/hostsleep.h"
#include "os/clock.h"
#include "replica/parts/query/node_query.h"

#define REST_MS 2

struct watch {
	struct host *host;
	struct saves_query *query;
	struct pending_save save;
};

/* Return why the store will not finish any save, or ERR_OK.  Call it under the lock. */
static enum err find_obstacle(struct host *h)
{
	if (h->dead || files_broken(h->files))
		return ERR_IO;
	if (h->health.no_space && sealer_wait(h->sealer, 0))
		return ERR_NOSPC;
	return ERR_OK;
}

static bool is_over(void *watch)
{
	struct watch *w = watch;
	struct host *h = w->host;

	host_lock(h);
	w->save = node_query_saves(h->node, w->query, clock_usec());
	const enum err obstacle = w->save.state == SAVE_NONE ? ERR_OK : find_obstacle(h);

	host_unlock(h);
	if (obstacle) {
		w->save.state = SAVE_STALLED;
		w->save.error = obstacle;
	}
	if (w->save.state == SAVE_NONE || w->save.state == SAVE_STALLED)
		return true;
	sealer_hurry(h->sealer);
	return false;
}

struct pending_save hostsaves_await(struct host *h, struct hostsaves_wait *wait)
{
	const struct eventcount_limits slice = {HOSTSLEEP_CHECK_MS, REST_MS, .expensive = true};
	struct watch w = {.host = h, .query = &wait->query};

	if (is_over(&w) || !wait->goes_on)
		return w.save;
	do {
		if (w.save.state == SAVE_DELAYED) /* If this fails, is_over() finds the cause. */
			(void)!host_step(h, &(struct event){.kind = EV_FLUSH_APPENDS});
	} while (!host_wait(h, slice, is_over, &w) && wait->goes_on(wait->arg, &w.save));
	return w.save;
}
