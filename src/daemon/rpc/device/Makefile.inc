# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/device/folder_methods.c \
	src/daemon/rpc/device/daemon_methods.c
