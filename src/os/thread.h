/* SPDX-License-Identifier: MIT */
/* thread.h - the names of threads, which top, gdb and the sanitizers show */
#ifndef PEERFS_THREAD_H
#define PEERFS_THREAD_H

#include "os/crash.h"
#include <assert.h>
#include <string.h>
#include <sys/prctl.h>

#define THREAD_NAME_MAX 15

/*
 * Name the calling thread, and prepare it to log a crash.  Each thread calls this first, because it
 * inherits its creator's name.  The main thread must not: its name is that of the process, by which
 * commands recognize a daemon.
 */
static inline void thread_name(const char *name)
{
	assert(strlen(name) <= THREAD_NAME_MAX);
	(void)prctl(PR_SET_NAME, name);
	crash_prepare_thread();
}

#endif
