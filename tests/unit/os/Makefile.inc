# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/os/test_addresses \
	tests/unit/os/test_clock \
	tests/unit/os/test_confine \
	tests/unit/os/test_crash \
	tests/unit/os/test_eventcount \
	tests/unit/os/test_gitblob \
	tests/unit/os/test_program \
	tests/unit/os/test_quota

tests_unit_os_test_addresses_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_clock_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_clock_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_gettime
tests_unit_os_test_confine_LDADD = $(TEST_SYS_LIBS) $(SECCOMP_LIBS)
tests_unit_os_test_crash_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_eventcount_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_gitblob_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_program_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_quota_LDADD = $(TEST_SYS_LIBS)
tests_unit_os_test_quota_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=syscall,--wrap=geteuid
