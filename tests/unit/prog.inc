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
tests_unit_test_when_SOURCES = tests/unit/test_when.c src/cli/term/when.c src/cli/term/when.h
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
tests_unit_test_output_SOURCES = tests/unit/test_output.c
tests_unit_test_output_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_output_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_output_LDADD = $(CLI_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_identity tests/unit/test_presence
TESTS += tests/unit/test_identity tests/unit/test_presence
tests_unit_test_identity_SOURCES = tests/unit/test_identity.c
tests_unit_test_identity_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_identity_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_identity_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_presence_SOURCES = tests/unit/test_presence.c tests/unit/scratch.h
tests_unit_test_presence_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_presence_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_presence_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_index_reopen
TESTS += tests/unit/test_index_reopen
tests_unit_test_index_reopen_SOURCES = tests/unit/test_index_reopen.c tests/unit/scratch.h
tests_unit_test_index_reopen_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_index_reopen_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_index_reopen_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mdb_env_open,--wrap=mdb_env_close
tests_unit_test_index_reopen_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_values
TESTS += tests/unit/test_values
tests_unit_test_values_SOURCES = tests/unit/test_values.c
tests_unit_test_values_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_values_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_values_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_conf_typed
TESTS += tests/unit/test_conf_typed
tests_unit_test_conf_typed_SOURCES = tests/unit/test_conf_typed.c tests/unit/scratch.h
tests_unit_test_conf_typed_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_conf_typed_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_conf_typed_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_text
TESTS += tests/unit/test_text
tests_unit_test_text_SOURCES = tests/unit/test_text.c
tests_unit_test_text_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_text_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_text_LDADD = libfront.a $(CORE_LIBS) $(CMOCKA_LIBS)
