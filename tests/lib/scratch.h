/* SPDX-License-Identifier: MIT */
/* scratch.h - a directory that lives as long as a test program, as its group's setup and teardown
 */
#ifndef SCRATCH_H
#define SCRATCH_H

#include "os/report.h"
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static char top[] = "/tmp/peerfs-test-XXXXXX";

static inline int scratch_make(void **state)
{
	(void)state;
	report_level(REPORT_ERROR);
	return mkdtemp(top) ? 0 : -1;
}

static inline int scratch_remove(void **state)
{
	pid_t pid = fork();

	(void)state;
	if (pid == 0) {
		(void)execlp("rm", "rm", "-rf", top, (char *)NULL);
		_exit(1);
	}
	return waitpid(pid, NULL, 0) == pid ? 0 : -1;
}

#endif
