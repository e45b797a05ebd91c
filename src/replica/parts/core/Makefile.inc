# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/core/write_state.c src/replica/parts/core/write_state.h \
	src/replica/parts/core/part.c src/replica/parts/core/part.h \
	src/replica/parts/core/tree_state.c src/replica/parts/core/tree_state.h \
	src/replica/parts/core/core.c src/replica/parts/core/core.h \
	src/replica/parts/core/node_dates.c src/replica/parts/core/node_dates.h \
	src/replica/parts/core/node_roster.c src/replica/parts/core/node_roster.h
