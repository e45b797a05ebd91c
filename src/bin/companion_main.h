/* SPDX-License-Identifier: MIT */
/* companion_main.h - the main process of peerfs-s3 and peerfs-reach */
#ifndef COMPANION_MAIN_H
#define COMPANION_MAIN_H

#include "os/companion.h"

struct companion_program {
	const char *name;
	const char *socket; /* the name in the directory */
	int socket_type;
	const char *needed_file; /* the program ends when this is removed from the directory */
	/* Check or create the directory.  A failure writes a message for the user to why. */
	enum err (*prepare)(const char *dir, char why[COMPANION_WHY]);
	/* Serve the listening socket in the working directory, and exit.  dir is for messages. */
	void (*run_worker)(int listener, const char *dir);
};

/* Run the program, and return its exit status.  summary is one line for --help. */
int companion_main(const struct companion_program *program, const char *summary, int argc,
		   char **argv);

#endif
