// SPDX-License-Identifier: MIT
/* long_locks.c - find the files that programs keep locked: see long_locks.h */
#include "daemon/rpc/claims/long_locks.h"
#include "base/cleanup.h"
#include "os/clock.h"
#include "replica/claims.h"
#include <stdlib.h>

#define LONG_USEC 2000000 /* from the first sample, which is up to a second late */
#define SQLITE_LOCK_OFFSET 0x40000000u
#define SQLITE_LOCK_BYTES 512

static int by_ino(const void *a, const void *b)
{
	return u64_compare(((const struct long_lock *)a)->ino, ((const struct long_lock *)b)->ino);
}

struct long_lock *long_locks_find(struct long_locks *locks, uint64_t ino)
{
	const struct long_lock key = {.ino = ino};

	return locks ? bsearch(&key, locks->at, locks->count, sizeof(key), by_ino) : NULL;
}

uint64_t long_locks_parse(const char *line, const char *device)
{
	const char *file = strstr(line, device);
	char *rest;

	if (!file) /* It is on another file system. */
		return 0;
	if (!strstr(line, "ADVISORY")) /* It is a lease. */
		return 0;
	if (strstr(line, "->")) /* The process only waits for the lock. */
		return 0;
	const uint64_t ino = strtoull(strrchr(file, ':') + 1, &rest, 10);
	const bool is_sqlite = strtoull(rest, NULL, 10) - SQLITE_LOCK_OFFSET < SQLITE_LOCK_BYTES;

	return is_sqlite ? 0 : ino;
}

static void read_locks(unsigned minor, struct long_locks *now, struct long_locks *before)
{
	char line[256], device[16] = " 00:";
	FILE *table = fopen("/proc/locks", "re");

	if (!table)
		return;
	if (minor)
		(void)snprintf(device, sizeof(device), " 00:%02x:", minor);
	while (fgets(line, sizeof(line), table)) {
		struct long_lock *lock = long_locks_find(now, long_locks_parse(line, device));

		if (!lock)
			continue;
		const struct long_lock *old = long_locks_find(before, lock->ino);

		lock->since_usec = old && old->since_usec ? old->since_usec : now->sampled_usec;
		lock->is_long = now->sampled_usec - lock->since_usec >= LONG_USEC;
		lock->is_handled = old && old->is_handled;
	}
	(void)fclose(table);
}

struct long_locks *long_locks_sample(struct daemon *d, struct folder *f, struct long_locks *before)
{
	auto_wr inodes = {0};

	host_lock(f->host);
	claims_list_written(host_node(f->host), &inodes);
	host_unlock(f->host);
	const size_t count = inodes.len / sizeof(struct inode_id);
	struct long_locks *now =
		inodes.bad ? NULL : calloc(1, sizeof(*now) + count * sizeof(*now->at));
	struct rd r = rd_of(wr_view(&inodes));

	for (size_t i = 0; now && i < count; i++) {
		rd_copy(&r, &now->at[i].inode, sizeof(struct inode_id));
		now->at[i].ino = ids_ino(now->at[i].inode);
	}
	if (!now || !count)
		return now;
	now->count = count;
	now->sampled_usec = clock_usec();
	now->reminded_usec = before ? before->reminded_usec : 0;
	qsort(now->at, count, sizeof(*now->at), by_ino);
	read_locks(folders_connection(d, f), now, before);
	return now;
}
