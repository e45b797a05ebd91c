# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/time/clocks.c src/replica/parts/time/clocks.h \
	src/replica/parts/time/expiry.c src/replica/parts/time/expiry.h \
	src/replica/parts/time/node_clock.c src/replica/parts/time/node_clock.h \
	src/replica/parts/time/node_thin.c src/replica/parts/time/node_thin.h
