# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/floor/floor.c src/replica/parts/floor/floor.h \
	src/replica/parts/floor/node_floor.c src/replica/parts/floor/node_floor.h \
	src/replica/parts/floor/node_purge.c src/replica/parts/floor/node_purge.h
