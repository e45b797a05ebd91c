# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/author_clock.c src/replica/tree/author_clock.h \
	src/replica/tree/cells.c src/replica/tree/cells.h \
	src/replica/tree/delayed.c src/replica/tree/delayed.h \
	src/replica/tree/generation.c src/replica/tree/generation.h \
	src/replica/tree/names.c src/replica/tree/names.h \
	src/replica/tree/last_open.c src/replica/tree/last_open.h \
	src/replica/tree/notes.c src/replica/tree/notes.h \
	src/replica/tree/row_types.h \
	src/replica/tree/rows_set.c src/replica/tree/rows.h \
	src/replica/tree/rows_cache.c \
	src/replica/tree/rows_trial.c \
	src/replica/tree/shown.h \
	src/replica/tree/times.c src/replica/tree/times.h \
	src/replica/tree/view_impl.h \
	src/replica/tree/yield.c src/replica/tree/yield.h
