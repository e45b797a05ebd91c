# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/merge/unread.c src/replica/tree/merge/unread.h \
	src/replica/tree/merge/reg_apply.c src/replica/tree/merge/reg.h \
	src/replica/tree/merge/reg_names.c \
	src/replica/tree/merge/discards.c src/replica/tree/merge/discards.h \
	src/replica/tree/merge/reg_order.c \
	src/replica/tree/merge/saved_edits.c src/replica/tree/merge/saved_edits.h \
	src/replica/tree/merge/orphans.c src/replica/tree/merge/orphans.h \
	src/replica/tree/merge/revival.c src/replica/tree/merge/revival.h \
	src/replica/tree/merge/dirs.c src/replica/tree/merge/dirs.h \
	src/replica/tree/merge/stands.c src/replica/tree/merge/stands.h \
	src/replica/tree/merge/link_summary.c src/replica/tree/merge/link_summary.h \
	src/replica/tree/merge/recent.c src/replica/tree/merge/recent.h \
	src/replica/tree/merge/overlay.c src/replica/tree/merge/overlay.h \
	src/replica/tree/merge/place.c src/replica/tree/merge/place.h
