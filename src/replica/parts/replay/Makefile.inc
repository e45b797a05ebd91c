# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/replay/node_compact.c src/replica/parts/replay/node_compact.h \
	src/replica/parts/replay/node_tree.c src/replica/parts/replay/node_tree.h \
	src/replica/parts/replay/node_rebuild.c src/replica/parts/replay/node_rebuild.h \
	src/replica/parts/replay/node_floor_start.c src/replica/parts/replay/node_floor_start.h
