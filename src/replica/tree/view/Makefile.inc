# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/view/thin_marks.c src/replica/tree/view/thin_marks.h \
	src/replica/tree/view/thin.c src/replica/tree/view/thin.h \
	src/replica/tree/view/arrival.c src/replica/tree/view/arrival.h \
	src/replica/tree/view/harm.c src/replica/tree/view/harm.h \
	src/replica/tree/view/history_left.c \
	src/replica/tree/view/facts.c src/replica/tree/view/facts.h \
	src/replica/tree/view/trash.c src/replica/tree/view/trash.h \
	src/replica/tree/view/accidents.c src/replica/tree/view/accidents.h \
	src/replica/tree/view/alert_events.c src/replica/tree/view/alert_events.h \
	src/replica/tree/view/alerts.c src/replica/tree/view/alerts.h \
	src/replica/tree/view/forget.c src/replica/tree/view/forget.h \
	src/replica/tree/view/tombstones.c src/replica/tree/view/tombstones.h \
	src/replica/tree/view/notice.c src/replica/tree/view/notice.h \
	src/replica/tree/view/walk.c src/replica/tree/view/walk.h \
	src/replica/tree/view/view.c src/replica/tree/view/view.h \
	src/replica/tree/view/root_keys.c src/replica/tree/view/root_keys.h
