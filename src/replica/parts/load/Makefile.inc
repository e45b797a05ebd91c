# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/load/node_awaited.c src/replica/parts/load/node_awaited.h \
	src/replica/parts/load/version_fetch.c src/replica/parts/load/version_fetch.h \
	src/replica/parts/load/node_rescue.c src/replica/parts/load/node_rescue.h \
	src/replica/parts/load/node_backfill.c src/replica/parts/load/node_backfill.h \
	src/replica/parts/load/node_purge_run.c src/replica/parts/load/node_purge_run.h \
	src/replica/parts/load/node_floor_raise.c src/replica/parts/load/node_floor_raise.h src/replica/parts/load/node_floor_raise_impl.h
