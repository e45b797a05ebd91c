// SPDX-License-Identifier: MIT
/* peerfs-s3.c - the program that talks to an S3 server for the daemon */
#include "bin/companion_main.h"
#include "bucket/s3_protocol.h"
#include "bucket/s3_settings.h"
#include "s3/worker.h"
#include <sys/socket.h>

static_assert(S3_SETTINGS_WHY <= COMPANION_WHY, "one buffer takes both kinds of message");

static enum err check_settings(const char *dir, char why[COMPANION_WHY])
{
	struct s3_settings settings;
	const enum err e = s3_settings_load(dir, &settings, why);

	s3_settings_fini(&settings);
	return e;
}

int main(int argc, char **argv)
{
	static const struct companion_program program = {.name = "peerfs-s3",
							 .socket = S3_PROTOCOL_SOCKET,
							 .socket_type = SOCK_STREAM,
							 .needed_file = S3_SETTINGS_FILE,
							 .prepare = check_settings,
							 .run_worker = worker_run};

	return companion_main(&program,
			      "Connects the daemon to the bucket that DIR/settings describes.",
			      argc, argv);
}
