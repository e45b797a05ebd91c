// SPDX-License-Identifier: MIT
/* parallel.c - make slow system calls side by side: see parallel.h */
#include "os/parallel.h"
#include "os/thread.h"
#include <pthread.h>

struct job {
	const char *name;
	void (*work)(void *arg);
	void *arg;
};

static void *run(void *arg)
{
	const struct job *job = arg;

	thread_name(job->name);
	job->work(job->arg);
	return NULL;
}

void parallel_run(const char *name, size_t threads, void (*work)(void *arg), void *arg)
{
	struct job job = {name, work, arg};
	pthread_t others[PARALLEL_THREADS_MAX - 1];
	size_t started = 0;

	while (started + 1 < threads && started + 1 < PARALLEL_THREADS_MAX) {
		if (pthread_create(&others[started], NULL, run, &job) != 0)
			break;
		started++;
	}
	work(arg);
	while (started > 0)
		(void)pthread_join(others[--started], NULL);
}
