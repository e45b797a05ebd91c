# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/mount/abandon.c src/mount/abandon.h \
	src/mount/attach.c src/mount/attach.h \
	src/mount/bare.c src/mount/bare.h src/mount/import_ioctl.h \
	src/mount/import_batch.c src/mount/import_batch.h \
	src/mount/letgo.c src/mount/letgo.h \
	src/mount/refusal.c src/mount/refusal.h \
	src/mount/remount.c src/mount/remount.h \
	src/mount/virtual.c src/mount/virtual.h
