# SPDX-License-Identifier: MIT
peerfs_SOURCES += \
	src/cli/adopt_aside.c src/cli/adopt_aside.h \
	src/cli/adopt_record.c src/cli/adopt_record.h \
	src/cli/adoption.c src/cli/adoption.h \
	src/cli/stray.c src/cli/stray.h
