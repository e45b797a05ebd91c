# SPDX-License-Identifier: MIT
# One makefile for the whole tree; each directory lists its own files in its Makefile.inc.
ACLOCAL_AMFLAGS = -I m4
AUTOMAKE_OPTIONS = parallel-tests

# Autoconf's list would put the version on every command line. It is in <peerfs_version.h> instead, so
# that a new version rebuilds exactly the files that use it.
DEFS = -D_GNU_SOURCE=1
AM_CPPFLAGS = -I$(srcdir)/src -include $(srcdir)/src/base/banned.h -D_FILE_OFFSET_BITS=64
AM_CFLAGS = -std=gnu23 $(WARN_CFLAGS) $(HARDEN_CFLAGS) -pthread $(SODIUM_CFLAGS) $(XXHASH_CFLAGS) \
	$(INIH_CFLAGS) $(LMDB_CFLAGS) $(ZSTD_CFLAGS) $(JANSSON_CFLAGS) $(UV_CFLAGS) $(SECCOMP_CFLAGS) \
	$(FUSE_CFLAGS) $(GCRYPT_CFLAGS) $(QRENCODE_CFLAGS) $(MICROHTTPD_CFLAGS) $(SYSTEMD_CFLAGS) \
	$(GNUTLS_CFLAGS) $(ZLIB_CFLAGS) $(CMOCKA_CFLAGS) $(LTO_CFLAGS)
AM_LDFLAGS = $(HARDEN_LDFLAGS) $(NO_LTO_FLAGS) -pthread

check_PROGRAMS =
check_LIBRARIES =
noinst_PROGRAMS =
TESTS =
EXTRA_DIST = LICENSE HACKING.md README.md .clang-format .clang-tidy .ci/run
EXTRA_DIST += src/README.md tests/fuzz/README.md tests/sim/README.md
EXTRA_DIST += debian/changelog debian/control debian/copyright debian/peerfs.postinst \
	debian/peerfs.postrm debian/peerfs.prerm debian/peerfs-reach.postinst \
	debian/peerfs-reach.postrm debian/rules debian/source/format \
	tests/install/clean_debian.py tests/install/emulated.py tests/install/gateways.py \
	tests/install/run.py
EXTRA_DIST += .dockerignore packaging/Containerfile packaging/compose.yaml packaging/install
CLEANFILES = tsan-suppressions

include src/Makefile.inc
include data/Makefile.inc
include data/dav/Makefile.inc
include data/desktop/Makefile.inc
include data/web/Makefile.inc
include tests/lib/Makefile.inc
include tests/unit/Makefile.inc
include tests/fuzz/Makefile.inc
include tests/sim/Makefile.inc
include tests/model/Makefile.inc
include tests/mount/Makefile.inc
include tests/stores/Makefile.inc
include tests/mutate/Makefile.inc
include scripts/Makefile.inc
include docs/Makefile.inc
include man/Makefile.inc
include bench/Makefile.inc

# For scripts/check, which chooses among the tests.
print-tests:
	@echo $(TESTS) $(LINT)
check-programs: $(check_PROGRAMS) $(check_LIBRARIES)
.PHONY: print-tests check-programs
