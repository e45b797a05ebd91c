# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/tree/write/pin.c src/replica/tree/write/pin.h \
	src/replica/tree/write/move.c src/replica/tree/write/move.h \
	src/replica/tree/write/local.c src/replica/tree/write/local.h \
	src/replica/tree/write/recreate.c src/replica/tree/write/recreate.h
