# SPDX-License-Identifier: MIT

libcore_a_SOURCES += src/codec/seen.c src/codec/seen.h src/core/node_identity.c \
	src/core/roster_names.c src/core/roster_removal.c
libsys_a_SOURCES += src/sys/duplicates.c src/sys/duplicates.h src/sys/presence.c \
	src/sys/presence.h src/sys/loop_members.c
libdaemon_a_SOURCES += src/prog/candidates.c src/prog/candidates.h
peerfs_SOURCES += src/cli/rename.c src/cli/rename.h

check_PROGRAMS += tests/unit/test_identity tests/unit/test_presence
TESTS += tests/unit/test_identity tests/unit/test_presence
tests_unit_test_identity_SOURCES = tests/unit/test_identity.c
tests_unit_test_identity_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_identity_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_identity_LDADD = libpair.a $(CORE_LIBS) $(CMOCKA_LIBS)
tests_unit_test_presence_SOURCES = tests/unit/test_presence.c tests/unit/scratch.h
tests_unit_test_presence_CPPFLAGS = $(UNIT_CPPFLAGS)
tests_unit_test_presence_CFLAGS = $(UNIT_CFLAGS)
tests_unit_test_presence_LDADD = $(SYS_LIBS) $(CMOCKA_LIBS)

MOUNT_TESTS += tests/mount/two-identity.py
EXTRA_DIST += tests/vectors/member-rename.hex tests/vectors/seen.hex

FUZZ_TARGETS += tests/fuzz/fuzz_presence
tests_fuzz_fuzz_presence_SOURCES = tests/fuzz/fuzz_presence.c $(SAMPLE) $(FUZZ_MAIN)
tests_fuzz_fuzz_presence_CPPFLAGS = $(FUZZ_CPPFLAGS) -I$(srcdir)/tests/unit
tests_fuzz_fuzz_presence_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_presence_LDADD = $(CORE_LIBS)
