// SPDX-License-Identifier: MIT
/* readers.c - a count of readers that a writer can wait for: see readers.h */
#include "os/readers.h"

void readers_init(struct readers *r)
{
	(void)pthread_mutex_init(&r->mutex, NULL);
	(void)pthread_cond_init(&r->none, NULL);
	r->count = 0;
}

void readers_fini(struct readers *r)
{
	(void)pthread_cond_destroy(&r->none);
	(void)pthread_mutex_destroy(&r->mutex);
}

void readers_enter(struct readers *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	r->count++;
	(void)pthread_mutex_unlock(&r->mutex);
}

void readers_leave(struct readers *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	if (--r->count == 0)
		(void)pthread_cond_broadcast(&r->none);
	(void)pthread_mutex_unlock(&r->mutex);
}

void readers_exclude(struct readers *r)
{
	(void)pthread_mutex_lock(&r->mutex);
	while (r->count)
		(void)pthread_cond_wait(&r->none, &r->mutex);
}

void readers_admit(struct readers *r)
{
	(void)pthread_mutex_unlock(&r->mutex);
}
