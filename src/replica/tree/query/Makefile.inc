# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/query/emptied.c src/replica/tree/query/emptied.h \
	src/replica/tree/query/holding.c src/replica/tree/query/holding.h \
	src/replica/tree/query/doubled.c src/replica/tree/query/doubled.h \
	src/replica/tree/query/former.c src/replica/tree/query/former.h \
	src/replica/tree/query/gitdir.c src/replica/tree/query/gitdir.h \
	src/replica/tree/query/superseded.c src/replica/tree/query/superseded.h \
	src/replica/tree/query/conflicts.c src/replica/tree/query/conflicts.h \
	src/replica/tree/query/ancestor.c src/replica/tree/query/ancestor.h \
	src/replica/tree/query/lineage.c src/replica/tree/query/lineage.h \
	src/replica/tree/query/saves.c src/replica/tree/query/saves.h \
	src/replica/tree/query/stale_base.c src/replica/tree/query/stale_base.h \
	src/replica/tree/query/subdirs.c src/replica/tree/query/subdirs.h \
	src/replica/tree/query/whereabouts.c src/replica/tree/query/whereabouts.h \
	src/replica/tree/query/past.c src/replica/tree/query/past.h \
	src/replica/tree/query/past_census.c src/replica/tree/query/past_census.h \
	src/replica/tree/query/changes.c src/replica/tree/query/changes.h
