# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/special/backupname.c src/replica/special/backupname.h \
	src/replica/special/builddir.c src/replica/special/builddir.h \
	src/replica/special/copyname.c src/replica/special/copyname.h \
	src/replica/special/envfile.c src/replica/special/envfile.h \
	src/replica/special/repo.c src/replica/special/repo.h \
	src/replica/special/tooldir.c src/replica/special/tooldir.h \
	src/replica/special/toolfile.c src/replica/special/toolfile.h \
	src/replica/special/trash_path.c src/replica/special/trash_path.h
