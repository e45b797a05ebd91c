# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/fuse/cache/context.c src/fuse/cache/context.h \
	src/fuse/cache/ledger.c src/fuse/cache/ledger.h \
	src/fuse/cache/lists.c src/fuse/cache/lists.h \
	src/fuse/cache/nodes.c src/fuse/cache/nodes.h \
	src/fuse/cache/nodes_due.c \
	src/fuse/cache/nodes_hand.c \
	src/fuse/cache/nodes_impl.h \
	src/fuse/cache/nodes_memo.c \
	src/fuse/cache/nodes_old.c \
	src/fuse/cache/nodes_open.c \
	src/fuse/cache/nodes_plain.c \
	src/fuse/cache/notify.c src/fuse/cache/notify.h \
	src/fuse/cache/numbers.c src/fuse/cache/numbers.h \
	src/fuse/cache/policy.c src/fuse/cache/policy.h
