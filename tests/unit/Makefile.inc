# SPDX-License-Identifier: MIT
# The directories mirror those of src.  The program test_x is built from test_x.c.
UNIT_TESTS =
check_PROGRAMS += $(UNIT_TESTS)
TESTS += $(UNIT_TESTS)
VECTORS_CPPFLAGS = $(AM_CPPFLAGS) -DVECTORS='"$(abs_srcdir)/tests/vectors"'
EXTRA_DIST += tests/vectors
if !CMOCKA
tests/unit/%.o: CMOCKA_CFLAGS = \
	$(error the tests need cmocka. Install it (on Debian: libcmocka-dev) and run configure again)
endif

include tests/unit/base/Makefile.inc
include tests/unit/codec/Makefile.inc
include tests/unit/replica/Makefile.inc
include tests/unit/replica/plans/Makefile.inc
include tests/unit/person/Makefile.inc
include tests/unit/dht/Makefile.inc
include tests/unit/os/Makefile.inc
include tests/unit/s3/Makefile.inc
include tests/unit/reach/Makefile.inc
include tests/unit/store/Makefile.inc
include tests/unit/config/Makefile.inc
include tests/unit/net/Makefile.inc
include tests/unit/folder/Makefile.inc
include tests/unit/mount/Makefile.inc
include tests/unit/fuse/Makefile.inc
include tests/unit/daemon/Makefile.inc
include tests/unit/cli/Makefile.inc
