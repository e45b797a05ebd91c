/* SPDX-License-Identifier: MIT */
/*
 * crash.h - log the signal that ends a program
 *
 * Our programs write no core files, because keys are in their memory, and most have no parent that
 * reports their end.  So this line on standard error is the only trace of a crash:
 *
 *	peerfsd: fatal signal SIGSEGV in thread fuse (peerfs 1.2.3)
 *
 * The signal then has the effect that it had before, so a sanitizer still prints its report.
 */
#ifndef PEERFS_CRASH_H
#define PEERFS_CRASH_H

#include <signal.h>

/* Install the handlers.  Call it once, at the start of main().  Ignored signals stay ignored. */
void crash_init(void);

/* Give the calling thread a second stack, so that an overflow of its own is logged too.  The stack
 * is freed when the thread ends.  It does nothing before crash_init(). */
void crash_prepare_thread(void);

/* Remove the signals of faults from a set.  If a thread blocks one, the kernel runs no handler. */
void crash_remove_faults(sigset_t *set);

#endif
