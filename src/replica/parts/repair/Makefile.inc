# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/repair/node_salvage.c src/replica/parts/repair/node_salvage.h \
	src/replica/parts/repair/node_salvage_redo.c src/replica/parts/repair/node_salvage_redo.h
