# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/person/personal_history.c src/person/personal_history.h \
	src/person/personal_circle.c src/person/personal_circle.h \
	src/person/membership.c src/person/membership.h \
	src/person/mine.c src/person/mine.h \
	src/person/mine_answers.c src/person/mine_answers.h \
	src/person/offer_rule.c src/person/offer_rule.h \
	src/person/paper.c src/person/paper.h \
	src/person/paper_need.c src/person/paper_need.h \
	src/person/paper_mine.c src/person/paper_mine.h \
	src/person/recovery.c src/person/recovery.h \
	src/person/revocations.c src/person/revocations.h \
	src/person/colleagues.c src/person/colleagues.h \
	src/person/team.c src/person/team.h \
	src/person/persons.c src/person/persons.h \
	src/person/coverage.c src/person/coverage.h
