# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/base/advice.h \
	src/base/bisect.h \
	src/base/duration.h \
	src/base/banned.h \
	src/base/batching.c src/base/batching.h \
	src/base/bytes.h \
	src/base/cleanup.h \
	src/base/ended.c src/base/ended.h \
	src/base/err.c src/base/err.h \
	src/base/escape.c src/base/escape.h \
	src/base/format.c src/base/format.h \
	src/base/hash.c src/base/hash.h \
	src/base/hashtable.c src/base/hashtable.h \
	src/base/ids.c src/base/ids.h \
	src/base/ignore.c src/base/ignore.h \
	src/base/ini_line.c src/base/ini_line.h \
	src/base/map.c src/base/map.h \
	src/base/multihash.c src/base/multihash.h \
	src/base/name_key.c src/base/name_key.h \
	src/base/ratelimit.c src/base/ratelimit.h \
	src/base/rd.c src/base/rd.h \
	src/base/rng.c src/base/rng.h \
	src/base/room.c src/base/room.h \
	src/base/text.c src/base/text.h \
	src/base/treewalk.c src/base/treewalk.h \
	src/base/values.c src/base/values.h \
	src/base/vector.c src/base/vector.h \
	src/base/wr.c src/base/wr.h \
	src/base/suggest.c src/base/suggest.h
