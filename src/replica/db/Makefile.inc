# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/db/kv.c src/replica/db/kv.h \
	src/replica/db/schema.c src/replica/db/schema.h
