/* SPDX-License-Identifier: MIT */
/*
 * dotpeerfs.h - the name ".peerfs" in the root of a mount
 *
 * The name leads to a virtual directory unless the folder has an entry of that name.  Any thread
 * may call these functions.
 */
#ifndef DOTPEERFS_H
#define DOTPEERFS_H

#include "fuse/mount_impl.h"
#include "mount/virtual.h"

struct dotpeerfs *dotpeerfs_new(void); /* NULL: no memory */
void dotpeerfs_free(struct dotpeerfs *d); /* accepts NULL */

/* Return true if the arguments of a request refer to this name. */
static inline bool dotpeerfs_is_name(uint64_t parent, const char *name)
{
	return parent == NODES_ROOT && strcmp(name, VIRTUAL_TOP) == 0;
}

/* Return true if they do, and the folder has no such entry.  This needs a current request. */
bool dotpeerfs_is_virtual(struct mount *m, uint64_t parent, const char *name);

/* Answer a lookup of the name that has found no entry in the folder. */
void dotpeerfs_lookup(fuse_req_t req);

/* Get the attributes of PASTNODES_TOP or PASTNODES_AT. */
void dotpeerfs_stat(const struct mount *m, uint64_t id, struct stat *ret);

/* Note a lookup of a name in the virtual directory. */
void dotpeerfs_entered(fuse_req_t req);

/* Note that the current request gets ESTALE.  The kernel will look up its whole path again. */
void dotpeerfs_expect_retry(struct mount *m);

/* Note that the kernel has dropped the name, or is about to. */
void dotpeerfs_dropped(struct mount *m);

/* Make the kernel drop the name, if it may lead to the virtual directory. */
void dotpeerfs_invalidate(struct mount *m);

/* Note a change of the tree, under the folder lock.  is_news: the kernel did not make it. */
void dotpeerfs_changed(struct mount *m, const struct change *c, bool is_news);

#endif
