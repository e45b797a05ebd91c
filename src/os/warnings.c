// SPDX-License-Identifier: MIT
/* warnings.c - see warnings.h */
#include "os/warnings.h"
#include "os/clock.h"
#include "os/watchers.h"
#include <pthread.h>
#include <stdio.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct warning ring[WARNINGS_KEPT];
static struct warnings_count count;

void warnings_add(bool is_error, const char *text)
{
	(void)pthread_mutex_lock(&lock);
	struct warning *w = &ring[count.all % WARNINGS_KEPT];

	w->number = count.all++;
	w->wall_ms = clock_wall_ms();
	w->is_error = is_error;
	(void)snprintf(w->text, sizeof(w->text), "%s", text);
	count.errors += is_error;
	(void)pthread_mutex_unlock(&lock);
	watchers_signal();
}

bool warnings_get(uint64_t from, struct warning *ret)
{
	(void)pthread_mutex_lock(&lock);
	const bool found = from < count.all;

	if (found && count.all - from > WARNINGS_KEPT)
		from = count.all - WARNINGS_KEPT;
	if (found)
		*ret = ring[from % WARNINGS_KEPT];
	(void)pthread_mutex_unlock(&lock);
	return found;
}

struct warnings_count warnings_count(void)
{
	(void)pthread_mutex_lock(&lock);
	const struct warnings_count ret = count;

	(void)pthread_mutex_unlock(&lock);
	return ret;
}
