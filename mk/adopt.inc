# SPDX-License-Identifier: MIT
peerfs_SOURCES += \
	src/cli/adopt_aside.c src/cli/adopt_aside.h \
	src/cli/adopt_dirs.c src/cli/adopt_dirs.h \
	src/cli/adopt_file.c src/cli/adopt_file.h \
	src/cli/adopt_job.c src/cli/adopt_job.h \
	src/cli/adopt_log.c src/cli/adopt_log.h \
	src/cli/adopt_place.c src/cli/adopt_place.h \
	src/cli/adopt_record.c src/cli/adopt_record.h \
	src/cli/adopt_remove.c src/cli/adopt_remove.h \
	src/cli/adopt_report.c src/cli/adopt_report.h \
	src/cli/adopt_space.c src/cli/adopt_space.h \
	src/cli/adopt_start.c src/cli/adopt_start.h \
	src/cli/adopt_target.c src/cli/adopt_target.h \
	src/cli/adopt_tree.c src/cli/adopt_tree.h \
	src/cli/adopt_walk.c src/cli/adopt_walk.h \
	src/cli/adoption.c src/cli/adoption.h \
	src/cli/catch_up.c src/cli/catch_up.h \
	src/cli/stray.c src/cli/stray.h

MOUNT_TESTS += tests/mount/adopt.py tests/mount/adopt_resume.py
EXTRA_DIST += tests/mount/adopting.py tests/mount/stepped.py
EXTRA_DIST += bench/adopt.py

FUZZ_TARGETS += tests/fuzz/fuzz_adopt_log
tests_fuzz_fuzz_adopt_log_SOURCES = tests/fuzz/fuzz_adopt_log.c src/cli/adopt_log.c $(FUZZ_MAIN)
tests_fuzz_fuzz_adopt_log_CPPFLAGS = $(FUZZ_CPPFLAGS)
tests_fuzz_fuzz_adopt_log_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_adopt_log_LDADD = $(SYS_LIBS)
