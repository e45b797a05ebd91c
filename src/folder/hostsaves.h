/* SPDX-License-Identifier: MIT */
/* hostsaves.h - wait until earlier saves are versions (replica/content/pending_saves.h) */
#ifndef PEERFS_HOSTSAVES_H
#define PEERFS_HOSTSAVES_H

#include "folder/host.h"
#include "replica/content/pending_saves.h"

struct hostsaves_wait {
	struct saves_query query;
	/* Called without the lock every HOSTSLEEP_CHECK_MS.  If it returns false, the wait ends. */
	bool (*goes_on)(void *arg, const struct pending_save *save);
	void *arg;
};

/*
 * Wait until no save of a query is pending, except those that cannot be stored now.  Without
 * goes_on, only look.  Call it without the lock.
 *
 * The result is SAVE_NONE if all are versions, SAVE_STALLED for a save that cannot be stored, and
 * otherwise the save that was being awaited.  A stopped store gives the error ERR_IO.
 */
struct pending_save hostsaves_await(struct host *h, struct hostsaves_wait *wait);

#endif
