# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/step/event.h \
	src/replica/step/node_io.h \
	src/replica/step/step.c src/replica/step/step.h
