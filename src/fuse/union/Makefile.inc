# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/fuse/union/unionfs_personal.c src/fuse/union/unionfs_personal.h \
	src/fuse/union/unionfs_checkouts.c src/fuse/union/unionfs_checkouts.h \
	src/fuse/union/clutter.c src/fuse/union/clutter.h \
	src/fuse/union/cross.c src/fuse/union/cross.h src/fuse/union/cross_impl.h \
	src/fuse/union/cross_in_place.c \
	src/fuse/union/fill_judge.c src/fuse/union/fill_judge.h \
	src/fuse/union/kept_copies.c src/fuse/union/kept_copies.h \
	src/fuse/union/stale_caches.c src/fuse/union/stale_caches.h \
	src/fuse/union/relocate.c src/fuse/union/relocate.h \
	src/fuse/union/trashinfo.c src/fuse/union/trashinfo.h \
	src/fuse/union/twin_dates.c src/fuse/union/twin_dates.h \
	src/fuse/union/route.c src/fuse/union/route.h \
	src/fuse/union/undecided.c src/fuse/union/undecided.h \
	src/fuse/union/unionfs.c src/fuse/union/unionfs.h \
	src/fuse/union/unionfs_claims.c \
	src/fuse/union/unionfs_impl.h \
	src/fuse/union/unionfs_journal.c \
	src/fuse/union/unionfs_probe.c src/fuse/union/unionfs_probe.h \
	src/fuse/union/unionfs_rules.c src/fuse/union/unionfs_rules.h \
	src/fuse/union/unionfs_state.c \
	src/fuse/union/unionfs_tracked.c src/fuse/union/unionfs_tracked.h
