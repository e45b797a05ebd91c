/* SPDX-License-Identifier: MIT */
/*
 * suspect.h - a derived file whose damage may end the process is removed if it does
 *
 * LMDB trusts the structure of its pages, and a flipped bit there leads it anywhere.  Nothing can
 * go on then; but the next start need not meet the same end.
 */
#ifndef SUSPECT_H
#define SUSPECT_H

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>

/* Takes SIGSEGV, SIGBUS, SIGFPE and SIGABRT, and passes them on to whoever had them.  Any thread,
 * any number of times. */
void suspect_init(void);
void suspect_others(sigset_t *ret); /* all other signals: those that a thread may block */
/* A thread that blocks those: signals are the program's.  False: there is no room for one. */
bool suspect_thread(pthread_t *ret, void *(*run)(void *arg), void *arg);
/* From now on this thread relies on that file, whose path is borrowed; NULL: on none. */
void suspect_file(const char *path);

#endif
