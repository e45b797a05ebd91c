# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/fuse/acl.c src/fuse/acl.h \
	src/fuse/answer.c src/fuse/answer.h \
	src/fuse/atime.c src/fuse/atime.h \
	src/fuse/attrs.c src/fuse/attrs.h \
	src/fuse/busypoll.c src/fuse/busypoll.h \
	src/fuse/callers.c src/fuse/callers.h \
	src/fuse/crew.c src/fuse/crew.h \
	src/fuse/dotpeerfs.c src/fuse/dotpeerfs.h \
	src/fuse/entries.c src/fuse/entries.h \
	src/fuse/follower.c src/fuse/follower.h \
	src/fuse/handles.c src/fuse/handles.h \
	src/fuse/journals.c src/fuse/journals.h \
	src/fuse/kernel.c src/fuse/kernel.h \
	src/fuse/listing.c src/fuse/listing.h \
	src/fuse/mount.c src/fuse/mount.h \
	src/fuse/mount_impl.h \
	src/fuse/loadwait.c src/fuse/loadwait.h \
	src/fuse/paced.c src/fuse/paced.h \
	src/fuse/parked.c src/fuse/parked.h \
	src/fuse/pastopen.c src/fuse/pastopen.h \
	src/fuse/pastops.c src/fuse/pastops.h \
	src/fuse/poke.c src/fuse/poke.h \
	src/fuse/poked.c src/fuse/poked.h \
	src/fuse/pokes.c src/fuse/pokes.h \
	src/fuse/pokewire.c src/fuse/pokewire.h \
	src/fuse/revive.c src/fuse/revive.h
