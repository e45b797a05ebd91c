/* SPDX-License-Identifier: MIT */
/*
 * holding.h - the view as those see it who hold contents: files with all their versions, and the
 * directories that they are in
 *
 * Nothing is left out because it is hidden behind an equal, and no directories are united: what is
 * hidden can come to light by a record about something else.  Errors are ERR_NOMEM and ERR_IO, but
 * for those named.
 */
#ifndef HOLDING_H
#define HOLDING_H

#include "replica/tree/view/view.h"

#define HOLDING_DEPTH_MAX                                                                          \
	(4 * VIEW_DEPTH_MAX) /* directories that are climbed, for all names of a file */

struct holding_file { /* zeroed, or used before */
	struct inode_id id;
	int64_t wall_ms; /* of the latest record about it */
	struct wr versions; /* each: length u32, manifest; none that is inline */
};
/* ERR_ISDIR; ERR_NOENT: it is no file, or has no name. */
enum err holding_file(struct view *v, struct inode_id id, struct holding_file *ret) MUST_USE;
/* The inode behind *id, of all that are known; {0, 0}: the first.  ERR_NOENT at the end. */
enum err holding_next(struct view *v, struct inode_id *id) MUST_USE;
/* Find the next of all directories except the root.  *at is empty at first.  ERR_NOENT at the end.
 */
enum err holding_next_dir(struct view *v, struct wr *at, struct inode_id *ret) MUST_USE;
/* The next of all that stands in a directory; *at is empty at first.  ERR_NOENT at the end. */
enum err holding_child(struct view *v, struct inode_id dir, struct wr *at,
		       struct inode_id *ret) MUST_USE;
/* The k-th of the directories that are shown as that one, from 0; false: no more. */
bool holding_part(struct view *v, struct inode_id dir, uint32_t k, struct inode_id *ret);

/* The k-th name of a file, from 0: its directory, and the hash of the name.  False: no more. */
bool holding_place(struct view *v, struct inode_id file, uint32_t k, struct inode_id *dir,
		   struct hash *name);

/* Return true if the history has a version of a file that is not inline, or an entry that was
 * removed from a directory.  In doubt it has. */
bool holding_has_history(struct view *v, struct inode_id id);

enum holding_word { HOLDING_SILENT, HOLDING_YES, HOLDING_NO };
struct holding_rule { /* what is said of files and directories: the nearest word counts */
	enum holding_word (*of)(void *arg, struct inode_id id); /* NULL: yes, of the root alone */
	void *arg;
};
/* Whether the rule says yes of a directory, or of a file by any of its names; in doubt it does. */
bool holding_is_under(struct view *v, struct inode_id id, const struct holding_rule *r);
/* Return true if the rule says nothing of a directory, but yes of a directory *former that had its
 * path.  That one has been removed, or was moved away after moved_since_ms. */
bool holding_replaces(struct view *v, struct inode_id dir, const struct holding_rule *r,
		      int64_t moved_since_ms, struct inode_id *former);
/*
 * Whether whoever had applied just vec, which is applied here, had this file with the same
 * versions, and under that rule; in doubt not.
 */
bool holding_was_under(struct view *v, struct inode_id id, const struct holding_rule *r,
		       const struct vector *vec);
/* Whether a file has been outside the rule ever since the timestamp t; in doubt not. */
bool holding_stayed_outside(struct view *v, struct inode_id id, const struct holding_rule *r,
			    uint64_t t);

#endif
