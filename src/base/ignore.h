/* SPDX-License-Identifier: MIT */
/* ignore.h - lists of patterns as gitignore(5) has them, and the paths that they match */
#ifndef IGNORE_H
#define IGNORE_H

#include "base/wr.h"
#include <stdbool.h>

#define IGNORE_FILE_NAME ".peerfsignore"
#define IGNORE_BYTES_MAX 65536 /* of a file: the lines after that do not count */

struct ignore;
/* Parse a file in any encoding that base/text.h knows.  The rules that can be understood apply even
 * if others cannot.  Returns NULL if there is no memory. */
struct ignore *ignore_parse(struct bytes file);
/* Return why some or all of the file was not understood, or "".  It accepts NULL. */
const char *ignore_problem(const struct ignore *l);
void ignore_free(struct ignore *l); /* accepts NULL */
bool ignore_is_empty(const struct ignore *l); /* accepts NULL */

/* Get the pattern with this index as it is written, borrowed from l.  Returns false at the end. */
bool ignore_pattern_at(const struct ignore *l, uint32_t index, struct bytes *ret);

/* Return the first line that starts with the folder's mount point, as a path from a file manager
 * does, or 0.  It accepts a list that is NULL. */
uint32_t ignore_find_full_path(const struct ignore *l, const char *mount);

/* Append a pattern that matches a path literally.  "?" stands for a byte that no line can have. */
void ignore_escape(struct wr *to, const char *path);

struct ignore_match { /* the line that decides */
	uint32_t layer, line; /* from 0; from 1, and 0 if none does */
	struct bytes pattern; /* as written; borrowed from its list */
	size_t name_at; /* where the last tested name starts; no directory above it is ignored */
};
/*
 * Whether a path is ignored: by the last line that matches it, or because a directory above it is.
 * path: its names, each with a NUL behind it.  The list may be NULL.  The work is polynomial in the
 * lengths of pattern and path.
 */
bool ignore_match(struct ignore *list, struct bytes path, bool is_dir, struct ignore_match *ret);

/* Return true if a list still ignores each path below a directory after that has moved.  The paths
 * are as for ignore_match(), or empty where the list does not apply.  In doubt it returns false. */
bool ignore_survives_move(const struct ignore *list, struct bytes from, struct bytes to);

/* A list with the directory that its patterns are relative to.  It applies only below that. */
struct ignore_layer {
	struct ignore *list; /* may be NULL */
	size_t dir_len; /* the directory is at the first dir_len bytes of the path; 0: the top */
};
struct ignore_layers {
	const struct ignore_layer *at; /* a later one takes precedence */
	uint32_t count;
};

/* Match like ignore_match(), by the last layer that has a line for a name.  The directories in the
 * first skip bytes of the path are known not to be ignored.  At least one name must follow them. */
bool ignore_match_after(struct ignore_layers layers, struct bytes path, size_t skip, bool is_dir,
			struct ignore_match *ret);
/* The same, but only with the lines that name the directory that ends at skip, and a path in it. */
bool ignore_match_inside(struct ignore_layers layers, struct bytes path, size_t skip, bool is_dir,
			 struct ignore_match *ret);

#endif
