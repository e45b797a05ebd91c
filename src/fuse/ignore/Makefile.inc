# SPDX-License-Identifier: MIT
libfront_a_SOURCES += \
	src/fuse/ignore/authors.c src/fuse/ignore/authors.h \
	src/fuse/ignore/backups.c src/fuse/ignore/backups.h \
	src/fuse/ignore/builds.c src/fuse/ignore/builds.h \
	src/fuse/ignore/builtin.c src/fuse/ignore/builtin.h \
	src/fuse/ignore/gitfiles.c src/fuse/ignore/gitfiles.h \
	src/fuse/ignore/namehistory.c src/fuse/ignore/namehistory.h \
	src/fuse/ignore/nested.c src/fuse/ignore/nested.h \
	src/fuse/ignore/pathwalk.c src/fuse/ignore/pathwalk.h \
	src/fuse/ignore/repository.c src/fuse/ignore/repository.h \
	src/fuse/ignore/rulecache.c src/fuse/ignore/rulecache.h \
	src/fuse/ignore/rulecopies.c src/fuse/ignore/rulecopies.h \
	src/fuse/ignore/rulefile.c src/fuse/ignore/rulefile.h \
	src/fuse/ignore/rules.c src/fuse/ignore/rules.h \
	src/fuse/ignore/tracked.c src/fuse/ignore/tracked.h \
	src/fuse/ignore/trees.c src/fuse/ignore/trees.h
