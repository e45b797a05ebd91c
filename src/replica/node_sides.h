/* SPDX-License-Identifier: MIT */
/* node_sides.h - a directory as one side had it before concurrent changes were merged */
#ifndef NODE_SIDES_H
#define NODE_SIDES_H

#include "base/map.h"
#include "replica/tree/shown.h"

struct node;

struct sides_entry { /* the type is 0 if there is no entry */
	enum inode_type type;
	struct inode_id inode;
	struct dot version;
	uint64_t t; /* of the version */
};

struct sides_item { /* one path */
	struct sides_entry present, wanted;
	bool is_same; /* the present entry can stay as it is */
	bool is_needed; /* the wanted contents have to be restored, or are that side's work */
};

/*
 * Compare the tree below dir with the side keep: "mine", "theirs" or the name of a device.  Fill
 * the empty map plan, from paths such as "/a/b" to struct sides_item.  The errors are:
 *
 * ERR_STALE   The latest changes are not concurrent, or an earlier conflict is still open.
 * ERR_INVAL   keep does not name exactly one of the sides.
 * ERR_NODATA  The history lacks something that the side had.
 * ERR_BUSY    A file is being written.
 */
enum err node_sides_plan(struct node *n, struct inode_id dir, const char *keep,
			 struct map *plan) MUST_USE;

#endif
