# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/store/block.c src/store/block.h \
	src/store/datalog.c src/store/datalog.h \
	src/store/fdcache.c src/store/fdcache.h \
	src/store/files.c src/store/files.h \
	src/store/index.c src/store/index.h \
	src/store/journal.c src/store/journal.h \
	src/store/marks.c src/store/marks.h \
	src/store/packs.c src/store/packs.h \
	src/store/pool.c src/store/pool.h \
	src/store/reader.c src/store/reader.h \
	src/store/reserve.c src/store/reserve.h \
	src/store/sealer.c src/store/sealer.h \
	src/store/shelf.c src/store/shelf.h \
	src/store/storefs.c src/store/storefs.h \
	src/store/suspect.c src/store/suspect.h
