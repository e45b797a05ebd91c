# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/os/test_confine

tests_unit_os_test_confine_LDADD = $(TEST_SYS_LIBS) $(SECCOMP_LIBS)
