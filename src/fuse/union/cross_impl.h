/* SPDX-License-Identifier: MIT */
/* cross_impl.h - the steps of a copy to the other tree, for cross.c and cross_in_place.c */
#ifndef CROSS_IMPL_H
#define CROSS_IMPL_H

#include "fuse/union/cross.h"

struct end { /* the file, or its copy */
	struct host *host;
	struct inode_id inode;
	uint64_t file; /* by which it is open; 0: it is not */
	bool opened; /* here, and not only by programs */
};
struct crossing {
	struct unionfs *u;
	struct end from, to;
	struct place at, old; /* the new name; the old one, of which name.len may be 0 */
	unsigned flags; /* of the rename */
	struct process_id caller; /* of the rename */
	struct node_stat is; /* the original; what it borrows stands in target */
	struct wr target;
	char interim[CROSS_NAME_TEXT];
	struct hashtable_link link; /* in u->originals, once from.host is set */
	_Atomic bool changed; /* I2 */
	bool in_place; /* it keeps its name, and there is no request */
	bool forks; /* the original keeps another name, and its handles */
	struct wr left; /* its handles, which go over: nodes_handles() */
	bool done; /* the copy has the new name */

	/* A directory heads a list of all that is below it. */
	struct crossing *top, *next, *before;
	struct ledger_entry *noted; /* of top: note_switch() */
	bool alone; /* of top: no other request runs */
	bool by_rule; /* of top: a rule ignores its old name */
	const struct crossing *up; /* the directory that it is in; NULL: it is top */
	uint8_t name[NAME_BYTES_MAX]; /* there */
	bool stays, moved; /* it is to stay in the private tree; it has been renamed in that */
};

/* Find and check the original.  cross_release() must follow, also on error. */
enum err cross_look(struct crossing *c);

/* Make the copy of an entry other than a directory, without its name.  This gives up the request
 * lock. */
enum err cross_copy_file(struct crossing *c);

/* Copy the extended attributes and the time. */
enum err cross_copy_attrs(const struct crossing *c);

/* Give the copy its name and open it for each handle, while no request runs. */
enum err cross_take_place(struct crossing *c);

/* Flush both trees. */
enum err cross_sync_both(struct unionfs *u);

/* Let the kernel's nodes and handles stand for the copies. */
void cross_switch_nodes(const struct crossing *top);

/* Remove a name from the tree of one end, whether or not it is the one that is shown. */
enum err cross_remove_at(const struct crossing *c, const struct end *end, struct bytes name);

/* Remove the copy, before cross_switch_nodes(). */
void cross_take_back(struct crossing *c);

/* Close both ends, and free what c owns. */
void cross_release(struct crossing *c);

/* Return true if the copy is in the ignored tree. */
bool cross_to_private(const struct crossing *c);

#endif
