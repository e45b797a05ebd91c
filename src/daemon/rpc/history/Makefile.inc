# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/history/personal_unlock.c src/daemon/rpc/history/personal_unlock.h \
	src/daemon/rpc/history/personal_passing.c src/daemon/rpc/history/personal_passing.h \
	src/daemon/rpc/history/personal_list.c src/daemon/rpc/history/personal_list.h \
	src/daemon/rpc/history/personal_methods.c src/daemon/rpc/history/personal_methods.h \
	src/daemon/rpc/history/personal_pending.c src/daemon/rpc/history/personal_pending.h \
	src/daemon/rpc/history/personal_unrestored.c src/daemon/rpc/history/personal_unrestored.h \
	src/daemon/rpc/history/source_fetch.c src/daemon/rpc/history/source_fetch.h \
	src/daemon/rpc/history/plan_runner.c src/daemon/rpc/history/plan_runner.h \
	src/daemon/rpc/history/version_request.c src/daemon/rpc/history/version_request.h \
	src/daemon/rpc/history/versions_method.c \
	src/daemon/rpc/history/change_list.c src/daemon/rpc/history/change_list.h \
	src/daemon/rpc/history/folder_moves.c src/daemon/rpc/history/folder_moves.h \
	src/daemon/rpc/history/change_walk.c src/daemon/rpc/history/change_walk.h \
	src/daemon/rpc/history/moved_alerts.c src/daemon/rpc/history/moved_alerts.h \
	src/daemon/rpc/history/last_deletions.c src/daemon/rpc/history/last_deletions.h \
	src/daemon/rpc/history/past_census_method.c src/daemon/rpc/history/past_census_method.h \
	src/daemon/rpc/history/meter.c src/daemon/rpc/history/meter.h \
	src/daemon/rpc/history/file_read.c src/daemon/rpc/history/file_read.h \
	src/daemon/rpc/history/doubled_list.c src/daemon/rpc/history/doubled_list.h \
	src/daemon/rpc/history/seed_methods.c \
	src/daemon/rpc/history/restore_wait.c src/daemon/rpc/history/restore_wait.h \
	src/daemon/rpc/history/restore_method.c src/daemon/rpc/history/restore_method.h \
	src/daemon/rpc/history/restore_unreadable.c \
	src/daemon/rpc/history/git_tips.c src/daemon/rpc/history/git_tips.h \
	src/daemon/rpc/history/conflicts_method.c src/daemon/rpc/history/conflicts_method.h \
	src/daemon/rpc/history/ended_rules.c src/daemon/rpc/history/ended_rules.h \
	src/daemon/rpc/history/resolve_reason.c src/daemon/rpc/history/resolve_reason.h \
	src/daemon/rpc/history/resolve_method.c \
	src/daemon/rpc/history/merge_method.c
