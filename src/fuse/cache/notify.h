/* SPDX-License-Identifier: MIT */
/*
 * notify.h - tells the kernel what it must forget, from a thread of its own
 *
 * policy.h selects the changes that come here; what concerns nothing that the kernel holds is
 * dropped at once, the rest waits in nodes for the thread.  Never from a request's thread: the
 * kernel waits for locks that requests in flight hold.
 */
#ifndef NOTIFY_H
#define NOTIFY_H

#include "fuse/cache/nodes.h"
#include "fuse/ignore/trees.h"

struct notify;

/* forget() is how libfuse is told (mount.c): a name under a node, or (name NULL) a node's
 * attributes.  expire(): of a name it is only to ask again.  They return 0 or a negative errno. */
struct notify_config {
	struct trees *trees;
	struct nodes *nodes;
	int (*forget)(void *arg, uint64_t nodeid, const char *name, size_t len);
	int (*expire)(void *arg, uint64_t nodeid, const char *name, size_t len);
	void (*recheck)(void *arg); /* nodes_recheck() has marked a node; may be NULL */
	void (*prepare)(void *arg); /* on the thread, to queue more for its round; may be NULL */
	void *arg;
};
enum err notify_new(const struct notify_config *c, struct notify **ret) MUST_USE;
/* The kernel is told no more; what is due stays so.  While requests are still answered: the thread
 * may wait in the kernel for a directory that a program holds which waits for its answer. */
void notify_stop(struct notify *n);
void notify_free(struct notify *n); /* accepts NULL */

/* Any thread, with or without the host's lock. */
void notify_change(struct notify *n, const struct change *c);
/* Under the host's lock: the tree has been rebuilt.  CHANGE_ALL comes after this call. */
void notify_rebuilt(struct notify *n);
/* Under the host's lock, after that: note some entries that the kernel may know from the old tree.
 * Call it until it returns false, because notify_stop() waits for that.  old may be NULL. */
bool notify_list_old(struct notify *n, struct view *old);
void notify_stale(struct notify *n, struct inode_id inode, uint64_t file);
void notify_kick(struct notify *n); /* something became due in nodes otherwise */
/* Wait until the kernel has forgotten what is due now, for NOTIFY_WAIT_MS at most.  Not from a
 * request's thread, nor under the host's lock. */
#define NOTIFY_WAIT_MS 2000
void notify_wait(struct notify *n);
/* Now, on this thread, which carries out no request: forget the name if it leads the kernel to what
 * is not shown there, or in any case.  On return the kernel has, whoever else was about to. */
void notify_name_now(struct notify *n, struct inode_id dir, struct bytes name, bool any_case);
/* Under the host's lock: whether a thread is on its way to make the kernel forget that name.
 * had (may be NULL) is then what the name leads the kernel to, or none if that is not known. */
bool notify_is_forgetting(const struct notify *n, const struct nodes_place *at,
			  struct inode_id *had);
/* A request on that very node changed its attributes behind the kernel's back: at once, from the
 * request's thread.  Attributes alone wait for no lock, and the request holds the inode. */
void notify_attr_now(struct notify *n, uint64_t nodeid);

#endif
