# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/store/file_bar.c src/cli/store/file_bar.h \
	src/cli/store/store_repair.c src/cli/store/store_repair.h \
	src/cli/store/offline.c src/cli/store/offline.h \
	src/cli/store/fsck.c src/cli/store/fsck.h \
	src/cli/store/export.c src/cli/store/export.h \
	src/cli/store/store_copy.c src/cli/store/store_copy.h \
	src/cli/store/store_move.c src/cli/store/store_move.h
