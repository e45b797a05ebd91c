// SPDX-License-Identifier: MIT
/* adopt_batch.c - have the daemon create many small files at once */
#include "cli/adopt/adopt_batch.h"
#include "cli/adopt/adopt_walk.h"
#include "codec/sqlite.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <limits.h>

constexpr off_t PAGE_BYTES = 4096;
constexpr int64_t SECONDS_MAX = INT64_MAX / 1'000'000'000;

struct adopt_batch {
	alignas(PAGE_BYTES) uint8_t storage[IMPORT_BATCH_BYTES]; /* so that it is one request */
	struct wr buffer; /* in storage */
	int carrier; /* or -1 */
	bool has_failed; /* until adopt_batch_end() */
	uint32_t count;
	struct import_batch_inodes inodes;
};

static bool fits_nanoseconds(struct timespec time)
{
	return time.tv_sec > -SECONDS_MAX && time.tv_sec < SECONDS_MAX;
}

enum adopt_batch_verdict adopt_batch_judge(const struct adopt_batch_facts *facts)
{
	const struct stat *st = facts->st;

	if (!S_ISREG(st->st_mode))
		return BATCH_NOT_A_FILE;
	if (st->st_size > IMPORT_BATCH_FILE_BYTES)
		return BATCH_TOO_LARGE;
	if (st->st_size > PAGE_BYTES && st->st_blocks * 512 < st->st_size)
		return BATCH_HAS_HOLES;
	if (st->st_nlink > 1)
		return BATCH_HAS_LINKS;
	if (st->st_mode & (S_ISUID | S_ISGID | S_ISVTX))
		return BATCH_SPECIAL_MODE;
	if (st->st_uid != facts->uid || st->st_gid != facts->gid)
		return BATCH_OTHER_OWNER;
	if (!fits_nanoseconds(st->st_atim) || !fits_nanoseconds(st->st_mtim))
		return BATCH_TIME_OUT_OF_RANGE;
	if (strlen(facts->path) >= PATH_MAX)
		return BATCH_PATH_TOO_LONG;
	if (adopt_walk_is_rules(facts->path)) /* It is named at once, so it would gain nothing. */
		return BATCH_IGNORE_RULES;
	if (sqlite_kind_of(bytes_text(facts->path), nullptr)) /* It follows its database's name. */
		return BATCH_JOURNAL;
	if (!facts->is_dir_new) /* The name may be taken, and a program may watch the directory. */
		return BATCH_OLD_DIR;
	if (!facts->keeps_path) /* It may need a new rule to stay ignored. */
		return BATCH_OTHER_PATH;
	if (facts->free_bytes < ADOPT_BATCH_SPACE_MIN)
		return BATCH_LOW_SPACE;
	return BATCH_TAKES;
}

struct adopt_batch *adopt_batch_new(void)
{
	struct adopt_batch *b = aligned_alloc(alignof(struct adopt_batch), sizeof(*b));

	if (!b)
		return nullptr;
	b->carrier = -1;
	adopt_batch_end(b);
	return b;
}

void adopt_batch_free(struct adopt_batch *b)
{
	if (b)
		fdio_cleanup(&b->carrier);
	free(b);
}

bool adopt_batch_begin(struct adopt_batch *b, int root)
{
	if (b->has_failed)
		return false;
	if (b->carrier >= 0)
		return b->count < IMPORT_BATCH_FILES;
	b->carrier = openat(root, ".", O_WRONLY | O_TMPFILE | O_DIRECT | O_CLOEXEC, 0600);
	b->has_failed = b->carrier < 0 || ioctl(b->carrier, IMPORT_BATCH_BEGIN, nullptr) < 0;
	return !b->has_failed;
}

/* After a failure the daemon may number the files differently, so nothing more is sent. */
static void send_buffer(struct adopt_batch *b)
{
	const size_t len = b->buffer.len;

	if (len && !b->has_failed)
		b->has_failed = pwrite(b->carrier, b->storage, len, 0) != (ssize_t)len ||
				ioctl(b->carrier, IMPORT_BATCH_CREATE, &b->inodes) < 0;
	wr_reset(&b->buffer);
}

uint32_t adopt_batch_add(struct adopt_batch *b, const struct import_batch_file *file)
{
	assert(b->carrier >= 0 && b->count < IMPORT_BATCH_FILES);
	if (b->buffer.len + import_batch_size(file) > sizeof(b->storage))
		send_buffer(b);
	import_batch_encode(&b->buffer, file);
	assert(b->buffer.at == b->storage && !b->buffer.bad);
	return b->count++;
}

uint64_t adopt_batch_inode(struct adopt_batch *b, uint32_t number)
{
	assert(number < b->count);
	send_buffer(b);
	return b->has_failed ? 0 : b->inodes.numbers[number];
}

uint32_t adopt_batch_name(struct adopt_batch *b, struct import_batch_range range)
{
	assert(!b->has_failed && !b->buffer.len && range.first + range.count <= b->count);
	const int named = ioctl(b->carrier, IMPORT_BATCH_NAME, &range);

	return named < 0 ? 0 : MIN((uint32_t)named, range.count);
}

void adopt_batch_end(struct adopt_batch *b)
{
	fdio_cleanup(&b->carrier);
	b->carrier = -1;
	b->has_failed = false;
	b->count = 0;
	b->buffer = wr_start_in(b->storage, sizeof(b->storage));
}
