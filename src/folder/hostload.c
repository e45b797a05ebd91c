// SPDX-License-Identifier: MIT
/* hostload.c - see hostload.h */
#include "folder/hostload.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/load/node_rescue.h"

static bool is_waiting_period(uint64_t period)
{
	return period % 2 == 1;
}

bool hostload_update(struct host *h)
{
	struct host_load *load = &h->load;
	struct rescue_status status;

	node_rescue_status(h->node, &status);
	if (!status.is_read_only)
		load->deadline_usec = 0;
	else if (!load->deadline_usec)
		load->deadline_usec = clock_usec() + HOSTLOAD_WAIT_MS * 1000;
	const bool should_wait = status.is_read_only && !status.is_stalled && !h->dead &&
				 clock_usec() < load->deadline_usec;

	if (should_wait != is_waiting_period(load->period))
		load->period++;
	return should_wait;
}

uint64_t hostload_period(struct host *h)
{
	return h->load.period;
}

bool hostload_has_interfered(struct host *h, uint64_t period)
{
	return is_waiting_period(period) || h->load.period != period;
}

void hostload_end_waits(struct host *h)
{
	if (h->load.deadline_usec)
		h->load.deadline_usec = clock_usec();
	eventcount_signal(&h->changes);
}
