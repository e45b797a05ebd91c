/* SPDX-License-Identifier: MIT */
/* adopt_gitignore.h - propose ignore rules for the directories of build tools */
#ifndef ADOPT_GITIGNORE_H
#define ADOPT_GITIGNORE_H

#include "base/wr.h"
#include "config/exits.h"

/* Each entry is a name, such as "node_modules", or a path from the top, such as "/app/env". */
struct adopt_paths {
	struct wr text; /* NUL-terminated entries, one after another */
	uint64_t count;
};

struct adopt_proposal {
	struct adopt_paths
		ignored; /* a tool can make these again, so they are ignored by default */
	struct adopt_paths listed; /* git ignores these too, but they may hold results */
	struct adopt_paths kept; /* these have an ignored name, but may be somebody's work */
	struct adopt_paths needing_rules; /* the ignored ones that the built-in rule leaves out */
	struct adopt_paths built_in; /* the paths of the others */
};

enum adopt_ignoring {
	ADOPT_IGNORE_NONE,
	ADOPT_IGNORE_TOOLS, /* the default */
	ADOPT_IGNORE_LISTED, /* the tools' directories, and the listed ones */
};

/* Examine the directories below dir that its rules do not ignore yet.  This prints and changes
 * nothing.  Release the result with adopt_gitignore_fini(). */
void adopt_gitignore_find(const char *dir, struct adopt_proposal *ret);
void adopt_gitignore_fini(struct adopt_proposal *p);

/* Return true if an open directory has a name such as "build", but no sign that a tool has made
 * all of it. */
bool adopt_gitignore_may_hold_results(int dir, const char *name);

/* Add the chosen rules to the files of rules in dir.  A failure is reported to the user. */
enum exits adopt_gitignore_apply(const char *dir, const struct adopt_proposal *p,
				 enum adopt_ignoring what, bool is_new_folder);

/* Find the directories, show them, and ask which to ignore.  This needs a terminal. */
enum exits adopt_gitignore_offer(const char *dir, bool is_new_folder);

#endif
