# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/server/serve.c src/daemon/rpc/server/serve.h
