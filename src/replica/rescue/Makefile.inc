# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/rescue/awaited.c src/replica/rescue/awaited.h \
	src/replica/rescue/salvage.c src/replica/rescue/salvage.h \
	src/replica/rescue/unseen.c src/replica/rescue/unseen.h
