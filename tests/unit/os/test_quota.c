// SPDX-License-Identifier: MIT
/* test_quota.c - the user's quota as a small disk.  The kernel's answer is imitated. */
#include "base/bytes.h"
#include "os/fdio.h"
#include "os/quota.h"
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
#define BLOCK 4096

static const struct row {
	uint64_t soft, hard, used; /* MiB, on a disk of 1,000 with 500 free */
	uint64_t quota, available;
	int64_t grace_days; /* until the grace period ends; 0: it has not begun */
} rows[] = {
	{0, 0, 70, 0, 500, 0},         {0, 100, 70, 100, 30, 0},
	{0, 100, 120, 100, 0, 0},      {0, 900, 70, 0, 500, 0},
	{80, 100, 70, 100, 30, 0}, /* A save may cross the soft limit. */
	{80, 0, 70, 0, 500, 0},        {80, 100, 90, 100, 10, 6},
	{80, 100, 90, 100, 10, 50000}, /* The time needs more than 32 bits. */
	{80, 100, 90, 80, 0, -1},      {80, 0, 90, 80, 0, -1},
};
static const struct row *row;
static uid_t user;

uid_t __wrap_geteuid(void); // NOLINT: the linker chooses the name

uid_t __wrap_geteuid(void) // NOLINT
{
	return user;
}

long __wrap_syscall(long number, ...); // NOLINT: the linker chooses the name

long __wrap_syscall(long number, ...) // NOLINT
{
	const int64_t end = row->grace_days ? time(NULL) + row->grace_days * 86400 : 0;
	va_list args;

	assert_int_equal(number, SYS_quotactl_fd);
	va_start(args, number);
	(void)va_arg(args, int);
	assert_int_equal(va_arg(args, unsigned long), QUOTA_READ_COMMAND);
	assert_int_equal(va_arg(args, uid_t), user);
	*va_arg(args, struct fs_disk_quota *) =
		(struct fs_disk_quota){.d_blk_softlimit = row->soft * MIB / 512,
				       .d_blk_hardlimit = row->hard * MIB / 512,
				       .d_bcount = row->used * MIB / 512,
				       .d_fieldmask = end > INT32_MAX ? FS_DQ_BIGTIME : 0,
				       .d_btimer = (int32_t)(uint32_t)end,
				       .d_btimer_hi = (int8_t)(end >> 32)};
	va_end(args);
	return 0;
}

static void test_the_tightest_limit_is_the_disk(void **state)
{
	auto_fd dir = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	(void)state;
	user = 1000;
	for (row = rows; row < rows + ARRAY_LEN(rows); row++) {
		struct statvfs disk = {.f_frsize = BLOCK,
				       .f_blocks = 1000 * MIB / BLOCK,
				       .f_bavail = 500 * MIB / BLOCK};

		assert_int_equal(quota_limit_space(dir, &disk), row->quota * MIB);
		assert_int_equal(disk.f_bavail * BLOCK, row->available * MIB);
		assert_int_equal(disk.f_blocks * BLOCK / MIB, row->quota ? row->quota : 1000);
	}
}

static void test_root_has_no_quota(void **state)
{
	auto_fd dir = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct statvfs disk = {.f_frsize = BLOCK, .f_blocks = 1000, .f_bavail = 500};

	(void)state;
	user = 0;
	row = &(const struct row){.hard = 1, .used = 2};
	assert_int_equal(quota_limit_space(dir, &disk), 0);
	assert_int_equal(disk.f_bavail, 500);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_tightest_limit_is_the_disk),
					   cmocka_unit_test(test_root_has_no_quota)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
