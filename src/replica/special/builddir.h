/* SPDX-License-Identifier: MIT */
/*
 * builddir.h - decide whether a directory is build output, which stays on its device
 *
 * Two computers that build one project write different files under the same names, so sharing them
 * only causes conflicts.  But a local directory gets no second copy, and git also ignores data and
 * models.  So .gitignore alone never decides: the name must be a tool's, too.
 */
#ifndef PEERFS_BUILDDIR_H
#define PEERFS_BUILDDIR_H

#include "base/bytes.h"

/* How much a directory's name says.  Each kind needs more evidence than the one before it. */
enum builddir_name {
	BUILDDIR_NAME_NONE, /* people keep work there, as in "out" or "vendor" */
	BUILDDIR_NAME_CERTAIN, /* such as "node_modules" */
	BUILDDIR_NAME_CACHE, /* such as ".gradle": git must ignore it */
	BUILDDIR_NAME_OUTPUT, /* such as "build": a build file must be beside it, too */
};

enum builddir_name builddir_name_of(struct bytes name);

/* Return the length of a path with slashes up to the end of its first directory that has a tool's
 * name, or 0.  The last name counts only if a slash follows it. */
size_t builddir_first_in(struct bytes path);

/* Return the name of a build system's main file, such as "Cargo.toml", or NULL after the last. */
const char *builddir_build_file(size_t index);

enum builddir_state {
	BUILDDIR_NEW, /* it does not exist */
	BUILDDIR_IS_SHARED,
	BUILDDIR_IS_IGNORED, /* for any other reason than this rule */
	BUILDDIR_WAS_DECIDED, /* this rule kept it local when it was made */
};

struct builddir_facts {
	enum builddir_name name;
	enum builddir_state state;
	bool is_in_work_tree; /* of a repository whose git directory is in the folder */
	bool is_ignored_by_git;
	bool has_build_file; /* beside it */
};

enum builddir_verdict {
	BUILDDIR_LOCAL,
	BUILDDIR_OTHER_NAME,
	BUILDDIR_ALREADY_SHARED,
	BUILDDIR_NO_WORK_TREE,
	BUILDDIR_NOT_IGNORED_BY_GIT,
	BUILDDIR_NO_BUILD_FILE,
};

/* Return BUILDDIR_LOCAL, or the reason why the rule does not apply.  The caller makes an exception
 * for the files that git tracks. */
enum builddir_verdict builddir_decide(const struct builddir_facts *facts);

#endif
