# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/fuse/past/pastnodes.c src/fuse/past/pastnodes.h \
	src/fuse/past/pasttimes.c src/fuse/past/pasttimes.h \
	src/fuse/past/pasttree.c src/fuse/past/pasttree.h
