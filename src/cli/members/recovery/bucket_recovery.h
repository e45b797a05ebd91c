/* SPDX-License-Identifier: MIT */
/* bucket_recovery.h - "peerfs recovery --restore --bucket": restore a folder without any member */
#ifndef BUCKET_RECOVERY_H
#define BUCKET_RECOVERY_H

#include "bucket/s3_settings.h"
#include "config/exits.h"

struct bucket_recovery {
	struct s3_options bucket;
	const char *file; /* with the recovery key; NULL or "-": standard input */
	const char *dir, *name; /* NULL: those of the folder */
	const char *store; /* or NULL */
	bool take_over, read_only;
	bool force; /* recover what is left of an incomplete log */
};

enum exits bucket_recovery_run(const struct bucket_recovery *given);

#endif
