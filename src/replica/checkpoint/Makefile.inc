# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/checkpoint/checkpoints.c src/replica/checkpoint/checkpoints.h
