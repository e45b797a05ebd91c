# SPDX-License-Identifier: MIT
# One makefile for the whole tree; each room lists its own files in its Makefile.inc.
ACLOCAL_AMFLAGS = -I m4
AUTOMAKE_OPTIONS = parallel-tests

AM_CPPFLAGS = -I$(srcdir)/src -include $(srcdir)/src/base/banned.h -D_FILE_OFFSET_BITS=64 \
	-DPEERFS_VERSION='"$(PACKAGE_VERSION)"'
AM_CFLAGS = -std=gnu11 $(WARN_CFLAGS) $(HARDEN_CFLAGS) -pthread $(SODIUM_CFLAGS) $(XXHASH_CFLAGS) \
	$(LMDB_CFLAGS) $(ZSTD_CFLAGS) $(JANSSON_CFLAGS) $(UV_CFLAGS) $(SECCOMP_CFLAGS) \
	$(QRENCODE_CFLAGS)
AM_LDFLAGS = $(HARDEN_LDFLAGS) -pthread
CORE_LIBS = libcore.a $(SODIUM_LIBS) $(XXHASH_LIBS)
SYS_LIBS = libsys.a libcore.a $(SODIUM_LIBS) $(XXHASH_LIBS) $(LMDB_LIBS) $(ZSTD_LIBS) \
	$(JANSSON_LIBS) $(UV_LIBS)

bin_PROGRAMS =
sbin_PROGRAMS =
noinst_LIBRARIES = libcore.a libsys.a
check_PROGRAMS =
check_LIBRARIES =
noinst_PROGRAMS =
TESTS =
EXTRA_DIST = LICENSE HACKING.md README.md .clang-format .clang-tidy .ci/run src/LAYERS
CLEANFILES =
dist_man_MANS =
libcore_a_SOURCES =
libsys_a_SOURCES =

include src/base/Makefile.inc
include src/codec/Makefile.inc
include src/core/Makefile.inc
include src/sys/Makefile.inc
include src/front/Makefile.inc
include src/prog/Makefile.inc
include src/cli/Makefile.inc
include tests/unit/base.inc
include tests/unit/codec.inc
include tests/unit/core.inc
include tests/unit/view.inc
include tests/unit/nearby.inc
include tests/unit/node.inc
include tests/unit/store.inc
include tests/unit/link.inc
include tests/unit/prog.inc
include tests/unit/crash.inc
include tests/unit/rules.inc
include tests/fuzz/Makefile.inc
include tests/sim/Makefile.inc
include tests/model/Makefile.inc
include tests/mount/Makefile.inc
include tests/stores/Makefile.inc
include tests/mutate/Makefile.inc
include scripts/Makefile.inc
include man/Makefile.inc
include bench/Makefile.inc

systemduserunit_DATA = src/prog/peerfs.service
EXTRA_DIST += src/prog/peerfs.service.in
CLEANFILES += src/prog/peerfs.service
src/prog/peerfs.service: src/prog/peerfs.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) src/prog && \
		sed 's|[@]sbindir@|$(sbindir)|g; s|[@]bindir@|$(bindir)|g' $(srcdir)/src/prog/peerfs.service.in >$@.tmp && \
		mv $@.tmp $@

# updatedb has no directory for additions: this is for root to link, as peerfs(1) says.
dist_pkgdata_DATA = src/prog/plocate-updatedb.conf

# For scripts/check, which chooses among the tests.
print-tests:
	@echo $(TESTS)
check-programs: $(check_PROGRAMS) $(check_LIBRARIES)
.PHONY: print-tests check-programs
