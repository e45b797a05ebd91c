/* SPDX-License-Identifier: MIT */
/* past_files.h - visit the files that were below a directory at a moment */
#ifndef PEERFS_PAST_FILES_H
#define PEERFS_PAST_FILES_H

#include "replica/plans/plan_context.h"
#include "replica/tree/query/past.h"

/* Check one file.  Any error except ERR_NOENT ends the walk. */
typedef enum err past_files_check(struct node *n, struct inode_id file, uint64_t moment);

/* Check each file, and let other steps run in between.  Returns the first error of a check, or
 * that of the walk. */
enum err past_files_walk(const struct plan_context *cx, const struct past_dir *dir, uint64_t moment,
			 past_files_check *check) MUST_USE;

#endif
