# SPDX-License-Identifier: MIT
peerfs_SOURCES += \
	src/cli/file_bar.c src/cli/file_bar.h \
	src/cli/stream.c src/cli/stream.h \
	src/cli/waiting.c src/cli/waiting.h
libdaemon_a_SOURCES += \
	src/prog/backlog.c src/prog/backlog.h \
	src/prog/meter.c src/prog/meter.h
MOUNT_TESTS += tests/mount/progress.py tests/mount/results.py
