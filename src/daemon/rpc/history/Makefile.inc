# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/history/refill.c src/daemon/rpc/history/refill.h \
	src/daemon/rpc/history/version_request.c src/daemon/rpc/history/version_request.h \
	src/daemon/rpc/history/versions_method.c \
	src/daemon/rpc/history/change_list.c src/daemon/rpc/history/change_list.h \
	src/daemon/rpc/history/change_walk.c \
	src/daemon/rpc/history/meter.c src/daemon/rpc/history/meter.h \
	src/daemon/rpc/history/file_read.c \
	src/daemon/rpc/history/regain.c src/daemon/rpc/history/regain.h \
	src/daemon/rpc/history/last_readable.c \
	src/daemon/rpc/history/gitconflict.c src/daemon/rpc/history/gitconflict.h \
	src/daemon/rpc/history/contend.c src/daemon/rpc/history/contend.h \
	src/daemon/rpc/history/merge_method.c
