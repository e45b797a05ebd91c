# SPDX-License-Identifier: MIT

check_PROGRAMS += tests/unit/test_index_reopen
TESTS += tests/unit/test_index_reopen
tests_unit_test_index_reopen_SOURCES = tests/unit/test_index_reopen.c tests/unit/scratch.h
tests_unit_test_index_reopen_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_index_reopen_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_index_reopen_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mdb_env_open,--wrap=mdb_env_close
tests_unit_test_index_reopen_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

libsys_a_SOURCES += src/sys/storefs.c src/sys/storefs.h src/sys/resolver.c src/sys/resolver.h
libfront_a_SOURCES += src/front/kernel.c src/front/kernel.h

# The shim is preloaded into other programs too, so it is built without sanitizers.
check_PROGRAMS += tests/mount/shim.so
tests_mount_shim_so_SOURCES = tests/mount/shim.c
tests_mount_shim_so_CPPFLAGS = -D_FILE_OFFSET_BITS=64 -U_FORTIFY_SOURCE
tests_mount_shim_so_CFLAGS = -std=gnu11 -fPIC $(WARN_CFLAGS) $(FUSE_CFLAGS)
tests_mount_shim_so_LDFLAGS = -shared
tests_mount_shim_so_LDADD = -ldl
MOUNT_TESTS += tests/mount/platforms.py
