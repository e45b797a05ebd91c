// SPDX-License-Identifier: MIT
/* pasttimes.c - the instant that a name such as "2h" means to a process: see pasttimes.h */
#include "fuse/past/pasttimes.h"
#include "base/hash.h"
#include <pthread.h>
#include <stdlib.h>

struct binding {
	uint64_t key; /* a hash of the process and the name */
	int64_t instant_ms;
	uint64_t expires_usec; /* unless something is open; 0 in an unused slot */
	int opens;
};

struct pasttimes {
	pthread_mutex_t lock;
	struct binding bindings[PASTTIMES_MAX];
};

struct pasttimes *pasttimes_new(void)
{
	struct pasttimes *t = calloc(1, sizeof(*t));

	if (t)
		pthread_mutex_init(&t->lock, NULL);
	return t;
}

void pasttimes_free(struct pasttimes *t)
{
	if (t)
		pthread_mutex_destroy(&t->lock);
	free(t);
}

static uint64_t expiry_of(const struct binding *b)
{
	return b->opens ? UINT64_MAX : b->expires_usec;
}

/* Return the binding with this key, or else the one that expires first. */
static struct binding *slot_for(struct pasttimes *t, uint64_t key)
{
	struct binding *oldest = t->bindings;

	for (struct binding *b = t->bindings; b < t->bindings + PASTTIMES_MAX; b++) {
		if (b->key == key)
			return b;
		if (expiry_of(b) < expiry_of(oldest))
			oldest = b;
	}
	return oldest;
}

int64_t pasttimes_resolve(struct pasttimes *t, pid_t process, struct bytes name, int64_t fresh_ms,
			  uint64_t now_usec)
{
	const uint64_t key = hash_xxh(name, (uint64_t)process);

	pthread_mutex_lock(&t->lock);
	struct binding *b = slot_for(t, key);

	if (b->key != key || expiry_of(b) <= now_usec)
		*b = (struct binding){.key = key, .instant_ms = fresh_ms};
	b->expires_usec = now_usec + PASTTIMES_IDLE_USEC;
	const int64_t instant_ms = b->instant_ms;

	pthread_mutex_unlock(&t->lock);
	return instant_ms;
}

void pasttimes_use(struct pasttimes *t, int64_t instant_ms, int opens, uint64_t now_usec)
{
	pthread_mutex_lock(&t->lock);
	for (struct binding *b = t->bindings; b < t->bindings + PASTTIMES_MAX; b++) {
		if (b->instant_ms != instant_ms)
			continue;
		/* The file that is closed may be older than the binding. */
		b->opens = MAX(b->opens + opens, 0);
		b->expires_usec = now_usec + PASTTIMES_IDLE_USEC;
	}
	pthread_mutex_unlock(&t->lock);
}
