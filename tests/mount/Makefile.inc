# SPDX-License-Identifier: MIT
check_PROGRAMS += tests/mount/onenode
tests_mount_onenode_SOURCES = tests/mount/onenode.c
tests_mount_onenode_LDADD = $(FRONT_LIBS)
# What other devices do, as programs that watch are told of it.
TESTS += tests/mount/two-live.py
EXTRA_DIST += tests/mount/two-live.py tests/mount/inotify.py

# One device, without a network; then whole devices with the real programs.
MOUNT_TESTS = tests/mount/conform.py tests/mount/preserve.py tests/mount/remount.py tests/mount/upgrade.py tests/mount/crash.py tests/mount/user.py \
	tests/mount/two-caches.py tests/mount/two-brake.py tests/mount/two-clone.py tests/mount/chaos.py
# Who is in a folder, and how they find each other.
MOUNT_TESTS += tests/mount/two-roles.py tests/mount/two-nearby.py tests/mount/two-trust.py
# Reads that wait, and programs that read all they find.
MOUNT_TESTS += tests/mount/two-keep.py tests/mount/two-ignore.py
MOUNT_TESTS += tests/mount/two-hang.py tests/mount/two-polite.py
# Peers that attack.
check_PROGRAMS += tests/mount/rogue
tests_mount_rogue_SOURCES = tests/mount/rogue.c
tests_mount_rogue_LDADD = $(SYS_LIBS)
MOUNT_TESTS += tests/mount/two-rogue.py
EXTRA_DIST += tests/mount/rogues.py
# What a daemon does when nothing is asked of it.
MOUNT_TESTS += tests/mount/rest.py tests/mount/thrift.py
# What one device alone knows of a file.
MOUNT_TESTS += tests/mount/notes.py
# A mount over the crash of a daemon that systemd starts again.
MOUNT_TESTS += tests/mount/revive.py
# On and beside images of the kernel's own file systems.
MOUNT_TESTS += tests/mount/power.py tests/mount/differ.py
# What people run, compared with the machine's own file system.
MOUNT_TESTS += tests/mount/programs.py
# The command line, and moving a store.
MOUNT_TESTS += tests/mount/command_line.py tests/mount/store_move.py
MOUNT_TESTS += tests/mount/adopt.py tests/mount/adopt_resume.py
EXTRA_DIST += tests/mount/adopting.py tests/mount/stepped.py
MOUNT_TESTS += tests/mount/two-identity.py
# Mounts that come back; ordinary users; a real systemd.
MOUNT_TESTS += tests/mount/comeback.py tests/mount/accounts.py tests/mount/units.py
EXTRA_DIST += tests/mount/machine.py
# The shim is preloaded into other programs too, so it is built without sanitizers.
check_PROGRAMS += tests/mount/shim.so
tests_mount_shim_so_SOURCES = tests/mount/shim.c
tests_mount_shim_so_CPPFLAGS = -D_FILE_OFFSET_BITS=64 -U_FORTIFY_SOURCE
tests_mount_shim_so_CFLAGS = -std=gnu11 -fPIC $(WARN_CFLAGS) $(FUSE_CFLAGS)
tests_mount_shim_so_LDFLAGS = -shared
tests_mount_shim_so_LDADD = -ldl
MOUNT_TESTS += tests/mount/platforms.py
MOUNT_TESTS += tests/mount/progress.py tests/mount/results.py
MOUNT_TESTS += tests/mount/two-status.py
MOUNT_TESTS += tests/mount/typed.py
TESTS += $(MOUNT_TESTS)
EXTRA_DIST += $(MOUNT_TESTS) tests/mount/harness.py tests/mount/terminal.py tests/mount/manager.py

# The parts of scripts/chaos; what judges its runs is tested by itself.
TESTS += tests/chaos/test_judge.py
EXTRA_DIST += tests/chaos/test_judge.py tests/chaos/sandbox.py tests/chaos/fleet.py tests/chaos/faults.py \
	tests/chaos/content.py tests/chaos/work.py tests/chaos/judge.py

# The tables of peerfs-semantics(7) on mounts; their rows and what they mean are in tests/model.
TESTS += tests/mount/two-matrix.py tests/mount/two-members.py
EXTRA_DIST += tests/mount/two-matrix.py tests/mount/two-members.py
TWO_TESTS = tests/mount/two-share.py tests/mount/two-errors.py tests/mount/two-crash.py \
	tests/mount/two-history.py tests/mount/two-conflicts.py tests/mount/offline.py
TESTS += $(TWO_TESTS)
EXTRA_DIST += $(TWO_TESTS) tests/mount/devices.py
