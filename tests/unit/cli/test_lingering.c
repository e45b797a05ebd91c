// SPDX-License-Identifier: MIT
/* test_lingering.c - which home directories allow lingering */
#include "base/bytes.h"
#include "cli/mounts/lingering.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void follows_the_table(void **state)
{
	static const struct {
		enum disk_encryption encryption;
		bool is_mount_point, has_user_record;
		enum lingering if_off, if_on;
	} rows[] = {
		{DISK_PLAIN, false, false, LINGERING_AVAILABLE, LINGERING_WORKS},
		/* a dataset of a NAS */
		{DISK_PLAIN, true, false, LINGERING_AVAILABLE, LINGERING_WORKS},
		/* a disk that is unlocked at boot */
		{DISK_DM_CRYPT, false, false, LINGERING_AVAILABLE, LINGERING_WORKS},
		{DISK_DM_CRYPT, true, false, LINGERING_AVAILABLE, LINGERING_WORKS},
		{DISK_FSCRYPT, false, false, LINGERING_UNSUITABLE, LINGERING_HARMS},
		{DISK_ECRYPTFS, true, false, LINGERING_UNSUITABLE, LINGERING_HARMS},
		/* systemd-homed with LUKS, fscrypt and a plain directory */
		{DISK_DM_CRYPT, true, true, LINGERING_UNSUITABLE, LINGERING_HARMS},
		{DISK_FSCRYPT, true, true, LINGERING_UNSUITABLE, LINGERING_HARMS},
		{DISK_PLAIN, true, true, LINGERING_UNSUITABLE, LINGERING_HARMS},
		/* a home that was copied out of systemd-homed */
		{DISK_PLAIN, false, true, LINGERING_AVAILABLE, LINGERING_WORKS},
		{DISK_DM_CRYPT, false, true, LINGERING_AVAILABLE, LINGERING_WORKS},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct lingering_facts facts = {.encryption = rows[i].encryption,
						.is_mount_point = rows[i].is_mount_point,
						.has_user_record = rows[i].has_user_record};

		assert_int_equal(lingering_decide(&facts), rows[i].if_off);
		facts.is_enabled = true;
		assert_int_equal(lingering_decide(&facts), rows[i].if_on);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(follows_the_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
