# SPDX-License-Identifier: MIT

libcore_a_SOURCES += src/codec/seen.c src/codec/seen.h src/core/node_identity.c \
	src/core/roster_names.c src/core/roster_removal.c
libsys_a_SOURCES += src/sys/duplicates.c src/sys/duplicates.h src/sys/presence.c \
	src/sys/presence.h src/sys/loop_members.c
libdaemon_a_SOURCES += src/prog/candidates.c src/prog/candidates.h
peerfs_SOURCES += src/cli/rename.c src/cli/rename.h
