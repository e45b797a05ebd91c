# SPDX-License-Identifier: MIT
# Modules of the core; pair.c is two nodes and their hands.
check_LIBRARIES += libpair.a
libpair_a_SOURCES = tests/unit/pair.c tests/unit/pairhands.c tests/unit/pair.h
libpair_a_CPPFLAGS = $(UNIT_CPPFLAGS)
libpair_a_CFLAGS = $(UNIT_CFLAGS)

check_PROGRAMS += tests/unit/test_log tests/unit/test_outbox tests/unit/test_mapping \
	tests/unit/test_spread tests/unit/test_content tests/unit/test_reads tests/unit/test_admit \
	tests/unit/test_node tests/unit/test_brake tests/unit/test_brake_work \
	tests/unit/test_leavers tests/unit/test_fork \
	tests/unit/test_tidy
TESTS += tests/unit/test_log tests/unit/test_outbox tests/unit/test_mapping \
	tests/unit/test_spread tests/unit/test_content tests/unit/test_reads tests/unit/test_admit \
	tests/unit/test_node tests/unit/test_brake tests/unit/test_brake_work \
	tests/unit/test_leavers tests/unit/test_fork \
	tests/unit/test_tidy
tests_unit_test_log_SOURCES = tests/unit/test_log.c tests/unit/logfix.h
tests_unit_test_log_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_log_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_log_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_outbox_SOURCES = tests/unit/test_outbox.c tests/unit/logfix.h
tests_unit_test_outbox_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_outbox_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_outbox_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_mapping_SOURCES = tests/unit/test_mapping.c
tests_unit_test_mapping_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_mapping_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_mapping_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_spread_SOURCES = tests/unit/test_spread.c tests/unit/logfix.h
tests_unit_test_spread_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_spread_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_spread_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_content_SOURCES = tests/unit/test_content.c
tests_unit_test_content_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_content_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_content_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_reads_SOURCES = tests/unit/test_reads.c
tests_unit_test_reads_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_reads_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_reads_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_admit_SOURCES = tests/unit/test_admit.c
tests_unit_test_admit_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_admit_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_admit_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_node_SOURCES = tests/unit/test_node.c
tests_unit_test_node_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_node_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_node_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_brake_SOURCES = tests/unit/test_brake.c tests/unit/brakefix.h
tests_unit_test_brake_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_brake_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_brake_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_leavers_SOURCES = tests/unit/test_leavers.c tests/unit/brakefix.h
tests_unit_test_leavers_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_leavers_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_leavers_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_fork_SOURCES = tests/unit/test_fork.c
tests_unit_test_fork_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_fork_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_fork_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_branches
TESTS += tests/unit/test_branches
tests_unit_test_branches_SOURCES = tests/unit/test_branches.c
tests_unit_test_branches_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_branches_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_branches_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_keep
TESTS += tests/unit/test_keep
tests_unit_test_keep_SOURCES = tests/unit/test_keep.c
tests_unit_test_keep_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_keep_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_keep_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

tests_unit_test_tidy_SOURCES = tests/unit/test_tidy.c
tests_unit_test_tidy_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_tidy_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_tidy_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
check_PROGRAMS += tests/unit/test_keys
TESTS += tests/unit/test_keys
tests_unit_test_keys_SOURCES = tests/unit/test_keys.c
tests_unit_test_keys_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_keys_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_keys_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_brake_work_SOURCES = tests/unit/test_brake_work.c tests/unit/brakefix.h
tests_unit_test_brake_work_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_brake_work_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_brake_work_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
