# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/members/held_files.c src/daemon/rpc/members/held_files.h \
	src/daemon/rpc/members/decide.c src/daemon/rpc/members/decide.h \
	src/daemon/rpc/members/date_methods.c src/daemon/rpc/members/date_methods.h \
	src/daemon/rpc/members/roster_edit.c src/daemon/rpc/members/roster_edit.h \
	src/daemon/rpc/members/dependents.c src/daemon/rpc/members/dependents.h \
	src/daemon/rpc/members/guest_access.c src/daemon/rpc/members/guest_access.h \
	src/daemon/rpc/members/guest_methods.c src/daemon/rpc/members/guest_methods.h \
	src/daemon/rpc/members/guest_record.c src/daemon/rpc/members/guest_record.h \
	src/daemon/rpc/members/guest_rules_methods.c src/daemon/rpc/members/guest_rules_methods.h \
	src/daemon/rpc/members/loss_check.c src/daemon/rpc/members/loss_check.h \
	src/daemon/rpc/members/standing.c src/daemon/rpc/members/standing.h \
	src/daemon/rpc/members/retire.c \
	src/daemon/rpc/members/leave.c \
	src/daemon/rpc/members/owner_methods.c src/daemon/rpc/members/owner_methods.h \
	src/daemon/rpc/members/person_method.c src/daemon/rpc/members/person_method.h \
	src/daemon/rpc/members/people_methods.c \
	src/daemon/rpc/members/invite_methods.c
