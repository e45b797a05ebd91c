# SPDX-License-Identifier: MIT
peerfs_SOURCES += \
	src/cli/diagnose.c src/cli/diagnose.h \
	src/cli/field.h \
	src/cli/overview.c src/cli/overview.h \
	src/cli/problem.c src/cli/problem.h \
	src/cli/safety.c src/cli/safety.h \
	src/cli/show_contents.c \
	src/cli/show_history.c \
	src/cli/show_members.c \
	src/cli/wording.c src/cli/wording.h
libcore_a_SOURCES += src/core/node_copies.c src/core/node_copies.h
libsys_a_SOURCES += \
	src/sys/hosthealth.c \
	src/sys/residency.c src/sys/residency.h
libdaemon_a_SOURCES += src/prog/health.c src/prog/health.h
MOUNT_TESTS += tests/mount/two-status.py
