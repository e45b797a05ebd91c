# SPDX-License-Identifier: MIT
check_PROGRAMS += tests/mount/onenode
tests_mount_onenode_SOURCES = tests/mount/onenode.c
tests_mount_onenode_LDADD = $(FRONT_LIBS)
# What other devices do, as programs that watch are told of it.
TESTS += tests/mount/sync/two-live.py
EXTRA_DIST += tests/mount/sync/two-live.py tests/lib/inotify.py

# One device, without a network; then whole devices with the real programs.
MOUNT_TESTS = tests/mount/posix/conform.py tests/mount/posix/preserve.py tests/mount/posix/remount.py tests/mount/recovery/upgrade.py tests/mount/recovery/crash.py tests/mount/system/user.py \
	tests/mount/sync/two-caches.py tests/mount/sync/two-brake.py tests/mount/recovery/two-clone.py tests/mount/recovery/chaos.py
# Who is in a folder, and how they find each other.
MOUNT_TESTS += tests/mount/members/two-roles.py tests/mount/members/two-nearby.py tests/mount/members/two-trust.py
# Reads that wait, and programs that read all they find.
MOUNT_TESTS += tests/mount/content/two-keep.py tests/mount/sync/two-ignore.py
MOUNT_TESTS += tests/mount/content/two-hang.py tests/mount/content/two-polite.py
# Peers that attack.
check_PROGRAMS += tests/mount/rogue
tests_mount_rogue_SOURCES = tests/mount/rogue.c
tests_mount_rogue_LDADD = $(SYS_LIBS)
MOUNT_TESTS += tests/mount/members/two-rogue.py
EXTRA_DIST += tests/lib/rogues.py
# What a daemon does when nothing is asked of it.
MOUNT_TESTS += tests/mount/posix/rest.py tests/mount/posix/thrift.py
# What one device alone knows of a file.
MOUNT_TESTS += tests/mount/posix/notes.py
# A mount over the crash of a daemon that systemd starts again.
MOUNT_TESTS += tests/mount/recovery/revive.py
# On and beside images of the kernel's own file systems.
MOUNT_TESTS += tests/mount/recovery/power.py tests/mount/posix/differ.py
# What people run, compared with the machine's own file system.
MOUNT_TESTS += tests/mount/posix/programs.py
# The command line, and moving a store.
MOUNT_TESTS += tests/mount/cli/command_line.py tests/mount/cli/store_move.py
MOUNT_TESTS += tests/mount/cli/adopt.py tests/mount/cli/adopt_resume.py
EXTRA_DIST += tests/lib/adopting.py tests/lib/stepped.py
MOUNT_TESTS += tests/mount/members/two-identity.py
# Mounts that come back; ordinary users; a real systemd.
MOUNT_TESTS += tests/mount/system/comeback.py tests/mount/system/accounts.py tests/mount/system/units.py
EXTRA_DIST += tests/lib/machine.py
# The shim is preloaded into other programs too, so it is built without sanitizers.
check_PROGRAMS += tests/mount/shim.so
tests_mount_shim_so_SOURCES = tests/mount/shim.c
tests_mount_shim_so_CPPFLAGS = -D_FILE_OFFSET_BITS=64 -U_FORTIFY_SOURCE
tests_mount_shim_so_CFLAGS = -std=gnu11 -fPIC $(WARN_CFLAGS) $(FUSE_CFLAGS)
tests_mount_shim_so_LDFLAGS = -shared
tests_mount_shim_so_LDADD = -ldl
MOUNT_TESTS += tests/mount/system/platforms.py
MOUNT_TESTS += tests/mount/cli/progress.py tests/mount/cli/results.py
MOUNT_TESTS += tests/mount/cli/two-status.py
MOUNT_TESTS += tests/mount/cli/typed.py
TESTS += $(MOUNT_TESTS)
EXTRA_DIST += $(MOUNT_TESTS) tests/lib/harness.py tests/lib/terminal.py tests/lib/manager.py

# The parts of scripts/chaos; what judges its runs is tested by itself.
TESTS += tests/chaos/test_judge.py
EXTRA_DIST += tests/chaos/test_judge.py tests/lib/sandbox.py tests/lib/fleet.py tests/chaos/faults.py \
	tests/chaos/content.py tests/chaos/work.py tests/chaos/judge.py

# The tables of peerfs-semantics(7) on mounts; their rows and what they mean are in tests/model.
TESTS += tests/mount/sync/two-matrix.py tests/mount/members/two-members.py
EXTRA_DIST += tests/mount/sync/two-matrix.py tests/mount/members/two-members.py
TWO_TESTS = tests/mount/sync/two-share.py tests/mount/sync/two-errors.py tests/mount/recovery/two-crash.py \
	tests/mount/sync/two-history.py tests/mount/sync/two-conflicts.py tests/mount/recovery/offline.py
TESTS += $(TWO_TESTS)
EXTRA_DIST += $(TWO_TESTS) tests/lib/devices.py
