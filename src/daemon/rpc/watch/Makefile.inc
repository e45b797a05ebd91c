# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/watch/activity.c \
	src/daemon/rpc/watch/disk_facts.c src/daemon/rpc/watch/disk_facts.h \
	src/daemon/rpc/watch/folder_safety.c src/daemon/rpc/watch/folder_safety.h \
	src/daemon/rpc/watch/folder_facts.c src/daemon/rpc/watch/folder_facts.h \
	src/daemon/rpc/watch/conditions.c src/daemon/rpc/watch/conditions.h \
	src/daemon/rpc/watch/metered_stream.c src/daemon/rpc/watch/metered_stream.h \
	src/daemon/rpc/watch/events.c src/daemon/rpc/watch/events.h \
	src/daemon/rpc/watch/status_methods.c
