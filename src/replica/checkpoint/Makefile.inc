# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/checkpoint/agreement.c src/replica/checkpoint/agreement.h \
	src/replica/checkpoint/checkpoints.c src/replica/checkpoint/checkpoints.h \
	src/replica/checkpoint/covered.c src/replica/checkpoint/covered.h \
	src/replica/checkpoint/loader.c src/replica/checkpoint/loader.h \
	src/replica/checkpoint/maker.c src/replica/checkpoint/maker.h \
	src/replica/checkpoint/part_sync.c src/replica/checkpoint/part_sync.h \
	src/replica/checkpoint/reports.c src/replica/checkpoint/reports.h \
	src/replica/checkpoint/scratch.c src/replica/checkpoint/scratch.h
