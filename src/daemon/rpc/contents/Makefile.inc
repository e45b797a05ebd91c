# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/contents/personal_check.c src/daemon/rpc/contents/personal_check.h \
	src/daemon/rpc/contents/personal_gaps.c src/daemon/rpc/contents/personal_gaps.h \
	src/daemon/rpc/contents/personal_losses.c src/daemon/rpc/contents/personal_losses.h \
	src/daemon/rpc/contents/wait.c \
	src/daemon/rpc/contents/spot.c src/daemon/rpc/contents/spot.h \
	src/daemon/rpc/contents/missing_path.c src/daemon/rpc/contents/missing_path.h \
	src/daemon/rpc/contents/survey.c src/daemon/rpc/contents/survey.h \
	src/daemon/rpc/contents/name_search.c src/daemon/rpc/contents/name_search.h \
	src/daemon/rpc/contents/name_sort.c src/daemon/rpc/contents/name_sort.h \
	src/daemon/rpc/contents/local_entries.c src/daemon/rpc/contents/local_entries.h \
	src/daemon/rpc/contents/browse.c \
	src/daemon/rpc/contents/space.c src/daemon/rpc/contents/space.h \
	src/daemon/rpc/contents/deposit.c src/daemon/rpc/contents/deposit.h \
	src/daemon/rpc/contents/lost_files.c src/daemon/rpc/contents/lost_files.h \
	src/daemon/rpc/contents/silence.c src/daemon/rpc/contents/silence.h \
	src/daemon/rpc/contents/shortage.c src/daemon/rpc/contents/shortage.h \
	src/daemon/rpc/contents/pending.c src/daemon/rpc/contents/pending.h \
	src/daemon/rpc/contents/pin_evict.c \
	src/daemon/rpc/contents/remedies.c src/daemon/rpc/contents/remedies.h \
	src/daemon/rpc/contents/resident.c src/daemon/rpc/contents/resident.h \
	src/daemon/rpc/contents/backlog_methods.c \
	src/daemon/rpc/contents/ignored_paths.c src/daemon/rpc/contents/ignored_paths.h \
	src/daemon/rpc/contents/ignore_methods.c src/daemon/rpc/contents/ignore_methods.h
