# SPDX-License-Identifier: MIT
UNIT_TESTS += tests/unit/daemon/test_plan_runner tests/unit/daemon/test_shortage
UNIT_TESTS += tests/unit/daemon/test_versions tests/unit/daemon/test_yielding
UNIT_TESTS += tests/unit/daemon/test_folder_safety

tests_unit_daemon_test_folder_safety_LDADD = libtest.a $(DAEMON_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_plan_runner_LDADD = libtest.a $(DAEMON_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_plan_runner_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=files_pack_sync
tests_unit_daemon_test_shortage_LDADD = libtest.a $(DAEMON_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_shortage_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=grade_count_meeting,--wrap=node_keeping
tests_unit_daemon_test_versions_LDADD = libtest.a $(DAEMON_LIBS) $(SECCOMP_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_versions_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=kv_get,--wrap=kv_has,--wrap=kv_next_from
tests_unit_daemon_test_yielding_LDADD = libtest.a $(DAEMON_LIBS) $(SECCOMP_LIBS) $(CMOCKA_LIBS)
tests_unit_daemon_test_yielding_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=kv_get,--wrap=kv_next_from,--wrap=host_yield,--wrap=folders_where
