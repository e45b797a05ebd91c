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
