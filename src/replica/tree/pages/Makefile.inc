# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/pages/page.c src/replica/tree/pages/page.h \
	src/replica/tree/pages/page_registers.c src/replica/tree/pages/page_registers.h \
	src/replica/tree/pages/snapshot_item.c src/replica/tree/pages/snapshot_item.h \
	src/replica/tree/pages/snapshot.c src/replica/tree/pages/snapshot.h \
	src/replica/tree/pages/snapshot_import.c \
	src/replica/tree/pages/history_item.c src/replica/tree/pages/history_item.h \
	src/replica/tree/pages/history_pages.c src/replica/tree/pages/history_pages.h
