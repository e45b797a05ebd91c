// SPDX-License-Identifier: MIT
/*
 * exit_check.c - tell the replica which of the processes that have read files have exited
 *
 * The kernel does not report an exit, so the processes are checked when the answer matters.  See
 * replica/content/loads.c.
 */
#include "fuse/exit_check.h"
#include "replica/content/loads.h"
#include "replica/parts/fs/node_local.h"
#include <errno.h>
#include <signal.h>

static bool has_exited(uint32_t pid)
{
	return kill((pid_t)pid, 0) < 0 && errno == ESRCH; /* This sends no signal. */
}

static void check(struct mount *m, const struct process_id *sibling)
{
	uint32_t pids[LOADS_PROCESSES_MAX];
	struct event ev = {.kind = EV_EXITED, .exited.pids = pids};

	host_lock(m->host);
	const uint32_t count = node_local_list_readers(host_node(m->host), sibling, pids);

	host_unlock(m->host);
	for (uint32_t i = 0; i < count; i++)
		if (has_exited(pids[i]))
			pids[ev.exited.count++] = pids[i];
	if (ev.exited.count)
		(void)!host_step(m->host, &ev); /* A folder that has stopped judges no save. */
}

void exit_check_all(struct mount *m)
{
	check(m, NULL);
}

void exit_check_siblings(struct mount *m, struct process_id saver)
{
	if (saver.pid)
		check(m, &saver);
}
