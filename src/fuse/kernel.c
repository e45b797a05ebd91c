// SPDX-License-Identifier: MIT
/* kernel.c - see kernel.h */
#include "fuse/kernel.h"
#include <stdlib.h>
#include <sys/utsname.h>

#define RELEASE(major, minor) (1000UL * (major) + (minor))

bool kernel_invalidates_negative_dentries(void)
{
	struct utsname system;
	char *end;

	if (uname(&system) < 0)
		return false;
	const unsigned long major = strtoul(system.release, &end, 10);

	if (*end != '.')
		return false;
	const unsigned long release = RELEASE(major, strtoul(end + 1, NULL, 10));

	return release < RELEASE(6, 19) || release > RELEASE(7, 1);
}
