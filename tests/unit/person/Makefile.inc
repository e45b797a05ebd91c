# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/person/test_colleagues \
	tests/unit/person/test_households \
	tests/unit/person/test_mine \
	tests/unit/person/test_paper \
	tests/unit/person/test_paper_mine \
	tests/unit/person/test_personal \
	tests/unit/person/test_persons \
	tests/unit/person/test_recovery \
	tests/unit/person/test_slot_rights \
	tests/unit/person/test_team

HOME_FIXTURE = tests/unit/person/home.c tests/unit/person/home.h
tests_unit_person_test_households_SOURCES = tests/unit/person/test_households.c $(HOME_FIXTURE) \
	tests/unit/person/story.c tests/unit/person/story.h \
	tests/unit/person/story_scripts.c tests/unit/person/story_scripts.h
tests_unit_person_test_mine_SOURCES = tests/unit/person/test_mine.c $(HOME_FIXTURE)
tests_unit_person_test_paper_mine_SOURCES = tests/unit/person/test_paper_mine.c $(HOME_FIXTURE)
tests_unit_person_test_personal_SOURCES = tests/unit/person/test_personal.c $(HOME_FIXTURE)
