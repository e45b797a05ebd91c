// SPDX-License-Identifier: MIT
/* test_adopt_batch.c - which entries of an adoption go into a batch */
#include "cli/adopt/adopt_batch.h"
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

/* Check the verdict on an ordinary small file after one change of st or facts. */
#define EXPECT(verdict, change)                                                                    \
	do {                                                                                       \
		struct stat st = {.st_mode = S_IFREG | 0644, .st_nlink = 1, .st_blocks = 256};     \
		struct adopt_batch_facts facts = {.st = &st,                                       \
						  .path = "dir/file",                              \
						  .free_bytes = ADOPT_BATCH_SPACE_MIN,             \
						  .is_dir_new = true,                              \
						  .keeps_path = true};                             \
		(change);                                                                          \
		assert_int_equal(adopt_batch_judge(&facts), verdict);                              \
	} while (false)

static void judges_the_original([[maybe_unused]] void **state)
{
	EXPECT(BATCH_TAKES, st.st_size = IMPORT_BATCH_FILE_BYTES);
	EXPECT(BATCH_TOO_LARGE, st.st_size = IMPORT_BATCH_FILE_BYTES + 1);
	EXPECT(BATCH_TAKES, (st.st_size = 4096, st.st_blocks = 0));
	EXPECT(BATCH_HAS_HOLES, (st.st_size = 4097, st.st_blocks = 8));
	EXPECT(BATCH_TAKES, st.st_mode = S_IFREG | 0400);
	EXPECT(BATCH_NOT_A_FILE, st.st_mode = S_IFLNK | 0777);
	EXPECT(BATCH_SPECIAL_MODE, st.st_mode |= S_ISUID);
	EXPECT(BATCH_SPECIAL_MODE, st.st_mode |= S_ISGID);
	EXPECT(BATCH_SPECIAL_MODE, st.st_mode |= S_ISVTX);
	EXPECT(BATCH_HAS_LINKS, st.st_nlink = 2);
	EXPECT(BATCH_OTHER_OWNER, st.st_uid = 1);
	EXPECT(BATCH_OTHER_OWNER, st.st_gid = 1);
	EXPECT(BATCH_TAKES, st.st_mtim.tv_sec = -1);
	EXPECT(BATCH_TIME_OUT_OF_RANGE, st.st_mtim.tv_sec = 9'223'372'036);
	EXPECT(BATCH_TIME_OUT_OF_RANGE, st.st_atim.tv_sec = -9'223'372'037);
}

static void judges_the_place([[maybe_unused]] void **state)
{
	char long_path[PATH_MAX + 1] = {};

	memset(long_path, 'x', PATH_MAX);
	EXPECT(BATCH_TAKES, facts.path = long_path + 1);
	EXPECT(BATCH_PATH_TOO_LONG, facts.path = long_path);
	EXPECT(BATCH_IGNORE_RULES, facts.path = "dir/.peerfsignore");
	EXPECT(BATCH_JOURNAL, facts.path = "dir/mail.db-wal");
	EXPECT(BATCH_OLD_DIR, facts.is_dir_new = false);
	EXPECT(BATCH_OTHER_PATH, facts.keeps_path = false);
	EXPECT(BATCH_LOW_SPACE, facts.free_bytes--);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(judges_the_original),
		cmocka_unit_test(judges_the_place),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
