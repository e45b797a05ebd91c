// SPDX-License-Identifier: MIT
/* s3_process.c - see s3_process.h */
#include "bucket/s3_process.h"
#include "os/program.h"

#define PROGRAM "peerfs-s3"

static enum err find_program(char ret[PATHS_MAX], char *why)
{
	if (program_find(PROGRAM, ret))
		return ERR_OK;
	return s3_why_fail(why, ERR_NOENT,
			   "a bucket needs the program " PROGRAM
			   ", which is not installed. Install the "
			   "package " PROGRAM ", or build peerfs with libcurl.");
}

enum err s3_process_check_installed(char why[S3_PROCESS_WHY])
{
	char path[PATHS_MAX];

	return find_program(path, why);
}

enum err s3_process_start(const char *dir, char why[S3_PROCESS_WHY])
{
	char path[PATHS_MAX], message[COMPANION_WHY];

	if (find_program(path, why))
		return ERR_NOENT;
	const enum err e = companion_start(path, dir, message);

	return e ? s3_why_fail(why, e, "%s", message) : ERR_OK;
}

bool s3_process_is_running(const char *dir)
{
	return companion_is_running(dir);
}

enum err s3_process_stop(const char *dir, char why[S3_PROCESS_WHY])
{
	char message[COMPANION_WHY];
	const enum err e = companion_stop(PROGRAM, dir, message);

	return e ? s3_why_fail(why, e, "%s", message) : ERR_OK;
}
