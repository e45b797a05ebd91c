/* SPDX-License-Identifier: MIT */
/*
 * gitwork.h - read the ignore rules, the index and HEAD of git's work trees
 *
 * git itself is not asked: the daemon runs no program, and the exchange has no mount.  The caller
 * supplies functions that find and read a file instead.  A path has slashes, and is relative to the
 * root of a folder, whose own path is "".  An absolute path names a file outside the folder.
 *
 * A file that cannot be read, or a lack of memory, sets has_failed.  The answer is then given as if
 * that file did not exist, and the caller decides whether it may rely on it.
 */
#ifndef PEERFS_GITWORK_H
#define PEERFS_GITWORK_H

#include "base/ids.h"
#include "base/ignore.h"
#include "codec/gitindex.h"

#define GITWORK_IGNORE_NAME ".gitignore"

enum gitwork_type : uint8_t { GITWORK_ABSENT, GITWORK_FILE, GITWORK_DIR, GITWORK_OTHER };

struct gitwork_entry {
	enum gitwork_type type;
	struct inode_id id;
	struct dot version; /* Results are cached until this or the id changes. */
	uint64_t size;
};

struct gitwork_files { /* The functions return false after a failure. */
	void *arg;
	bool (*find)(void *arg, struct bytes path, struct gitwork_entry *ret);
	bool (*read)(void *arg, struct bytes path, struct wr *to);
	/* Append the value of core.excludesFile, if the text of a repository's config sets it.
	 * Without this function, that setting does not count. */
	bool (*find_excludes)(struct bytes config, struct wr *to);
};

struct gitwork { /* The caller sets the first three fields, and zeroes the others. */
	struct gitwork_files files;
	const char *mount; /* where the folder is mounted, or NULL */
	struct ignore *global; /* the user's global excludes, or NULL */

	bool has_failed;
	struct map *lists, *indexes, *excludes; /* private caches */
};
#define auto_gitwork __attribute__((cleanup(gitwork_clear))) struct gitwork

/* Free the caches.  The struct stays usable. */
void gitwork_clear(struct gitwork *git);

/* Begin a new question: reset has_failed, and end the life of the lists that were returned. */
void gitwork_begin(struct gitwork *git);

/* ---- files ---- */

/* Describe the entry at a path below a directory.  The path may be "". */
struct gitwork_entry gitwork_find(struct gitwork *git, struct bytes dir, const char *path);

/* Append the contents of such an entry.  Returns false unless it is a file that can be read. */
bool gitwork_read(struct gitwork *git, struct bytes dir, const char *path, struct wr *to);

/* ---- repositories ---- */

/* Find the nearest work tree at or above a directory.  *ret is a prefix of dir. */
bool gitwork_find_top(struct gitwork *git, struct bytes dir, struct bytes *ret);

/* Write the path of a work tree's git directory into an empty buffer.  Returns false if there is
 * none, or if its place is unknown. */
bool gitwork_find_git_dir(struct gitwork *git, struct bytes top, struct wr *ret);

/* Append the ref that HEAD names, or nothing if it is detached.  Returns false without a HEAD. */
bool gitwork_read_head(struct gitwork *git, struct bytes git_dir, struct wr *to);

/* Visit each entry of the index, including those in the shared part of a split index.  Returns
 * false, without any visit, if the index is missing, damaged or unreadable. */
bool gitwork_each_tracked(struct gitwork *git, struct bytes git_dir, gitindex_visit *visit,
			  void *arg);

/* Return true if the nearest work tree above a path tracks it, or a file below it. */
bool gitwork_tracks(struct gitwork *git, struct bytes path);

/* ---- ignore rules ---- */

/* Write the path of a repository's own core.excludesFile into an empty buffer.  Returns false if
 * it has none. */
bool gitwork_find_excludes(struct gitwork *git, struct bytes top, struct wr *ret);

struct gitwork_rules { /* the lists that apply to one path */
	struct ignore_layer *layers; /* The caller may replace their lists. */
	uint32_t count;
	uint32_t first_file; /* From this layer on, there is one for each directory. */
	struct wr names; /* the path as ignore.h takes it */
	size_t skip;
};
#define auto_gitwork_rules __attribute__((cleanup(gitwork_rules_fini))) struct gitwork_rules

/* Load the rule files of one name, from a directory down to the parent of a path.  from is a
 * prefix of the path.  For GITWORK_IGNORE_NAME at the top of a work tree, the excludes come first.
 */
struct gitwork_rules gitwork_load_rules(struct gitwork *git, struct bytes path, struct bytes from,
					const char *name);
void gitwork_rules_fini(struct gitwork_rules *rules);

/* Return true if the rules ignore their path, or a directory above it that is below "from". */
bool gitwork_match(const struct gitwork_rules *rules, bool is_dir, struct ignore_match *ret);

/* Return the list for a text that is in no file, or NULL.  A key always has the same text. */
struct ignore *gitwork_parse_rules(struct gitwork *git, struct bytes key, struct bytes text);

#endif
