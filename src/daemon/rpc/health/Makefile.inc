# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/health/waiting_edits.c src/daemon/rpc/health/waiting_edits.h \
	src/daemon/rpc/health/health.c src/daemon/rpc/health/health.h \
	src/daemon/rpc/health/guard.c src/daemon/rpc/health/guard.h \
	src/daemon/rpc/health/unavailable.c src/daemon/rpc/health/unavailable.h
