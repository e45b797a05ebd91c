# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/edit/edit.c src/daemon/rpc/edit/edit.h \
	src/daemon/rpc/edit/edit_mark.c src/daemon/rpc/edit/edit_mark.h \
	src/daemon/rpc/edit/file_naming.c src/daemon/rpc/edit/file_naming.h \
	src/daemon/rpc/edit/file_patch.c src/daemon/rpc/edit/file_patch.h \
	src/daemon/rpc/edit/file_store.c \
	src/daemon/rpc/edit/guest_follow.c src/daemon/rpc/edit/guest_follow.h \
	src/daemon/rpc/edit/guest_publish.c src/daemon/rpc/edit/guest_publish.h \
	src/daemon/rpc/edit/tidy.c \
	src/daemon/rpc/edit/tree_feed.c src/daemon/rpc/edit/tree_feed.h
