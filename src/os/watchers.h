/* SPDX-License-Identifier: MIT */
/*
 * watchers.h - wake the threads that watch the whole daemon for changes
 *
 * A watcher arms itself, examines the state, and then polls its descriptor together with its
 * socket.  A signal wakes and disarms every armed watcher.  While none is armed, a signal costs one
 * atomic load.  To wait for a condition in one folder, use an event count instead.
 */
#ifndef WATCHERS_H
#define WATCHERS_H

#include "base/err.h"

#define WATCHERS_MAX 16

struct watcher {
	int fd; /* readable after a signal; borrowed */
	unsigned slot;
};

/* Register a watcher.  Returns ERR_FULL if there are WATCHERS_MAX already, or ERR_IO. */
enum err watchers_add(struct watcher *ret) MUST_USE;

void watchers_remove(const struct watcher *w);

/* Discard earlier signals, and ask for the next one. */
void watchers_arm(const struct watcher *w);

/* Announce a change.  Make the change first, or hold a lock that the watchers need to see it.  Any
 * thread may call this, under any lock. */
void watchers_signal(void);

#endif
