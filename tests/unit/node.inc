# SPDX-License-Identifier: MIT
check_PROGRAMS += tests/unit/test_roster
TESTS += tests/unit/test_roster
tests_unit_test_roster_SOURCES = tests/unit/test_roster.c
tests_unit_test_roster_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_roster_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_roster_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_notes
TESTS += tests/unit/test_notes
tests_unit_test_notes_SOURCES = tests/unit/test_notes.c
tests_unit_test_notes_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_notes_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_notes_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_extents tests/unit/test_fetch
TESTS += tests/unit/test_extents tests/unit/test_fetch
tests_unit_test_extents_SOURCES = tests/unit/test_extents.c tests/unit/failing.h
tests_unit_test_extents_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_extents_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_extents_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_fetch_SOURCES = tests/unit/test_fetch.c
tests_unit_test_fetch_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_fetch_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_fetch_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_incarnations
TESTS += tests/unit/test_incarnations
tests_unit_test_incarnations_SOURCES = tests/unit/test_incarnations.c tests/unit/hearfix.h
tests_unit_test_incarnations_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_incarnations_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_incarnations_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_log_hostile
TESTS += tests/unit/test_log_hostile
tests_unit_test_log_hostile_SOURCES = tests/unit/test_log_hostile.c tests/unit/hearfix.h
tests_unit_test_log_hostile_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_log_hostile_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_log_hostile_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_residency
TESTS += tests/unit/test_residency
tests_unit_test_residency_SOURCES = tests/unit/test_residency.c
tests_unit_test_residency_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_residency_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_residency_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_ranges
TESTS += tests/unit/test_ranges
tests_unit_test_ranges_SOURCES = tests/unit/test_ranges.c
tests_unit_test_ranges_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_ranges_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_ranges_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_mirror
TESTS += tests/unit/test_mirror
tests_unit_test_mirror_SOURCES = tests/unit/test_mirror.c
tests_unit_test_mirror_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_mirror_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_mirror_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_forgers
TESTS += tests/unit/test_forgers
tests_unit_test_forgers_SOURCES = tests/unit/test_forgers.c tests/unit/hearfix.h
tests_unit_test_forgers_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_forgers_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_forgers_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/test_stallers
TESTS += tests/unit/test_stallers
tests_unit_test_stallers_SOURCES = tests/unit/test_stallers.c tests/unit/hearfix.h
tests_unit_test_stallers_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_stallers_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_stallers_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
