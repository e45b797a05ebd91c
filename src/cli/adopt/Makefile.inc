# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/adopt/adopt_aside.c src/cli/adopt/adopt_aside.h \
	src/cli/adopt/adopt_dirs.c src/cli/adopt/adopt_dirs.h \
	src/cli/adopt/adopt_file.c src/cli/adopt/adopt_file.h \
	src/cli/adopt/adopt_job.c src/cli/adopt/adopt_job.h \
	src/cli/adopt/adopt_log.c src/cli/adopt/adopt_log.h \
	src/cli/adopt/adopt_place.c src/cli/adopt/adopt_place.h \
	src/cli/adopt/adopt_record.c src/cli/adopt/adopt_record.h \
	src/cli/adopt/adopt_remove.c src/cli/adopt/adopt_remove.h \
	src/cli/adopt/adopt_report.c src/cli/adopt/adopt_report.h \
	src/cli/adopt/adopt_seed.c src/cli/adopt/adopt_seed.h \
	src/cli/adopt/adopt_space.c src/cli/adopt/adopt_space.h \
	src/cli/adopt/adopt_target.c src/cli/adopt/adopt_target.h \
	src/cli/adopt/adopt_tree.c src/cli/adopt/adopt_tree.h \
	src/cli/adopt/adopt_walk.c src/cli/adopt/adopt_walk.h \
	src/cli/adopt/adoption.c src/cli/adopt/adoption.h \
	src/cli/adopt/stray.c src/cli/adopt/stray.h
