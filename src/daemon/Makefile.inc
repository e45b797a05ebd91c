# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/run_watch.c src/daemon/run_watch.h \
	src/daemon/folders_open.c src/daemon/folders.h \
	src/daemon/folders_impl.h \
	src/daemon/folders_mounts.c \
	src/daemon/folders_say.c \
	src/daemon/handover.c src/daemon/handover.h \
	src/daemon/folders_stop.c src/daemon/folders_stop.h \
	src/daemon/join_wait.c src/daemon/join_wait.h \
	src/daemon/manager.c src/daemon/manager.h \
	src/daemon/port.c src/daemon/port.h \
	src/daemon/port_mapping.c src/daemon/port_mapping.h \
	src/daemon/transfer.c src/daemon/transfer.h \
	src/daemon/unopened.c src/daemon/unopened.h
