# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/purge/purge_digests.c src/daemon/rpc/purge/purge_digests.h \
	src/daemon/rpc/purge/purge_personal.c src/daemon/rpc/purge/purge_personal.h \
	src/daemon/rpc/purge/purge_other_paths.c src/daemon/rpc/purge/purge_other_paths.h \
	src/daemon/rpc/purge/purge_shares.c src/daemon/rpc/purge/purge_shares.h \
	src/daemon/rpc/purge/purge_status.c src/daemon/rpc/purge/purge_status.h \
	src/daemon/rpc/purge/purge_methods.c
