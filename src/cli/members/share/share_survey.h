/* SPDX-License-Identifier: MIT */
/*
 * share_survey.h - find the files that a copy gets, and those that it leaves out
 *
 * A copy gets no repository, no trash, no untracked .env file, nothing that git ignores, and
 * nothing that peerfs ignores.  A file that git tracks goes in even if a rule of git's matches it.
 */
#ifndef PEERFS_SHARE_SURVEY_H
#define PEERFS_SHARE_SURVEY_H

#include "base/map.h"
#include "base/wr.h"
#include "os/paths.h"
#include <jansson.h>

#define SHARE_SURVEY_EXAMPLES 3

/* A member of the original folder could read these. */
enum share_kind { SHARE_REPOSITORY, SHARE_ENV, SHARE_GIT_IGNORED, SHARE_TRASHED, SHARE_KINDS };

enum share_purpose {
	SHARE_FOR_DISPLAY, /* much faster, but it may take a new ignored file for a shared one */
	SHARE_FOR_COPY,
};

struct share_tree {
	const char *mount; /* of the folder */
	const char *dir; /* the mount point, or a real path below it */
	const struct map *copied; /* if the folder is a copy, the keys of its record; or NULL */
};

struct share_survey {
	struct share_tally {
		uint64_t count;
		json_t *names; /* the first paths */
	} left_out[SHARE_KINDS];
	struct map *paths, *keys; /* of the entries to copy; keys as in share_record.h */
	uint64_t files, bytes;
	struct wr rules; /* the top rule file of the copy */
	struct wr local_rules; /* its rules for this device alone */
	char problem[PATHS_MAX + 512]; /* why the result is incomplete, or "" */
};

/* Walk a tree.  This prints and changes nothing.  Release the result with share_survey_fini(). */
void share_survey_take(const struct share_tree *tree, enum share_purpose purpose,
		       struct share_survey *ret);
void share_survey_fini(struct share_survey *survey);

#endif
