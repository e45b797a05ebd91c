# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/fuse/test_acl \
	tests/unit/fuse/test_busypoll \
	tests/unit/fuse/test_context \
	tests/unit/fuse/test_lists \
	tests/unit/fuse/test_nodes \
	tests/unit/fuse/test_notify \
	tests/unit/fuse/test_past \
	tests/unit/fuse/test_pokes \
	tests/unit/fuse/test_programs \
	tests/unit/fuse/test_rules \
	tests/unit/fuse/test_policy

tests_unit_fuse_test_acl_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_busypoll_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_busypoll_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_usec
tests_unit_fuse_test_context_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_lists_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_nodes_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_notify_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_past_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_pokes_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_programs_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_rules_LDADD = libtest.a $(FRONT_LIBS) $(CMOCKA_LIBS)
tests_unit_fuse_test_policy_LDADD = $(FRONT_LIBS) $(CMOCKA_LIBS)
