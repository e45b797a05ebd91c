/* SPDX-License-Identifier: MIT */
/*
 * exchange_survey.h - judge each path of a directory once, as a new share would
 *
 * A link to the directory uses this, so that it gives nothing that a guest would not get.
 */
#ifndef PEERFS_EXCHANGE_SURVEY_H
#define PEERFS_EXCHANGE_SURVEY_H

#include "cli/exchange/exchange_private.h"

struct exchange_survey {
	const char *folder, *folder_id, *directory_id; /* as the daemon gives them */
	void *arg;
	/* The path is relative to the directory. */
	void (*visit)(void *arg, const char *path, enum exchange_privacy why);
};

/* Visit all paths below the directory.  Returns false if the daemon cannot list them.  Several
 * threads may call this at once. */
bool exchange_survey_run(const struct exchange_survey *survey);

#endif
