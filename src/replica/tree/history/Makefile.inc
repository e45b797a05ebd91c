# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/history/alert_rows.c src/replica/tree/history/alert_rows.h \
	src/replica/tree/history/history_rows.h \
	src/replica/tree/history/holds.c src/replica/tree/history/holds.h \
	src/replica/tree/history/spared.c src/replica/tree/history/spared.h \
	src/replica/tree/history/history.c src/replica/tree/history/history.h \
	src/replica/tree/history/history_purge.c src/replica/tree/history/history_purge.h
