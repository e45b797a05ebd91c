# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/query/node_emptied.c src/replica/parts/query/node_emptied.h \
	src/replica/parts/query/timeline.c src/replica/parts/query/timeline.h \
	src/replica/parts/query/node_query.c src/replica/parts/query/node_query.h \
	src/replica/parts/query/node_parties.c src/replica/parts/query/node_parties.h \
	src/replica/parts/query/node_progress.c src/replica/parts/query/node_progress.h \
	src/replica/parts/query/node_open_files.c src/replica/parts/query/node_open_files.h \
	src/replica/parts/query/node_sides.c src/replica/parts/query/node_sides.h
