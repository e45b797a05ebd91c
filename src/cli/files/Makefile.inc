# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/files/assess.c src/cli/files/assess.h \
	src/cli/files/claiming.c src/cli/files/claiming.h \
	src/cli/files/file_bar.c src/cli/files/file_bar.h \
	src/cli/files/gc.c src/cli/files/gc.h \
	src/cli/files/git_resolve.c src/cli/files/git_resolve.h \
	src/cli/files/ignore_apply.c src/cli/files/ignore_apply.h \
	src/cli/files/list_changes.c src/cli/files/list_changes.h \
	src/cli/files/list_files.c src/cli/files/list_files.h \
	src/cli/files/nearby.c src/cli/files/nearby.h \
	src/cli/files/offline.c src/cli/files/offline.h \
	src/cli/files/purge.c src/cli/files/purge.h \
	src/cli/files/store_copy.c src/cli/files/store_copy.h \
	src/cli/files/store_move.c src/cli/files/store_move.h \
	src/cli/files/store_repair.c src/cli/files/store_repair.h \
	src/cli/files/undo.c src/cli/files/undo.h
