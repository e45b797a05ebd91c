# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/history/personal_restore.c src/cli/history/personal_restore.h \
	src/cli/history/personal_question.c src/cli/history/personal_question.h \
	src/cli/history/gc.c src/cli/history/gc.h \
	src/cli/history/purge.c src/cli/history/purge.h \
	src/cli/history/purge_guests.c src/cli/history/purge_guests.h \
	src/cli/history/undo.c src/cli/history/undo.h \
	src/cli/history/list_changes.c src/cli/history/list_changes.h
