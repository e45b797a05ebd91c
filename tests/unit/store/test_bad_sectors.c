// SPDX-License-Identifier: MIT
/* test_bad_sectors.c - each page of a file is unreadable in turn, and nothing is truncated */
#include "codec/seal.h"
#include "os/fdio.h"
#include "replica/step/step.h"
#include "scratch.h"
#include "store/aside.h"
#include "store/files.h"
#include "store/journal_salvage.h"
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define ITEMS 10 /* blocks, and frames */
#define STORED ((size_t)3000) /* the size of each, with its header */

static ino_t bad_inode;
static size_t bad_at;

ssize_t __real_pread64(int fd, void *to, size_t len, off_t at);
ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at);
ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at)
{
	struct stat st;

	if (fstat(fd, &st) < 0 || st.st_ino != bad_inode || (size_t)at >= bad_at + FDIO_PAGE ||
	    (size_t)at + len <= bad_at)
		return __real_pread64(fd, to, len, at);
	errno = EIO;
	return -1;
}

/* Check that a file has its whole length, and return its inode. */
static ino_t whole(const char *path)
{
	struct stat st;

	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_size, ITEMS * STORED);
	return st.st_ino;
}

static unsigned untouched_items(void)
{
	unsigned count = 0;

	for (size_t at = 0; at < ITEMS * STORED; at += STORED)
		count += at >= bad_at + FDIO_PAGE || at + STORED <= bad_at;
	return count;
}

static int setup(void **state)
{
	uint8_t b[STORED];
	struct files *f;
	struct hash name;
	uint64_t at;

	if (scratch_make(state) || chdir(top))
		return -1;
	OK(files_create("store", &(struct local_db){.version = STORE_VERSION, .name = "docs"}));
	OK(files_open("store", &f));
	OK(files_journal_walk(f, 0, NULL, NULL, &at));
	memset(b, 'x', sizeof(b));
	struct wr entry = {.at = b, .room = sizeof(b)};

	wr_u8(&entry, J_PIN);
	wr_u32(&entry, STORED - JOURNAL_HEAD - 5);
	hash_blake((struct bytes){b, STORED - PACK_HEAD}, &name);
	for (unsigned k = 0; k < ITEMS; k++) {
		OK(files_pack_write(f, SEAL_CHUNK, &name, (struct bytes){b, STORED - PACK_HEAD},
				    &at));
		OK(files_journal_append(f, (struct bytes){b, STORED - JOURNAL_HEAD}, &at));
	}
	files_close(f);
	return 0;
}

static void test_pack(void **state)
{
	uint64_t sound, damaged;
	struct files *f;

	(void)state;
	bad_inode = whole("store/packs/00000001");
	for (bad_at = 0; bad_at < ITEMS * STORED; bad_at += FDIO_PAGE) {
		OK(files_open("store", &f));
		OK(files_redo_writes(f, 0, 0));
		OK(files_pack_verify(f, NULL, &sound, &damaged));
		files_close(f);
		assert_int_equal(sound, untouched_items());
		assert_int_equal(damaged, (ITEMS - sound) * STORED);
		(void)whole("store/packs/00000001");
	}
}

static enum err skip_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	(void)arg, (void)at, (void)payload, (void)next;
	return ERR_OK;
}

static enum err count_entry(void *count, uint64_t at, uint8_t kind, struct bytes body)
{
	(void)at, (void)kind, (void)body;
	++*(unsigned *)count;
	return ERR_OK;
}

static void test_journal(void **state)
{
	(void)state;
	bad_inode = whole("store/journal");
	for (bad_at = 0; bad_at < ITEMS * STORED; bad_at += FDIO_PAGE) {
		struct salvage found;
		struct files *f;
		unsigned count = 0;
		enum err e = files_open("store", &f);

		if (!e) {
			files_journal_doubt(f, 0);
			e = files_journal_walk(f, 0, skip_frame, NULL, &(uint64_t){0});
			files_close(f);
		}
		assert_int_equal(e, ERR_DAMAGED);
		(void)whole("store/journal");
		OK(journal_salvage_walk("store", count_entry, &count, &found));
		assert_int_equal(count, untouched_items());
		assert_true(found.is_corrupt);
		assert_int_equal(found.gap_end - found.gap_start, (ITEMS - count) * STORED);
		OK(aside_make("store", ASIDE_KEEPS_JOURNAL, &(struct aside_path){{0}}));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pack),
		cmocka_unit_test(test_journal),
	};

	return cmocka_run_group_tests(tests, setup, scratch_remove);
}
