/* SPDX-License-Identifier: MIT */
/*
 * rules.h - the ignore rules of a mount, as its two files have them now
 *
 * Any thread, without the lock of the trees.
 */
#ifndef RULES_H
#define RULES_H

#include "fuse/ignore/trees.h"

#define RULES_SHARED ".peerfsignore" /* in the root; never ignored */
#define RULES_LOCAL TREES_OWN_NAME /* likewise; always ignored, and it has the last word */
#define RULES_ERROR_MAX 200
#define RULES_WAIT_MS                                                                              \
	2000 /* for contents of the first that are elsewhere, once for each version                \
	      */

struct rules;
enum err rules_new(struct trees *t, struct host *shared, struct rules **ret) MUST_USE;
void rules_free(struct rules *r); /* accepts NULL */
/* Under the lock of the shared host: its tree has changed. */
void rules_changed(struct rules *r, const struct change *c);

bool rules_are_there(struct rules *r); /* any at all, at the last ruling or change by others */

/* Write why one of the two files does not apply in full to ret, or "" if both do.  It does not wait
 * for contents that are on another device. */
void rules_error(struct rules *r, char ret[RULES_ERROR_MAX]);

struct ruling {
	bool ignored;
	bool fixed; /* it is one of the two files or a built-in name, whatever the rules say */
	const char *builtin; /* builtin_tree_rule(), or in rules_judge() also builtin_rule() */
	bool trash; /* it is in the trash, where a renamed entry stays shared or ignored */
	uint64_t edition; /* a hash of both files */
	bool any; /* there are rules at all */
	bool behind; /* the contents of RULES_SHARED cannot be read: an earlier version counts */
	const char *file; /* static: with the line that decides; NULL: none does */
	uint32_t line;
	char pattern[NAME_BYTES_MAX + 1]; /* cut if longer */
};
/* Where a new name in dir goes; name.len 0: of dir itself.  ERR_NOENT: dir is not shown; ERR_NOMEM.
 */
enum err rules_judge(struct rules *r, struct inode_id dir, struct bytes name, bool is_dir,
		     struct ruling *ret) MUST_USE;
/* Of a path as ignore_match() takes it, which need not lead anywhere.  With is_new, a repository
 * that is shared stays so, as for rules_judge(). */
void rules_judge_path(struct rules *r, struct bytes path, bool is_dir, bool is_new,
		      struct ruling *ret);

#endif
