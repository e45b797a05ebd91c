// SPDX-License-Identifier: MIT
/* peerfs-reach.c - the program that finds and connects devices behind routers for the daemon */
#include "bin/companion_main.h"
#include "codec/reach_protocol.h"
#include "os/fdio.h"
#include "reach/reach_worker.h"
#include <sys/socket.h>
#include <sys/stat.h>

static enum err create_directory(const char *dir, char why[COMPANION_WHY])
{
	if (mkdir(dir, 0700) == 0 || errno == EEXIST)
		return ERR_OK;
	const int error = errno;

	(void)snprintf(why, COMPANION_WHY, "cannot create %s: %s", dir, strerror(error));
	return fdio_errno(error);
}

int main(int argc, char **argv)
{
	static const struct companion_program program = {.name = REACH_PROGRAM,
							 .socket = REACH_SOCKET,
							 .socket_type = SOCK_SEQPACKET,
							 .needed_file = REACH_SOCKET,
							 .prepare = create_directory,
							 .run_worker = reach_worker_run};

	return companion_main(&program, "Finds and connects computers that are behind routers.",
			      argc, argv);
}
