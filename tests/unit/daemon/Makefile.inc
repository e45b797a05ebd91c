# SPDX-License-Identifier: MIT
UNIT_TESTS += tests/unit/daemon/test_plan_runner

tests_unit_daemon_test_plan_runner_LDADD = libtest.a $(DAEMON_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_plan_runner_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=files_pack_sync
