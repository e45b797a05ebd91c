// SPDX-License-Identifier: MIT
/* size_record.c - see size_record.h */
#include "store/size_record.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include <fcntl.h>

#define RECORD_LEN 16

static int open_file(const struct size_record *r, int flags)
{
	return openat(r->store, SIZE_RECORD_FILE, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

/* A flush with a descriptor of its own takes no error away from the store's other flushes. */
static void sync_name(const struct size_record *r)
{
	auto_fd dir = openat(r->store, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir >= 0)
		(void)dirsync_fd(dir);
}

static int open_or_create(const struct size_record *r)
{
	int fd = open_file(r, O_WRONLY);

	if (fd >= 0 || errno != ENOENT)
		return fd;
	fd = open_file(r, O_WRONLY | O_CREAT);
	if (fd >= 0)
		sync_name(r);
	return fd;
}

static bool describes(const struct size_record *r, struct usage_extent packs)
{
	if (packs.last <= 1) /* No pack comes before it. */
		return true;
	return r->written.last == packs.last && r->written.bytes_before == packs.bytes_before;
}

void size_record_open(struct size_record *r, int store, struct usage_extent found)
{
	uint8_t record[RECORD_LEN];

	*r = (struct size_record){.is_open = true, .store = store};
	auto_fd fd = open_file(r, O_RDONLY);

	if (fd >= 0 && !fdio_read(fd, record, sizeof(record), 0)) {
		r->written.last = bytes_get_be64(record);
		r->written.bytes_before = bytes_get_be64(record + 8);
		r->is_dirty = true; /* A killed daemon may not have flushed it. */
	}
	r->is_trusted = describes(r, found);
}

void size_record_update(struct size_record *r, struct usage_extent now)
{
	uint8_t record[RECORD_LEN];

	if (!r->is_trusted) /* I1 */
		return;
	if (describes(r, now))
		return;
	bytes_put_be64(record, now.last);
	bytes_put_be64(record + 8, now.bytes_before);
	auto_fd fd = open_or_create(r);
	const bool is_written =
		fd >= 0 && !fdio_write(fd, &(struct iovec){record, sizeof(record)}, 1, 0);

	r->written = is_written ? now : (struct usage_extent){0};
	r->is_dirty |= is_written;
}

void size_record_trust(struct size_record *r, struct usage_extent now)
{
	r->is_trusted = r->is_open;
	size_record_update(r, now);
}

void size_record_distrust(struct size_record *r)
{
	assert(r->is_open);
	r->is_trusted = false;
	r->written = (struct usage_extent){0};
	if (unlinkat(r->store, SIZE_RECORD_FILE, 0) == 0)
		sync_name(r);
}

bool size_record_take_dirty(struct size_record *r)
{
	const bool was_dirty = r->is_dirty;

	r->is_dirty = false;
	return was_dirty;
}

void size_record_flush(const struct size_record *r)
{
	auto_fd fd = open_file(r, O_WRONLY);

	if (fd >= 0)
		(void)fdatasync(fd);
}
