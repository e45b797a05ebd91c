/* SPDX-License-Identifier: MIT */
/*
 * share_survey.h - count the files that a guest gets, and find those that only a member gets
 *
 * The result is for the questions of an invitation.  The exchange judges each path, so a guest gets
 * what the questions have said.
 */
#ifndef PEERFS_SHARE_SURVEY_H
#define PEERFS_SHARE_SURVEY_H

#include "os/paths.h"
#include <jansson.h>
#include <stdint.h>

#define SHARE_SURVEY_EXAMPLES 3

/* A member of the original folder could read these. */
enum share_kind { SHARE_REPOSITORY, SHARE_ENV, SHARE_GIT_IGNORED, SHARE_TRASHED, SHARE_KINDS };

struct share_survey {
	struct share_tally {
		uint64_t count;
		json_t *names; /* the first paths */
	} left_out[SHARE_KINDS];
	uint64_t files, bytes;
	char problem[PATHS_MAX + 512]; /* why the result is incomplete, or "" */
};

/* Survey a folder of the status.  dir is a real path at or below its mount point, or "" for the
 * whole folder.  This prints and changes nothing.  Release the result with share_survey_fini(). */
void share_survey_take(const json_t *folder, const char *dir, struct share_survey *ret);
void share_survey_fini(struct share_survey *survey);

#endif
