// SPDX-License-Identifier: MIT
/* hostdistrust.c - see hostdistrust.h */
#include "folder/hostdistrust.h"
#include "replica/parts/keeping/node_distrust.h"

enum err hostdistrust_set(struct host *h, const struct device_id *devices, uint32_t count)
{
	host_lock(h);
	const bool differs = node_distrust_differs(host_node(h), devices, count);

	host_unlock(h);
	if (!differs) /* A step wakes the folder's watchers, which may be the caller. */
		return ERR_OK;
	return host_step(h, &(struct event){.kind = EV_DISTRUST, .distrust = {devices, count}});
}
