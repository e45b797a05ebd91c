/* SPDX-License-Identifier: MIT */
/* advice.h - an error message whose parts can be shown separately */
#ifndef ADVICE_H
#define ADVICE_H

#include <stdio.h>

struct advice { /* all but the cause may be NULL */
	const char *cause; /* without a full stop */
	const char *detail; /* in full sentences */
	const char *label, *command; /* the fix, such as "Run as root" and "modprobe fuse" */
};

/* Write the parts as one message. */
static inline void advice_join(const struct advice *a, char *text, size_t size)
{
	const int len = snprintf(text, size, "%s%s%s", a->cause, a->detail ? ". " : "",
				 a->detail ? a->detail : "");

	if (a->command && (size_t)len < size)
		(void)snprintf(text + len, size - (size_t)len, "%s %s: %s", a->detail ? "" : ".",
			       a->label, a->command);
}

#endif
