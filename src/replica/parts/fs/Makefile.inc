# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/fs/node_unread.c src/replica/parts/fs/node_unread.h \
	src/replica/parts/fs/node_absent.c src/replica/parts/fs/node_absent.h \
	src/replica/parts/fs/node_probe.c src/replica/parts/fs/node_probe.h \
	src/replica/parts/fs/node_local.c src/replica/parts/fs/node_local.h \
	src/replica/parts/fs/node_git.c src/replica/parts/fs/node_git.h \
	src/replica/parts/fs/node_changes.c src/replica/parts/fs/node_changes.h \
	src/replica/parts/fs/node_plain.c src/replica/parts/fs/node_plain.h
