# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/bucket/bucket_methods.c src/daemon/rpc/bucket/bucket_methods.h
