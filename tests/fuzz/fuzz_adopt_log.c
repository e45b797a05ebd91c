// SPDX-License-Identifier: MIT
/* fuzz_adopt_log.c - any file opens as an adoption's log, and keeps what is then appended to it */
#include "base/hash.h"
#include "base/rd.h"
#include "cli/adopt/adopt_log.h"
#include "os/fdio.h"
#include <sys/mman.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void append(int fd, struct bytes b)
{
	const ssize_t written = b.len ? write(fd, b.at, b.len) : 0;

	assert(written == (ssize_t)b.len);
}

/* The input is a series of bodies, each after a byte with its length.  They get valid headers,
 * which a fuzzer cannot guess.  After a length of 0, the rest is written as it is. */
static void write_frames(int fd, struct rd r)
{
	for (uint8_t len; (len = rd_u8(&r));) {
		const struct bytes body = rd_bytes(&r, MIN(len, rd_left(&r)));
		uint8_t header[12];

		bytes_put_u32(header, (uint32_t)body.len);
		bytes_put_u64(header + 4, hash_xxh(body, 0));
		append(fd, BYTES_OF(header));
		append(fd, body);
	}
	append(fd, rd_bytes(&r, rd_left(&r)));
}

static enum adopt_stage stage_after_open(int fd, const char *folder)
{
	struct adopt_log *log;
	const int error = adopt_log_open(fd, folder, &log);

	assert(!error);
	const struct adopt_item item = adopt_log_get(log, adopt_log_path_key("file"), NULL);

	adopt_log_close(log);
	return item.stage;
}

static void place(int fd, bool commits)
{
	const struct adopt_item placed = {.stage = ADOPT_PLACED};
	struct adopt_log *log;
	int error = adopt_log_open(fd, "folder", &log);

	assert(!error);
	error = adopt_log_put(log, adopt_log_path_key("file"), &placed, "");
	assert(!error);
	error = commits ? adopt_log_commit(log) : 0;
	assert(!error);
	adopt_log_close(log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_fd fd = memfd_create("log", MFD_CLOEXEC);

	assert(fd >= 0);
	write_frames(fd, rd_of((struct bytes){data, size}));
	place(fd, false);
	const enum adopt_stage uncommitted = stage_after_open(fd, "folder");

	place(fd, true);
	const enum adopt_stage committed = stage_after_open(fd, "folder");
	const enum adopt_stage other_folder = stage_after_open(fd, "other folder");

	assert(committed == ADOPT_PLACED && uncommitted == ADOPT_INTENDED);
	assert(other_folder == ADOPT_UNSEEN);
	return 0;
}
