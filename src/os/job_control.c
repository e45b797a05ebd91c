// SPDX-License-Identifier: MIT
/*
 * job_control.c - find out whether an interactive shell has started this process
 *
 * The group of a command says nothing under sudo.  With use_pty, sudo makes every command a group
 * leader, and without it none.  The shell has started the outermost sudo process, so the group of
 * that one decides.
 */
#include "os/job_control.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Return the parent of a sudo process.  Returns 0 for any other process, or a hidden one. */
static pid_t parent_of_sudo(pid_t pid)
{
	char path[32], prefix[32], text[64] = "";

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	(void)snprintf(prefix, sizeof(prefix), "%d (sudo) ", pid);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return 0;
	if (strncmp(text, prefix, strlen(prefix)) != 0)
		return 0;
	/* The letter of the state comes first. */
	return (pid_t)strtol(text + strlen(prefix) + 1, NULL, 10);
}

bool job_control_is_leader(void)
{
	pid_t started = getpid(), parent = getppid();

	for (pid_t next; (next = parent_of_sudo(parent)) > 0; parent = next)
		started = parent;
	return getpgid(started) == started;
}
