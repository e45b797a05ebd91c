/* SPDX-License-Identifier: MIT */
/*
 * adopt_rules.h - keep entries ignored when adoption gives them another path
 *
 * The rules for new paths apply to this device only.  Functions return false if the rules cannot be
 * read, written or applied.  root is the directory that has the files of rules.
 */
#ifndef ADOPT_RULES_H
#define ADOPT_RULES_H

#include "base/wr.h"

struct adopt_rules { /* zeroed: not read yet */
	struct ignore *lists[2];
};
void adopt_rules_fini(struct adopt_rules *r);

/* Append the lines of a file of rules to *ret, as UTF-8.  A file that does not exist has none. */
bool adopt_rules_read(int root, const char *name, struct wr *ret);

/* The same for a file that is open. */
bool adopt_rules_read_open(int fd, struct wr *ret);

/* Add lines to a file of rules, durably. */
bool adopt_rules_append(int root, const char *name, const struct wr *lines);

/* Return true if only the shared rules of a source keep its files out of the folder at root. */
bool adopt_rules_differ(int source, int root);

/* Move the shared rules of a source to the start of its local ones, so that the same files stay
 * ignored. */
bool adopt_rules_make_local(int source);

/* Append a line to *lines that matches the directory at "/PATH", or all that are called "NAME". */
void adopt_rules_put_dir(struct wr *lines, const char *path);

/* Append a line that matches one path, which is relative to the root. */
void adopt_rules_put_path(struct wr *lines, const char *path);

/* Return true if the rules ignore an entry. */
bool adopt_rules_ignore(struct adopt_rules *r, int root, const char *path, bool is_dir);

/* Repeat the rules that begin with the path of a directory for its new path. */
bool adopt_rules_repeat(struct adopt_rules *r, int root, const char *path, const char *new_path);

/* Add a rule for new_path if path is ignored and new_path is not. */
bool adopt_rules_protect(struct adopt_rules *r, int root, const char *path, const char *new_path,
			 bool is_dir);

#endif
