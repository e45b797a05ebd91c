/* SPDX-License-Identifier: MIT */
/*
 * share_copy.h - choose the place of the new folder, create it and fill it
 *
 * I1  The original is only read.
 * I2  The record exists before the first file, and is finished only when all files are durable.
 * I3  The ignore rules apply before the first file is copied.
 * I4  A later run removes only what an earlier one has copied, and nobody has changed since.
 *
 * These functions report their errors.
 */
#ifndef PEERFS_SHARE_COPY_H
#define PEERFS_SHARE_COPY_H

#include "cli/members/share/share_survey.h"
#include "config/conf.h"
#include "config/exits.h"

struct share_copy {
	struct share_tree original;
	const char *origin; /* as in share_record.h */
	const struct share_survey *survey; /* that the user has seen */
	char name[CONF_FOLDER_NAME_MAX + 1], dir[PATHS_MAX]; /* of the new folder */
	char taken[PATHS_MAX]; /* the place that it would have got if that were free, or "" */
};

/* Propose copy->name and copy->dir.  others is an array of the names that other copies get. */
enum exits share_copy_propose(struct share_copy *copy, const json_t *others);

/* Fail if the copy does not fit the disk that its store would be on. */
enum exits share_copy_check_space(const struct share_copy *copy);

/* Create and fill the folder, by the plan of "create".  The user can change its name and place
 * there, unless the plan takes its defaults. */
enum exits share_copy_create(struct share_copy *copy, bool takes_defaults);

/* Finish the folder copy->name, and the rest of its plan. */
enum exits share_copy_resume(struct share_copy *copy);

#endif
