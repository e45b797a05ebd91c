# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/copy/copy_out.c src/cli/copy/copy_out.h
