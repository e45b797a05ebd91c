// SPDX-License-Identifier: MIT
/* exchange_file.c - see exchange_file.h */
#include "exchange/exchange_file.h"
#include "base/cleanup.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include <fcntl.h>

#define BASE_FILE "base"

constexpr size_t FILE_BYTES_MAX = SIZE_MAX / 2;
constexpr uint64_t SLACK_BYTES = 256 << 10;

enum err exchange_file_load(struct exchange_log *log, struct exchange_base *base)
{
	auto_fd fd = openat(log->dir, BASE_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	auto_free char *file = nullptr;
	auto_wr compact = {};
	size_t len;

	assert(log->fd < 0);
	if (fd < 0 || dirsync_fd(log->dir) < 0)
		return fail(fdio_errno(errno));
	const enum err e = fdio_slurp(log->dir, BASE_FILE, FILE_BYTES_MAX, &file, &len);

	if (e)
		return e;
	log->size = exchange_base_load(base, (struct bytes){(const uint8_t *)file, len});
	if (log->size < len && ftruncate(fd, (off_t)log->size) < 0)
		return fail(fdio_errno(errno));
	log->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (log->fd < 0)
		return fail(fdio_errno(errno));
	exchange_base_dump(base, &compact);
	log->compact_size = compact.len;
	return ERR_OK;
}

/* After a failure, the longer file stays. */
static void compact(struct exchange_log *log, const struct exchange_base *base)
{
	auto_wr file = {};

	exchange_base_dump(base, &file);
	if (!fdio_replace(log->dir, BASE_FILE, wr_view(&file), 0600))
		log->compacted_removals = base->removals;
	(void)close(log->fd);
	log->fd = openat(log->dir, BASE_FILE, O_RDWR | O_CLOEXEC);
	if (log->fd < 0 || fdio_size(log->fd, &log->size)) /* The next process loads it again. */
		_Exit(EXIT_FAILURE);
	log->compact_size = log->size;
}

enum err exchange_file_save(struct exchange_log *log, struct exchange_base *base)
{
	if (!base->unsaved.len)
		return ERR_OK;
	const enum err e = fdio_write(log->fd, &(struct iovec){base->unsaved.at, base->unsaved.len},
				      1, log->size);

	if (e)
		return e;
	if (map_count(base->notes) != log->durable_notes && fdatasync(log->fd) < 0)
		return fail(fdio_errno(errno));
	log->durable_notes = map_count(base->notes);
	log->size += base->unsaved.len;
	wr_reset(&base->unsaved);
	if (log->size > 2 * log->compact_size + SLACK_BYTES)
		compact(log, base);
	return ERR_OK;
}

void exchange_file_drop_removed(struct exchange_log *log, const struct exchange_base *base)
{
	if (log->fd < 0 || base->unsaved.len)
		return;
	if (base->removals != log->compacted_removals)
		compact(log, base);
}
