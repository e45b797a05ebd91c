// SPDX-License-Identifier: MIT
/*
 * fuzz_run.c - a sorted run of the index
 *
 * A fuzzer cannot guess checksums, so the first byte says how much of the file is built around the
 * rest of the input.
 */
#include "base/hash.h"
#include "os/fdio.h"
#include "store/run.h"
#include <sys/mman.h>

#define ID 7

enum form {
	FORM_FILE,
	FORM_NO_CHECKSUM, /* a file without the checksum in its footer */
	FORM_ROWS, /* the last key and the rows of the only block */
	FORMS
};

static void add_checksum(struct wr *file)
{
	const size_t end = file->len < 8 ? 0 : file->len - 8;
	const size_t len = end ? (size_t)MIN(bytes_get_u64(file->at + end), (uint64_t)end) : 0;

	wr_u64(file, len ? hash_xxh((struct bytes){file->at + end - len, len}, ID) : 0);
}

static void add_block(struct wr *file, struct rd *input)
{
	static const uint8_t low[RUN_KEY_LEN];
	uint8_t high[RUN_KEY_LEN];
	struct block_press press = {0};

	rd_copy(input, high, sizeof(high));
	const struct block block = {.low = BYTES_OF(low),
				    .high = BYTES_OF(high),
				    .rows = rd_bytes(input, rd_left(input))};
	const enum err e = block_close(&press, &block, file);
	const size_t stored = file->len;

	assert(!e);
	block_press_fini(&press);
	wr_raw(file, high, sizeof(high));
	wr_u32(file, (uint32_t)stored);
	wr_u16(file, 1);
	wr_u8(file, 0xff);
	wr_u64(file, file->len - stored);
}

/* Rows rise, and a search finds each one.  A scan ends only after the last row, or with an error.
 */
static void scan(const struct run *run)
{
	struct run_reader reader = {0};
	uint8_t key[RUN_KEY_LEN] = {0};
	struct block_row row;
	enum err e;

	while (!(e = run_next(run, &reader, BYTES_OF(key), true, &row))) {
		assert(row.key.len == RUN_KEY_LEN && row.value.len > 0);
		assert(memcmp(key, row.key.at, RUN_KEY_LEN) < 0);
		memcpy(key, row.key.at, RUN_KEY_LEN);
		e = run_next(run, &reader, BYTES_OF(key), false, &row);
		assert(!e && bytes_equal(row.key, BYTES_OF(key)));
	}
	assert(e == ERR_NOENT || e == ERR_DAMAGED);
	(void)run_may_have(run, BYTES_OF(key));
	run_reader_release(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rd input = rd_of((struct bytes){data, size});
	const unsigned form = rd_u8(&input) % FORMS;
	const int fd = memfd_create("run", MFD_CLOEXEC);
	struct wr file = {0};
	struct run *run = NULL;

	if (form == FORM_ROWS)
		add_block(&file, &input);
	else
		wr_bytes(&file, rd_bytes(&input, rd_left(&input)));
	if (form != FORM_FILE)
		add_checksum(&file);
	enum err e = file.len ? fdio_write(fd, &(struct iovec){file.at, file.len}, 1, 0) : ERR_OK;

	assert(!e);
	e = run_open(fd, ID, &run);
	assert(!e || e == ERR_DAMAGED);
	scan(run);
	run_close(run);
	wr_fini(&file);
	return 0;
}
