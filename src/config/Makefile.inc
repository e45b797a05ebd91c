# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/config/conf.c src/config/conf.h \
	src/config/conf_impl.h \
	src/config/conf_keys.c \
	src/config/conf_line.c src/config/conf_line.h \
	src/config/conf_literal.c src/config/conf_literal.h \
	src/config/conf_normal.c src/config/conf_normal.h \
	src/config/conf_applies.h \
	src/config/conf_schema.h \
	src/config/conf_set.c \
	src/config/device.c src/config/device.h \
	src/config/exits.c src/config/exits.h \
	src/config/last_run.c src/config/last_run.h \
	src/config/problems.def
