// SPDX-License-Identifier: MIT
/*
 * watchers.c - see watchers.h
 *
 * I1  A slot's descriptor is never closed, so a late signal cannot write to another file.  At worst
 *     it wakes the slot's next watcher for nothing.
 */
#include "os/watchers.h"
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

static atomic_uint armed; /* one bit for each slot */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	int fd;
	bool has_fd, taken;
} slots[WATCHERS_MAX];

static enum err take_slot(struct watcher *ret)
{
	unsigned i = 0;

	while (i < WATCHERS_MAX && slots[i].taken)
		i++;
	if (i == WATCHERS_MAX)
		return fail(ERR_FULL);
	if (!slots[i].has_fd)
		slots[i].fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (slots[i].fd < 0)
		return fail(ERR_IO);
	slots[i].has_fd = slots[i].taken = true;
	*ret = (struct watcher){.fd = slots[i].fd, .slot = i};
	return ERR_OK;
}

enum err watchers_add(struct watcher *ret)
{
	(void)pthread_mutex_lock(&lock);
	const enum err e = take_slot(ret);

	(void)pthread_mutex_unlock(&lock);
	return e;
}

void watchers_remove(const struct watcher *w)
{
	armed &= ~(1U << w->slot);
	(void)pthread_mutex_lock(&lock);
	slots[w->slot].taken = false;
	(void)pthread_mutex_unlock(&lock);
}

void watchers_arm(const struct watcher *w)
{
	eventfd_t count;

	(void)eventfd_read(w->fd, &count);
	armed |= 1U << w->slot;
}

void watchers_signal(void)
{
	if (!armed)
		return;
	const unsigned woken = atomic_exchange(&armed, 0);

	for (unsigned i = 0; i < WATCHERS_MAX; i++)
		if (woken & (1U << i))
			(void)eventfd_write(slots[i].fd, 1); /* I1 */
}
