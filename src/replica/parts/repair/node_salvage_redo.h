/* SPDX-License-Identifier: MIT */
/* node_salvage_redo.h - find the names and attributes that a repaired tree has lost */
#ifndef NODE_SALVAGE_REDO_H
#define NODE_SALVAGE_REDO_H

#include "replica/parts/repair/node_salvage.h"
#include "replica/tree/row_types.h"

struct redo {
	struct node *from, *to; /* the salvaged replica and the repaired one */
	bool is_alone; /* no other device has been a member */
	bool is_complete; /* the salvaged tree has no gap */
	bool with_foreign; /* also write the changes of other members again */
	/* Pass a record to EV_REDO.  The directory of its new place is one of the salvaged tree. */
	enum err (*write)(void *arg, struct record *r);
	void *arg;
};

/* Return true if the salvaged tree has seen all contents that a file has in the repaired one, and
 * shows none of them as a conflict copy. */
bool node_salvage_redo_may_replace(const struct redo *r, struct inode_id id);
/* Return true if the record that placed a salvaged entry is lost. */
bool node_salvage_redo_lacks_name(const struct redo *r, const struct shown *entry);
/* Get the oldest name of an inode in the repaired tree.  A struct shown lacks a directory's. */
enum err node_salvage_redo_first_name(const struct redo *r, struct inode_id id,
				      struct name_id *ret) MUST_USE;
/* Remove a name from the repaired tree if its removal is lost. */
enum err node_salvage_redo_removal(const struct redo *r, struct inode_id id,
				   struct name_id name) MUST_USE;
/* Redo the removal, or else the rename or link, of the next name.  *walk starts zeroed.  Returns
 * ERR_NODATA at the end. */
enum err node_salvage_redo_next(const struct redo *r, struct walk *walk, bool removes) MUST_USE;
/* Give the inode "to" each attribute that was set later on the salvaged inode "from". */
enum err node_salvage_redo_attrs(const struct redo *r, struct inode_id from,
				 struct inode_id to) MUST_USE;

#endif
