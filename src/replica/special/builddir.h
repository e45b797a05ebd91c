/* SPDX-License-Identifier: MIT */
/*
 * builddir.h - decide whether a directory is build output, which stays on its device
 *
 * Two computers that build one project write different files under the same names, so sharing them
 * only causes conflicts.  But a local directory gets no second copy, and git also ignores data and
 * models.  So .gitignore alone never decides: a tool must have chosen the name, and must
 * replace the whole directory.  People choose the name of CMake's "build", and save results there.
 */
#ifndef PEERFS_BUILDDIR_H
#define PEERFS_BUILDDIR_H

#include "base/bytes.h"

#define BUILDDIR_PNPM_STORE ".pnpm-store" /* pnpm keeps one at the top of each file system */

/* How much a directory's name says.  Each kind needs more evidence than the one before it. */
enum builddir_name {
	BUILDDIR_NAME_NONE, /* people keep work there, as in "out" or "vendor" */
	BUILDDIR_NAME_CERTAIN, /* such as "node_modules" */
	BUILDDIR_NAME_CACHE, /* such as ".gradle": git must ignore it */
	BUILDDIR_NAME_OUTPUT, /* such as "target": its tool's file must be beside it, too */
};

enum builddir_name builddir_name_of(struct bytes name);

/* Return true if only a tool uses a name, for a directory that it can make again by itself. */
bool builddir_is_cache(struct bytes name);

/* Return true if such a name needs no further evidence, even outside a work tree.  Others do:
 * ~/.gradle, for example, has settings. */
bool builddir_is_cache_anywhere(struct bytes name);

/* Return true for a cache that nobody edits.  People patch packages in "node_modules", and put keys
 * into the scripts of a virtual environment. */
bool builddir_is_disposable(struct bytes name);

/* Return the length of a path with slashes up to the end of its first directory that has a tool's
 * name, or 0.  The last name counts only if a slash follows it. */
size_t builddir_first_in(struct bytes path);

/* Do the same for the first directory whose name suggests a tool's output, such as "build-debug" or
 * "out".  That is enough for advice, but not to keep it local. */
size_t builddir_first_possible_in(struct bytes path);

/* Return true for the name of a tool's main file, such as "Cargo.toml". */
bool builddir_is_build_file(struct bytes name);

/* Return true if the directory that arg describes has an entry of this name. */
typedef bool builddir_has(const void *arg, const char *name);

/* Return true if a directory has the main file of a tool that makes a subdirectory of this name. */
bool builddir_has_build_file(struct bytes name, builddir_has *has, const void *arg);

/* Return true if a directory has the main file of any build tool, such as make or CMake. */
bool builddir_is_project(builddir_has *has, const void *arg);

enum builddir_state {
	BUILDDIR_NEW, /* it does not exist */
	BUILDDIR_IS_SHARED,
	BUILDDIR_IS_IGNORED, /* for any other reason than this rule */
	BUILDDIR_WAS_DECIDED, /* this rule kept it local when it was made */
	BUILDDIR_WAS_GUESSED, /* the wider rule of 0.10.0 did */
};

struct builddir_facts {
	enum builddir_name name;
	enum builddir_state state;
	bool is_in_work_tree; /* of a repository whose git directory is in the folder */
	bool is_ignored_by_git; /* by a rule for itself, and not for a directory above it */
	bool has_build_file; /* builddir_has_build_file() of its parent */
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

/* Adoption makes a directory under this name and renames it, so that it is not taken for a tool's.
 * No list of the history shows the name.  It has no dot, so that a rule for ".*" does not match. */
#define BUILDDIR_INTERIM_NAME "peerfs-adopt-new"

#endif
