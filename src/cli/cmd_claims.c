// SPDX-License-Identifier: MIT
/* cmd_claims.c - the commands that reserve a file for one device */
#include "cli/contents/claiming.h"
#include "cli/families.h"

static const struct command_option claim_options[] = {
	{"timeout", "DURATION", "Wait this long for the file, then give up with exit code 7"},
	{"via", "DEVICE", "Require the confirmation of this computer instead of a majority"},
	{0},
};

static const struct command_option release_options[] = {
	{"force", NULL, "End every claim on the file, also that of another computer"},
	{0},
};

const struct command cmd_claims_commands[] = {
	{
		.name = "claim",
		.arguments = "PATH [PROGRAM...]",
		.usage = "PATH [OPTIONS] [-- PROGRAM...]",
		.summary = "Make a file read-only on all other computers",
		.details = "The claim lasts until you release it. Offline, it succeeds and names "
			   "the computers that it could not ask.\n"
			   "With -- and a program, wait until the file is free, run the program, "
			   "release the file, and return the program's status. This fails unless "
			   "more than half of the writers confirm, or the computer that every job "
			   "names with --via.",
		.example = "peerfs claim plan.dwg\n"
			   "peerfs claim results.csv --via nas -- sh -c './job >>results.csv'",
		.options = claim_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.run = claiming_claim,
	},
	{
		.name = "release",
		.arguments = "PATH",
		.summary = "End the claim on a file",
		.example = "peerfs release plan.dwg",
		.options = release_options,
		.accepts_bytes = true,
		.paths_may_be_gone = true,
		.run = claiming_release,
	},
	{
		.name = "claims",
		.arguments = "[FOLDER]",
		.summary = "List the claimed files",
		.example = "peerfs claims",
		.run = claiming_list,
	},
	{0},
};
