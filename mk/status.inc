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
