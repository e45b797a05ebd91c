# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/members/held_files.c src/daemon/rpc/members/held_files.h \
	src/daemon/rpc/members/stranded.c src/daemon/rpc/members/stranded.h \
	src/daemon/rpc/members/stranded_history.c src/daemon/rpc/members/stranded_history.h \
	src/daemon/rpc/members/decide.c \
	src/daemon/rpc/members/depart.c \
	src/daemon/rpc/members/invite_methods.c
