# SPDX-License-Identifier: MIT
libsys_a_SOURCES += \
	src/os/addresses.c src/os/addresses.h \
	src/os/caller.c src/os/caller.h \
	src/os/clock.c src/os/clock.h \
	src/os/companion.c src/os/companion.h \
	src/os/confine.c src/os/confine.h \
	src/os/crash.c src/os/crash.h \
	src/os/ctl.c src/os/ctl.h \
	src/os/dirlist.c src/os/dirlist.h \
	src/os/dirsync.c src/os/dirsync.h \
	src/os/disk.c src/os/disk.h \
	src/os/eventcount.c src/os/eventcount.h \
	src/os/fdio.c src/os/fdio.h \
	src/os/gitblob.c src/os/gitblob.h \
	src/os/job_control.c src/os/job_control.h \
	src/os/machine.c src/os/machine.h \
	src/os/memory.c src/os/memory.h \
	src/os/mountinfo.c src/os/mountinfo.h \
	src/os/network_manager.c src/os/network_manager.h \
	src/os/nets.c src/os/nets.h \
	src/os/owner.c src/os/owner.h \
	src/os/parallel.c src/os/parallel.h \
	src/os/paths.c src/os/paths.h \
	src/os/program.c src/os/program.h \
	src/os/quota.c src/os/quota.h \
	src/os/rand.c src/os/rand.h \
	src/os/range_lock.h \
	src/os/readers.c src/os/readers.h \
	src/os/report.c src/os/report.h \
	src/os/resolver.c src/os/resolver.h \
	src/os/tcp.c src/os/tcp.h \
	src/os/thread.h \
	src/os/warnings.c src/os/warnings.h \
	src/os/watchers.c src/os/watchers.h \
	src/os/when.c src/os/when.h \
	src/os/pagecache.c src/os/pagecache.h \
	src/os/field.h
