/* SPDX-License-Identifier: MIT */
/*
 * unreadable.h - which file to name when current versions lack manifest nodes
 *
 * A round of garbage collection may find many such versions, but the reports name only one.  This
 * module chooses that version, and finds the file that shows it to the user.
 */
#ifndef UNREADABLE_H
#define UNREADABLE_H

#include "replica/tree/view/view.h"

struct unreadable { /* a current version that lacks a manifest node; all zeros: none */
	struct inode_id file;
	struct dot version;
	struct hash node;
	bool is_lost; /* no member had the node when the version was found */
};

/* Replace *chosen with *found, unless *chosen is the better one to report.  A lost version is
 * preferred, then one that is shown. */
void unreadable_choose(struct view *v, struct unreadable *chosen, const struct unreadable *found);
/*
 * Find the file or conflict copy that shows a version now.  If the version is hidden behind an
 * equal one, find that one's file and set *ret_is_hidden.  Returns false if the version is no
 * longer current, or if the index fails.
 */
bool unreadable_find(struct view *v, const struct unreadable *u, struct inode_id *ret,
		     bool *ret_is_hidden);
/* Return the file or conflict copy that shows a lost version.  Returns zeros if the version is not
 * lost, is hidden, or is not found. */
struct inode_id unreadable_lost_file(struct view *v, const struct unreadable *u);

#endif
