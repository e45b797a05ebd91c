# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/members/leave/last_copies.c src/cli/members/leave/last_copies.h \
	src/cli/members/leave/leave_ignored.c src/cli/members/leave/leave_ignored.h \
	src/cli/members/leave/leaving.c src/cli/members/leave/leaving.h
