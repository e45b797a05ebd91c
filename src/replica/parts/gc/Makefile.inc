# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/gc/node_manifest.c src/replica/parts/gc/node_manifest.h \
	src/replica/parts/gc/node_heard.c src/replica/parts/gc/node_heard.h \
	src/replica/parts/gc/node_late.c src/replica/parts/gc/node_late.h \
	src/replica/parts/gc/node_full.c src/replica/parts/gc/node_full.h \
	src/replica/parts/gc/node_notices.c src/replica/parts/gc/node_notices.h \
	src/replica/parts/gc/node_exposure.c src/replica/parts/gc/node_exposure.h \
	src/replica/parts/gc/node_thin_early.c src/replica/parts/gc/node_thin_early.h \
	src/replica/parts/gc/node_collect.c src/replica/parts/gc/node_collect.h \
	src/replica/parts/gc/node_tidy.c src/replica/parts/gc/node_tidy.h \
	src/replica/parts/gc/node_history_range.c src/replica/parts/gc/node_history_range.h \
	src/replica/parts/gc/node_lists.c src/replica/parts/gc/node_lists.h
