/* SPDX-License-Identifier: MIT */
/*
 * exchange_survey.h - judge each path of a directory once, as a new share would
 *
 * A link to the directory uses this, so that it gives nothing that a guest would not get.  So do
 * the questions of an invitation.
 */
#ifndef PEERFS_EXCHANGE_SURVEY_H
#define PEERFS_EXCHANGE_SURVEY_H

#include "exchange/exchange_private.h"

struct exchange_survey {
	const char *folder, *folder_id, *directory_id; /* as the daemon gives them */
	void *arg;
	/* The path is relative to the directory. */
	void (*visit)(void *arg, const char *path, const struct exchange_entry *entry,
		      enum exchange_privacy why);
	const char *directory; /* its path in the folder, if directory_id is NULL */
	const char *released; /* a path to judge as if an admin had released it, or NULL */
};

/* Visit all paths below the directory, except the contents of repositories.  Returns false if the
 * daemon cannot list them.  Several threads may call this at once. */
bool exchange_survey_run(const struct exchange_survey *survey);

#endif
