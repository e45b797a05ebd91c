# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/db/generations.c src/replica/db/generations.h \
	src/replica/db/kv.c src/replica/db/kv.h \
	src/replica/db/schema.c src/replica/db/schema.h
