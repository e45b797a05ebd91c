/* SPDX-License-Identifier: MIT */
/*
 * pastnodes.h - the inodes of past trees that the kernel knows
 *
 * A node stays in the table from its first lookup until the kernel forgets it.  The table is not
 * passed to the next daemon.  Instead, an id is a hash of the instant, the path and the version, so
 * an id from an earlier daemon is either unknown or means the same.
 *
 * Any thread may call these functions.  The table's lock is taken before that of cache/nodes.h.
 */
#ifndef PASTNODES_H
#define PASTNODES_H

#include "fuse/cache/nodes.h"
#include "replica/tree/query/past.h"

/* The top byte of all ids and inode numbers.  One live inode in 256 has it too. */
#define PASTNODES_TAG (UINT64_C(0x7d) << 56)

/* These two directories are in no table.  Their ids are also their inode numbers. */
#define PASTNODES_TOP (PASTNODES_TAG | 1) /* .peerfs */
#define PASTNODES_AT (PASTNODES_TAG | 2) /* .peerfs/at */

static inline bool pastnodes_is_tagged(uint64_t id)
{
	return id >> 56 == PASTNODES_TAG >> 56;
}

struct pastnode {
	uint64_t ino, parent_ino;
	int64_t asked_ms; /* the time in the path */
	uint64_t moment; /* what the tree shows; it is earlier if that time was thinned */
	struct inode_id inode; /* has the attributes */
	struct inode_id file; /* has the version; it differs for a conflict copy */
	struct dot version; /* zeros for an entry without contents */
	enum inode_type type;
	bool is_now; /* that time was the present when it was looked up */
	bool has_owner;
	uint32_t mode, uid, gid, rdev;
	uint64_t size, blocks;
	int64_t mtime_ns;
	struct past_dir dir; /* must be last: it is stored only for directories */
};

/* Return the inode number of a name in a directory.  salt is the time for the root of a tree, and
 * otherwise 0. */
uint64_t pastnodes_ino(uint64_t parent_ino, struct bytes name, uint64_t salt);

struct pastnodes;

/* Create an empty table that avoids the ids of live, which outlives it.  NULL: no memory. */
struct pastnodes *pastnodes_new(struct nodes *live);
void pastnodes_free(struct pastnodes *t); /* accepts NULL */

/* Count a lookup of a node, store its attributes, and return its id.  Fails with ERR_NOMEM. */
enum err pastnodes_add(struct pastnodes *t, const struct pastnode *node, uint64_t *ret_id) MUST_USE;

/* Subtract lookups, and free the node if none is left.  An unknown id is ignored. */
void pastnodes_forget(struct pastnodes *t, uint64_t id, uint64_t lookups);

/* Copy the node with this id to ret, which may be NULL.  Returns false if there is none. */
bool pastnodes_get(struct pastnodes *t, uint64_t id, struct pastnode *ret);

/* Copy the directory with this inode number to ret.  Returns false if there is none. */
bool pastnodes_get_dir(struct pastnodes *t, uint64_t ino, struct pastnode *ret);

struct pastnodes_counts {
	size_t nodes, buckets;
};
struct pastnodes_counts pastnodes_counts(struct pastnodes *t);

#endif
