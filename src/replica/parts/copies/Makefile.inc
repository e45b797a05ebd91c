# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/copies/census.c src/replica/parts/copies/census.h \
	src/replica/parts/copies/tally.c src/replica/parts/copies/tally.h \
	src/replica/parts/copies/grade.c src/replica/parts/copies/grade.h \
	src/replica/parts/copies/verdict.c src/replica/parts/copies/verdict.h
