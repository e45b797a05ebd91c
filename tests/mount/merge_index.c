// SPDX-License-Identifier: MIT
/*
 * merge_index.c - give a small index the sorted runs that a large one has
 *
 *	merge_index INDEX_DIRECTORY
 *
 * No daemon may have the index open.
 */
#include "replica/db/schema.h"
#include "store/index.h"
#include <pthread.h>

static void lock(void *mutex)
{
	(void)pthread_mutex_lock(mutex);
}

static void unlock(void *mutex)
{
	(void)pthread_mutex_unlock(mutex);
}

static enum err before_commit(void *arg)
{
	(void)arg;
	return ERR_OK;
}

int main(int argc, char **argv)
{
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
	struct index *index;

	if (argc != 2 || index_open(argv[1], SCHEMA_VERSION, before_commit, NULL, &index))
		return 1;
	index_lock_with(index, lock, unlock, &mutex);
	const bool has_failed = index_start(index) || index_merge(index);

	index_close(index);
	return has_failed;
}
