# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/create/create.c src/cli/members/create/create.h
