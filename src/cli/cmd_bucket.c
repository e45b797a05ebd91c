// SPDX-License-Identifier: MIT
/* cmd_bucket.c - the commands that keep a folder's contents in an S3 bucket */
#include "cli/bucket/bucket_options.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/bucket/bucket_set.h"
#include "cli/bucket/bucket_unset.h"
#include "cli/families.h"

static enum exits run_set(const struct call *call)
{
	const struct s3_options options = bucket_options_of(call, call->args[1]);

	return bucket_set(call->args[0], &options, command_flag(call, "take-over"));
}

static enum exits run_status(const struct call *call)
{
	return bucket_progress_show(command_arg(call, 0));
}

static enum exits run_wait(const struct call *call)
{
	return bucket_progress_wait(command_arg(call, 0), command_value(call, "timeout"));
}

static enum exits run_unset(const struct call *call)
{
	return bucket_unset(call->args[0]);
}

static const struct command_option set_options[] = {
	BUCKET_OPTIONS,
	{"take-over", NULL, "Use a prefix that another computer of this folder has claimed"},
	{0},
};

static const struct command_option wait_options[] = {
	{"timeout", "DURATION", "Give up after this time, such as 90s or 1h30m, with exit code 7"},
	{0},
};

const struct command cmd_bucket_commands[] = {
	{
		.name = "bucket set",
		.arguments = "FOLDER s3://BUCKET/PREFIX",
		.summary = "Store a full copy or a helper's contents in an S3 bucket",
		.details =
			"The contents are encrypted, and move in the background. The local disk "
			"becomes a cache of cache_size.\n"
			"The credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
			"from ~/.aws/credentials, and are saved. To renew them, repeat the "
			"command.",
		.example = "peerfs bucket set docs s3://studio/docs --region eu-west-1\n"
			   "peerfs bucket set docs s3://studio/docs --endpoint https://s3.lan",
		.options = set_options,
		.run = run_set,
	},
	{
		.name = "bucket status",
		.arguments = "[FOLDER]",
		.summary = "Show the progress and usage of buckets",
		.example = "peerfs bucket status docs",
		.run = run_status,
	},
	{
		.name = "bucket wait",
		.arguments = "[FOLDER]",
		.summary = "Wait until everything is in the bucket",
		.details = "This covers all contents and changes that this computer has, and the "
			   "files that it is still fetching for its full copy.",
		.example = "peerfs bucket wait docs --timeout 1h",
		.options = wait_options,
		.run = run_wait,
	},
	{
		.name = "bucket unset",
		.arguments = "FOLDER",
		.summary = "Bring the contents back and stop using the bucket",
		.details = "Afterwards this computer's objects and the saved credentials are "
			   "deleted. If you interrupt the command, the daemon continues. To "
			   "cancel, run \"peerfs bucket set\" again.",
		.example = "peerfs bucket unset docs",
		.run = run_unset,
	},
	{0},
};
