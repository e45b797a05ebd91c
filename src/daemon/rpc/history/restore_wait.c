// SPDX-License-Identifier: MIT
/*
 * restore_wait.c - see restore_wait.h
 *
 * This file only waits and counts.  replica/parts/copies/confirmation.c decides.  There is one wait
 * at the end of a command, because one promise covers all its files.
 */
#include "daemon/rpc/history/restore_wait.h"
#include "base/cleanup.h"
#include "replica/parts/copies/confirmation.h"
#include <stdio.h>

#define YIELD_FILES 256 /* that are judged before other threads get the lock */

/* The wait for the next confirmation. */
static constexpr struct eventcount_limits LIMITS = {.timeout_ms = 20000, .rest_ms = 5};

/* Call it under the lock. */
static struct confirmation judge(struct host *h, struct inode_id file)
{
	struct shown entry;

	if (view_find(node_view(host_node(h)), file, &entry)) /* It has been removed again. */
		return (struct confirmation){.state = CONFIRMATION_UNNEEDED};
	return confirmation_of(host_node(h), entry.id, entry.file);
}

void restore_wait_add(struct restore_wait *w, struct inode_id file)
{
	struct host_residency here;

	host_lock(w->host);
	const enum confirmation_state state = judge(w->host, file).state;

	host_unlock(w->host);
	if (!confirmation_is_missing(state))
		return;
	if (!host_residency(w->host, file, 0, &here) && here.local == here.size)
		return;
	wr_raw(&w->files, &file, sizeof(file));
	w->unconfirmed += w->files.bad;
}

static size_t count_files(const struct restore_wait *w)
{
	return w->files.len / sizeof(struct inode_id);
}

/* Judge a file of the list.  Call it under the lock, which it may yield. */
static struct confirmation judge_listed(const struct restore_wait *w, size_t index)
{
	const struct inode_id *files = (const void *)w->files.at;

	assert(index < count_files(w));
	if (index % YIELD_FILES == YIELD_FILES - 1)
		host_yield(w->host);
	return judge(w->host, files[index]);
}

static bool is_decided(void *wait)
{
	struct restore_wait *w = wait;

	host_lock(w->host);
	while (w->decided < count_files(w) &&
	       judge_listed(w, w->decided).state != CONFIRMATION_COMING)
		w->decided++;
	host_unlock(w->host);
	return w->decided == count_files(w);
}

static void name_keeper(struct restore_wait *w, const struct device_id *keeper)
{
	auto_free struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));

	(void)snprintf(w->keeper, sizeof(w->keeper), "a computer with a full copy");
	if (!members)
		return;
	host_lock(w->host);
	const uint32_t count = node_members(host_node(w->host), members, MEMBERS_MAX);

	host_unlock(w->host);
	for (const struct node_member *m = members; m < members + count; m++)
		if (device_equal(&m->device, keeper))
			(void)snprintf(w->keeper, sizeof(w->keeper), "%s", m->name);
}

void restore_wait_finish(struct restore_wait *w)
{
	struct confirmation best = {.state = CONFIRMATION_UNNEEDED};

	for (size_t before = SIZE_MAX; before != w->decided && w->decided < count_files(w);) {
		before = w->decided;
		(void)host_wait(w->host, LIMITS, is_decided, w);
	}
	host_lock(w->host);
	for (size_t i = 0; i < count_files(w); i++) {
		const struct confirmation c = judge_listed(w, i);

		if (!confirmation_is_missing(c.state))
			continue;
		w->unconfirmed++;
		w->unavailable += c.state == CONFIRMATION_DENIED;
		if (c.state < best.state)
			best = c;
	}
	host_unlock(w->host);
	wr_fini(&w->files);
	if (w->unconfirmed)
		name_keeper(w, &best.keeper);
}
