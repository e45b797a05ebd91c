# SPDX-License-Identifier: MIT
# Rules that no other test was seen to state (see scripts/mutate), each module's in a file.
RULES = tests/unit/test_seats tests/unit/test_members tests/unit/test_load \
	tests/unit/test_work tests/unit/test_content_rules tests/unit/test_content_replay tests/unit/test_handover \
	tests/unit/test_content_ask tests/unit/test_view_failures tests/unit/test_view_sound \
	tests/unit/test_brake_rules tests/unit/test_accepted tests/unit/test_stable \
	tests/unit/test_fork_said tests/unit/test_forget
check_PROGRAMS += $(RULES)
TESTS += $(RULES)
tests_unit_test_seats_SOURCES = tests/unit/test_seats.c
tests_unit_test_seats_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_seats_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_seats_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_members_SOURCES = tests/unit/test_members.c
tests_unit_test_members_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_members_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_members_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_load_SOURCES = tests/unit/test_load.c tests/unit/failing.h
tests_unit_test_load_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_load_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_load_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_content_rules_SOURCES = tests/unit/test_content_rules.c
tests_unit_test_content_rules_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_content_rules_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_content_rules_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_brake_rules_SOURCES = tests/unit/test_brake_rules.c
tests_unit_test_brake_rules_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_brake_rules_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_brake_rules_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_accepted_SOURCES = tests/unit/test_accepted.c tests/unit/logfix.h \
	tests/unit/acceptfix.h
tests_unit_test_accepted_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_accepted_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_accepted_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_stable_SOURCES = tests/unit/test_stable.c
tests_unit_test_stable_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_stable_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_stable_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_work_SOURCES = tests/unit/test_work.c
tests_unit_test_work_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_work_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_work_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_content_replay_SOURCES = tests/unit/test_content_replay.c
tests_unit_test_content_replay_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_content_replay_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_content_replay_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_handover_SOURCES = tests/unit/test_handover.c
tests_unit_test_handover_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_handover_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_handover_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_content_ask_SOURCES = tests/unit/test_content_ask.c
tests_unit_test_content_ask_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_content_ask_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_content_ask_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_view_failures_SOURCES = tests/unit/test_view_failures.c tests/unit/contested.h \
	tests/unit/failing.h tests/unit/viewfix.h
tests_unit_test_view_failures_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_view_failures_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_view_failures_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_view_sound_SOURCES = tests/unit/test_view_sound.c tests/unit/viewfix.h
tests_unit_test_view_sound_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_view_sound_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_view_sound_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_fork_said_SOURCES = tests/unit/test_fork_said.c tests/unit/logfix.h
tests_unit_test_fork_said_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_fork_said_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_fork_said_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_forget_SOURCES = tests/unit/test_forget.c tests/unit/viewfix.h
tests_unit_test_forget_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_forget_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_forget_LDADD = $(CORE_LIBS) $(CMOCKA_LIBS)
