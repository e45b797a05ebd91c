/* SPDX-License-Identifier: MIT */
/* program.h - find and run another program */
#ifndef PROGRAM_H
#define PROGRAM_H

#include "base/wr.h"
#include "os/paths.h"
#include <sys/types.h>

/* Look beside this program (in a build), in ../sbin and ../bin, and in the PATH.  Sets errno on
 * failure. */
bool program_find(const char *name, char ret[PATHS_MAX]);

/*
 * Start argv[0], which is a path or in the PATH, with no blocked signals.  fds become its input,
 * output and errors; -1 means /dev/null.  The child first calls prepare, unless that is NULL.  If
 * the caller has threads, prepare must be async-signal-safe.  Returns -1 and sets errno on failure.
 */
pid_t program_start(const char *const argv[], const int fds[3], void (*prepare)(void));
/* Wait for a child.  Returns its exit code, 128 plus the signal that ended it, or -1. */
int program_wait(pid_t child);
/* Do both.  message gets the first line of the program's errors, or the reason for a result of -1.
 * Its output is appended to *output, or counts as errors if that is NULL. */
int program_run(const char *const argv[], void (*prepare)(void), struct wr *output, char *message,
		size_t size);
/* Call a function that may crash in a child process, and return as program_wait().  If it returns
 * 0, the size bytes at arg are copied back.  size is at most PIPE_BUF. */
int program_call(int (*function)(void *arg), void *arg, size_t size);

#endif
