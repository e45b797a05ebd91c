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
/*
 * Call run(arg), which relies on a file.  If the disk cannot deliver a mapped page, abandon the
 * call and return false.  The caller must then release its locks; its memory is leaked.
 */
bool suspect_try(const char *path, void (*run)(void *arg), void *arg);

#endif
