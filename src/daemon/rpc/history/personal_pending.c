// SPDX-License-Identifier: MIT
/* personal_pending.c - see personal_pending.h */
#include "daemon/rpc/history/personal_pending.h"
#include "base/cleanup.h"
#include "os/fdio.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#define FILE_NAME "pending-writers"

constexpr size_t ENTRY_LEN = sizeof(struct device_id);
constexpr size_t FILE_BYTES_MAX = 1 << 20; /* far more computers than a folder can have */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* from reading a file to replacing it */

static int open_store(struct host *h)
{
	return open(host_store(h), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

void personal_pending_load(struct host *h, struct wr *ret)
{
	auto_fd store = open_store(h);
	auto_free char *entries = nullptr;
	size_t len = 0;

	if (store >= 0 && !fdio_slurp(store, FILE_NAME, FILE_BYTES_MAX, &entries, &len))
		wr_raw(ret, entries, len - len % ENTRY_LEN);
}

bool personal_pending_has(struct host *h, const struct device_id *writer)
{
	auto_wr entries = {};

	personal_pending_load(h, &entries);
	for (size_t at = 0; at < entries.len; at += ENTRY_LEN)
		if (memcmp(entries.at + at, writer->b, ENTRY_LEN) == 0)
			return true;
	return false;
}

static enum err update(struct host *h, const struct device_id *writer, bool is_pending)
{
	auto_fd store = open_store(h);
	auto_wr before = {};
	auto_wr after = {};

	if (store < 0)
		return fdio_errno(errno);
	personal_pending_load(h, &before);
	for (size_t at = 0; at < before.len; at += ENTRY_LEN)
		if (memcmp(before.at + at, writer->b, ENTRY_LEN) != 0)
			wr_raw(&after, before.at + at, ENTRY_LEN);
	if (is_pending)
		wr_raw(&after, writer->b, ENTRY_LEN);
	if (before.bad || after.bad)
		return fail(ERR_NOMEM);
	return fdio_replace(store, FILE_NAME, wr_view(&after), 0600);
}

enum err personal_pending_set(struct host *h, const struct device_id *writer, bool is_pending)
{
	(void)pthread_mutex_lock(&mutex);
	const enum err e = update(h, writer, is_pending);

	(void)pthread_mutex_unlock(&mutex);
	return e;
}
