# SPDX-License-Identifier: MIT
# The Python tests.  pytest finds their files and cases by itself (tests/conftest.py).
# "make check" runs those that need no mount, and "make check CASES=" runs all.  They are not in
# TESTS, where Automake would hide how many were skipped and why.
CASES = no_mount
check-local:
	$(srcdir)/tests/mount/run -q -m '$(CASES)' || test $$? = 77
clean-local:
	rm -rf pycache
EXTRA_DIST += tests/mount/basic tests/mount/needs-root tests/exceptions
EXTRA_DIST += tests/mount/run tests/conftest.py tests/pytest.ini $(srcdir)/tests/lib/*.py \
	$(srcdir)/tests/mount/*/*.py $(srcdir)/tests/chaos/*.py
EXTRA_DIST += tests/contracts/record.py $(srcdir)/tests/contracts/*.txt

# One device without a network.
check_PROGRAMS += tests/mount/onenode
tests_mount_onenode_SOURCES = tests/mount/onenode.c
tests_mount_onenode_LDADD = $(FRONT_LIBS)

# A peer that breaks the protocol.
check_PROGRAMS += tests/mount/rogue
tests_mount_rogue_SOURCES = tests/mount/rogue.c
tests_mount_rogue_LDADD = $(SYS_LIBS)

# Prints the keys of a store, for the search for traces of purged files.
check_PROGRAMS += tests/mount/store_keys
tests_mount_store_keys_SOURCES = tests/mount/store_keys.c
tests_mount_store_keys_LDADD = $(SYS_LIBS)

# A member that removes and replays the sealed copies of personal files.
check_PROGRAMS += tests/mount/root_attrs
tests_mount_root_attrs_SOURCES = tests/mount/root_attrs.c
tests_mount_root_attrs_LDADD = $(SYS_LIBS)

# Marks a local directory as 0.10.0 marked a build directory.
check_PROGRAMS += tests/mount/former_build
tests_mount_former_build_SOURCES = tests/mount/former_build.c
tests_mount_former_build_LDADD = $(SYS_LIBS)

# Gives a small index sorted runs.
check_PROGRAMS += tests/mount/merge_index
tests_mount_merge_index_SOURCES = tests/mount/merge_index.c
tests_mount_merge_index_LDADD = $(SYS_LIBS)

# The client of peerfs-s3, without a daemon.
check_PROGRAMS += tests/mount/s3_driver
tests_mount_s3_driver_SOURCES = tests/mount/s3_driver.c
tests_mount_s3_driver_LDADD = libsys.a $(CORE_LIBS)

# The DHT client, without the rest of peerfs-reach.
if REACH
check_PROGRAMS += tests/mount/dht_driver
DHT_DRIVER = tests/mount/dht_driver
endif
tests_mount_dht_driver_SOURCES = tests/mount/dht_driver.c
tests_mount_dht_driver_CPPFLAGS = $(AM_CPPFLAGS) $(NGTCP2_CFLAGS)
tests_mount_dht_driver_LDADD = libsys.a $(CORE_LIBS) $(GNUTLS_LIBS)

# The shim is preloaded into other programs too, so it is built without sanitizers.
check_PROGRAMS += tests/mount/shim.so
tests_mount_shim_so_SOURCES = tests/mount/shim.c
tests_mount_shim_so_CPPFLAGS = -D_FILE_OFFSET_BITS=64 -U_FORTIFY_SOURCE
tests_mount_shim_so_CFLAGS = -std=gnu23 -fPIC $(WARN_CFLAGS) $(FUSE_CFLAGS)
tests_mount_shim_so_LDFLAGS = -shared
tests_mount_shim_so_LDADD = -ldl

# The same holds for the library that makes a daemon's disk and threads slow.
check_PROGRAMS += tests/mount/delay.so
tests_mount_delay_so_SOURCES = tests/mount/delay.c
tests_mount_delay_so_CPPFLAGS = -D_FILE_OFFSET_BITS=64 -U_FORTIFY_SOURCE
tests_mount_delay_so_CFLAGS = -std=gnu23 -fPIC $(WARN_CFLAGS) $(FUSE_CFLAGS)
tests_mount_delay_so_LDFLAGS = -shared
tests_mount_delay_so_LDADD = -ldl

# Everything that the Python tests run.
mount-programs: tests/mount/delay.so
mount-programs: peerfs peerfs-tray $(sbin_PROGRAMS) data/peerfs@.service data/peerfs-helper.service \
	data/peerfs-web@.service tests/mount/onenode tests/mount/s3_driver tests/mount/store_keys \
	tests/mount/merge_index tests/mount/rogue tests/mount/shim.so bench/space/timeshift.so \
	tests/mount/root_attrs tests/mount/former_build $(DHT_DRIVER)
.PHONY: mount-programs
