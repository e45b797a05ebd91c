# SPDX-License-Identifier: MIT

check_PROGRAMS += tests/unit/test_swarm
TESTS += tests/unit/test_swarm
tests_unit_test_swarm_SOURCES = tests/unit/test_swarm.c
tests_unit_test_swarm_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_swarm_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_swarm_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_pattern
TESTS += tests/unit/test_pattern
tests_unit_test_pattern_SOURCES = tests/unit/test_pattern.c
tests_unit_test_pattern_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_pattern_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_pattern_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_keepers
TESTS += tests/unit/test_keepers
tests_unit_test_keepers_SOURCES = tests/unit/test_keepers.c tests/unit/brakefix.h
tests_unit_test_keepers_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_keepers_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_keepers_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_voids
TESTS += tests/unit/test_voids
tests_unit_test_voids_SOURCES = tests/unit/test_voids.c tests/unit/scratch.h
tests_unit_test_voids_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_voids_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_voids_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_ahead
TESTS += tests/unit/test_ahead
tests_unit_test_ahead_SOURCES = tests/unit/test_ahead.c tests/unit/brakefix.h
tests_unit_test_ahead_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_ahead_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_ahead_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
