# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/folder/open/tail.c src/folder/open/tail.h \
	src/folder/open/hoststart.c src/folder/open/hoststart.h \
	src/folder/open/hostsalvage.c src/folder/open/hostsalvage.h \
	src/folder/open/hostrepair_files.c src/folder/open/hostrepair_files.h \
	src/folder/open/hostrepair.c src/folder/open/hostrepair.h \
	src/folder/open/hostprivate.c \
	src/folder/open/recovery_build.c src/folder/open/recovery_build.h
