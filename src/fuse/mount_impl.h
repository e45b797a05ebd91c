/* SPDX-License-Identifier: MIT */
/*
 * mount_impl.h - what the files of the mount share: its struct, and the answers they give
 *
 * Request handlers run in the mount's threads; each answers its request exactly once.
 */
#ifndef MOUNT_IMPL_H
#define MOUNT_IMPL_H

#define FUSE_USE_VERSION 314
#include "fuse/cache/context.h"
#include "fuse/cache/lists.h"
#include "fuse/cache/notify.h"
#include "fuse/past/pasttimes.h"
#include "fuse/past/pasttree.h"
#include "fuse/union/unionfs.h"
#include <fuse_lowlevel.h>
#include <pthread.h>

struct batches;
struct callers;
struct crew;
struct dotpeerfs;
struct follower;
struct listing;
struct paced;
struct parked;
struct pastopen;
struct poke;
struct spacewait;
struct mount {
	struct host *host; /* the folder: its history, transfers and SQLite sidecars */
	struct unionfs *fs; /* the files that programs see */
	pthread_rwlock_t turns; /* context_lock() */
	_Atomic bool stray_journals; /* journals.c: an ordinary file was given the name of one */
	_Atomic uint32_t refused_threads[256]; /* journals.c: each id plus 1, by its remainder */
	struct nodes *nodes;
	struct notify *notify;
	struct follower *follower;
	struct parked *parked;
	struct callers *callers;
	struct paced *paced;
	struct spacewait *spacewait;
	struct batches *batches;
	struct poke *poke; /* NULL: nobody is told of changes */
	struct fuse_session *session;
	bool preserve_owner, others, only_root, privileged;
	bool acl; /* access control lists are kept, and the kernel checks by them */
	bool expires; /* the kernel can be told to look up an absent name again */
	bool direct_writes_are_coherent; /* a write with direct_io drops the cached pages */
	void (*on_writer)(void); /* see struct mount_options */
	uint32_t uid, gid;
	char *dir;
	struct { /* under the host's lock */
		int table; /* of mounts, to hear of its changes; or -1 */
		bool never, always, no_dirs;
	} atime;
	struct ledger *ledger; /* NULL: it ends with a daemon that crashes */
	struct mount_session *link; /* mount.c: to the kernel, and who wants to hear of the end */
	struct crew *crew;
	struct numbers open; /* struct handle of files, struct listing of directories */
	pthread_mutex_t listings_lock;
	struct listing *listings; /* directories that are open */
	struct tar_scan { /* a directory that tar has open */
		struct tar_scan *next;
		struct inode_id dir;
	} *tar_scans; /* under the folder lock */
	struct lists *lists; /* what the kernel keeps of them */
	struct dotpeerfs *dotpeerfs;
	struct { /* pastops.h */
		struct pasttree tree;
		struct pasttimes *times;
		struct pastopen *open;
	} past;
};

/* How long the kernel may believe what it is told: for ever, since it is told of each change. */
#define MOUNT_TIMEOUT (24 * 3600.0)
#define MOUNT_WRITE_MAX (1u << 20) /* never less than before: mounts outlive the daemon */
#define MOUNT_BACKGROUND 4096 /* read-ahead in flight; with the library's 12 absent files block */
#define MOUNT_BLOCK 131072 /* st_blksize */
#define MOUNT_BLOCK_MIXED 512 /* the same for a file of which only recent writes can be read */

#endif
