# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/store/remote/downloads.c src/store/remote/downloads.h \
	src/store/remote/inspect.c src/store/remote/inspect.h \
	src/store/remote/inventory.c src/store/remote/inventory.h \
	src/store/remote/remote.c src/store/remote/remote.h \
	src/store/remote/sweep.c src/store/remote/sweep.h \
	src/store/remote/takeover.c src/store/remote/takeover.h \
	src/store/remote/upload.c src/store/remote/upload.h \
	src/store/remote/upload_queue.c src/store/remote/upload_queue.h
