/* SPDX-License-Identifier: MIT */
/* bucket_options.h - the options that say how a bucket is reached */
#ifndef BUCKET_OPTIONS_H
#define BUCKET_OPTIONS_H

#include "bucket/s3_settings.h"
#include "cli/client/command.h"

/* Entries for a command's table of options. */
/* clang-format off */
#define BUCKET_OPTIONS \
	{"endpoint", "URL", "The S3 server, such as https://s3.example.org (default: AWS)"}, \
	{"region", "REGION", "The bucket's region"}, \
	{"ca-file", "FILE", "Verify the server with these CA certificates"}, \
	{"addressing", "auto|path|virtual", "Put the bucket's name in the path or in the host name"}, \
	{"profile", "NAME", "Use this profile of the AWS credentials file"}
/* clang-format on */

/* Collect the BUCKET_OPTIONS of a command line.  url is "s3://BUCKET/PREFIX". */
static inline struct s3_options bucket_options_of(const struct call *call, const char *url)
{
	return (struct s3_options){.url = url,
				   .endpoint = command_value(call, "endpoint"),
				   .region = command_value(call, "region"),
				   .ca_file = command_value(call, "ca-file"),
				   .addressing = command_value(call, "addressing"),
				   .profile = command_value(call, "profile")};
}

#endif
