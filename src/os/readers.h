/* SPDX-License-Identifier: MIT */
/*
 * readers.h - a count of readers that a writer can wait for
 *
 * This differs from a read-write lock in one guarantee: a writer that only waits never delays a
 * reader.  A reader may therefore enter with other locks held, and take other locks while it reads,
 * provided that the writer holds none of those locks.  Busy readers can starve the writer.
 */
#ifndef READERS_H
#define READERS_H

#include <pthread.h>

struct readers {
	pthread_mutex_t mutex;
	pthread_cond_t none;
	unsigned count;
};

void readers_init(struct readers *r);
void readers_fini(struct readers *r);

/* Bracket a read.  Reads may nest. */
void readers_enter(struct readers *r);
void readers_leave(struct readers *r);

/* Wait until nobody reads, and keep readers out until readers_admit(). */
void readers_exclude(struct readers *r);
void readers_admit(struct readers *r);

#endif
