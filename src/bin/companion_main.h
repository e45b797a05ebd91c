/* SPDX-License-Identifier: MIT */
/* companion_main.h - the options of peerfs-s3 and peerfs-reach, and how they detach */
#ifndef COMPANION_MAIN_H
#define COMPANION_MAIN_H

#include "os/supervisor.h"

/* Run the program, and return its exit status.  summary is one line for --help. */
int companion_main(const struct supervisor_program *program, const char *summary, int argc,
		   char **argv);

#endif
