# SPDX-License-Identifier: MIT
UNIT_TESTS += tests/unit/mount/test_letgo

tests_unit_mount_test_letgo_LDADD = libtest.a $(FRONT_LIBS) $(CMOCKA_LIBS)
