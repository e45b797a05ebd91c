# SPDX-License-Identifier: MIT
# whole devices: the real command and daemon
TWO_TESTS = tests/mount/two-share.py tests/mount/two-errors.py tests/mount/two-crash.py \
	tests/mount/two-history.py tests/mount/two-conflicts.py tests/mount/offline.py
TESTS += $(TWO_TESTS)
EXTRA_DIST += $(TWO_TESTS) tests/mount/devices.py

HOST_CHECKS = tests/unit/test_pool tests/unit/test_host
check_PROGRAMS += $(HOST_CHECKS)
TESTS += $(HOST_CHECKS)
tests_unit_test_pool_SOURCES = tests/unit/test_pool.c
tests_unit_test_pool_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_pool_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_pool_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

tests_unit_test_host_SOURCES = tests/unit/test_host.c
tests_unit_test_host_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_host_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_host_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_when
TESTS += tests/unit/test_when
tests_unit_test_when_SOURCES = tests/unit/test_when.c src/prog/when.c src/prog/when.h
tests_unit_test_when_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_when_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_when_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_confine
TESTS += tests/unit/test_confine
tests_unit_test_confine_SOURCES = tests/unit/test_confine.c tests/unit/scratch.h
tests_unit_test_confine_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_confine_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_confine_LDADD = $(SYS_LIBS) $(SECCOMP_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_reader
TESTS += tests/unit/test_reader
tests_unit_test_reader_SOURCES = tests/unit/test_reader.c tests/unit/scratch.h
tests_unit_test_reader_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_reader_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_reader_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_output
TESTS += tests/unit/test_output
tests_unit_test_output_SOURCES = tests/unit/test_output.c src/cli/output.c src/cli/progress.c src/cli/suggest.c src/cli/terminal.c
tests_unit_test_output_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_output_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_output_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)
