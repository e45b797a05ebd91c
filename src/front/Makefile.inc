# SPDX-License-Identifier: MIT
# A library of its own, so that only what mounts or serves a mount links libfuse.
noinst_LIBRARIES += libfront.a
libfront_a_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
FRONT_LIBS = libfront.a $(SYS_LIBS) $(FUSE_LIBS)
libfront_a_SOURCES = \
	src/front/abandon.c \
	src/front/acl.c src/front/acl.h \
	src/front/answer.c src/front/answer.h \
	src/front/atime.c src/front/atime.h \
	src/front/attach.c src/front/attach.h \
	src/front/attrs.c src/front/attrs.h \
	src/front/callers.c src/front/callers.h \
	src/front/crew.c src/front/crew.h \
	src/front/cross.c src/front/cross.h \
	src/front/entries.c src/front/entries.h \
	src/front/handles.c src/front/handles.h \
	src/front/ignore.c src/front/ignore.h \
	src/front/kernel.c src/front/kernel.h \
	src/front/ledger.c src/front/ledger.h \
	src/front/listing.c src/front/listing.h \
	src/front/lists.c src/front/lists.h \
	src/front/mount.c src/front/mount.h src/front/mount_impl.h \
	src/front/mountinfo.c src/front/mountinfo.h \
	src/front/nodes.c src/front/nodes.h src/front/nodes_impl.h src/front/nodes_open.c \
	src/front/nodes_due.c src/front/nodes_hand.c src/front/nodes_plain.c \
	src/front/numbers.c src/front/numbers.h \
	src/front/notify.c src/front/notify.h \
	src/front/paced.c src/front/paced.h \
	src/front/parked.c src/front/parked.h \
	src/front/poke.c src/front/poke.h \
	src/front/poked.c src/front/poked.h \
	src/front/pokes.c src/front/pokes.h \
	src/front/pokewire.c src/front/pokewire.h \
	src/front/refusal.c src/front/refusal.h \
	src/front/remount.c \
	src/front/revive.c src/front/revive.h \
	src/front/route.c src/front/route.h \
	src/front/rules.c src/front/rules.h \
	src/front/trees.c src/front/trees.h
