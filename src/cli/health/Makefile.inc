# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/health/assess.c src/cli/health/assess.h
