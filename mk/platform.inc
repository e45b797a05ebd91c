# SPDX-License-Identifier: MIT

check_PROGRAMS += tests/unit/test_index_reopen
TESTS += tests/unit/test_index_reopen
tests_unit_test_index_reopen_SOURCES = tests/unit/test_index_reopen.c tests/unit/scratch.h
tests_unit_test_index_reopen_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_index_reopen_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_index_reopen_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mdb_env_open,--wrap=mdb_env_close
tests_unit_test_index_reopen_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

libsys_a_SOURCES += src/sys/storefs.c src/sys/storefs.h
