# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/bucket/objects.h
