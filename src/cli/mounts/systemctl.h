/* SPDX-License-Identifier: MIT */
/* systemctl.h - run "systemctl --user" */
#ifndef SYSTEMCTL_H
#define SYSTEMCTL_H

#include "os/paths.h"

struct systemctl_output {
	char text[PATHS_MAX]; /* the first line of its standard output and standard error */
};

/* Run systemctl with up to five arguments, which end in NULL.  Returns true if it succeeded. */
bool systemctl(struct systemctl_output *ret, ...) __attribute__((sentinel));

#endif
