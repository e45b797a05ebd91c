/* SPDX-License-Identifier: MIT */
/*
 * nodes.h - what the kernel knows of one mount: node ids, names, open handles, what to forget
 *
 * A node id stands for one inode *at one version*: when a remote version comes while the file is
 * open, its node is detached, keeps serving the old handles, and the next lookup makes a new node
 * with the same st_ino.
 *
 * The id is the inode's number, so that a file handle (open_by_handle_at(2), NFS) finds its inode
 * after a remount.  While another node has that one, because it was detached, it is a number that
 * was never given out.
 *
 * The kernel may know a million files, so nothing is kept of one that only lies there
 * (nodes_plain.c): its id leads back to the inode, and the kernel's name of it is the tree's, but
 * for changes that it is yet to be told.  Kept are directories, files that are open or were not
 * long ago, nodes with another id than the inode's number, and the names that lead to those.
 *
 * Any thread; each call locks for itself.  Lock order: the host's lock, then this one; no call
 * here takes another lock.
 */
#ifndef NODES_H
#define NODES_H

#include "base/err.h"
#include "base/ids.h"
#include "base/rd.h"
#include "base/wr.h"
#include "fuse/cache/ledger.h"
#include "fuse/cache/numbers.h"
#include <sys/types.h>

#define NODES_ROOT 1 /* FUSE_ROOT_ID */
#define NODES_ABSENT_MAX 16384 /* names; those in doubt count */

struct nodes;
struct knode;

struct known { /* what a request is about: a node id, and what it stands for */
	uint64_t nodeid;
	struct inode_id inode;
};
struct handle_reads { /* fuse/part_reads.c */
	_Atomic uint64_t bytes;
	_Atomic uint64_t program; /* 0: the replica has not been told */
	_Atomic bool has_failed, has_granted;
};
struct handle { /* one open file */
	struct known is;
	struct knode *node; /* there as long as the handle */
	uint64_t number; /* by which the kernel holds it */
	uint64_t file; /* number of EV_OPEN; 0: lost in a crash */
	struct ledger_entry *entry; /* or NULL */
	bool write; /* as given to EV_OPEN */
	bool is_unnamed_in_root; /* this daemon has created it there, for O_TMPFILE */
	bool has_lost_writes; /* see nodes_lose_writes() */
	bool write_only; /* atomic: known to be, so it cannot be mapped */
	bool accessed; /* atomic: a read through it has seen to the access time */
	bool drops_pages; /* atomic: its open drops outdated pages, and may not have finished */
	bool has_wrong_pages; /* atomic: the kernel has cached an append at an outdated size */
	bool absent; /* atomic: a read through it has met absent bytes */
	uint64_t opened_usec; /* atomic; 0: by the daemon before */
	bool plain; /* atomic: known to have no setuid or setgid bit and no capability */
	bool by_tar; /* atomic: tar has opened it */
	uint32_t opener; /* atomic: the thread that opened it; 0: unknown */
	struct handle_reads reads;
	struct handle *next, *prev;
};
struct nodes_place {
	uint64_t parent; /* node id */
	struct bytes name;
};
struct nodes_due { /* one thing the kernel must forget */
	bool is_name;
	uint64_t nodeid; /* a node's attributes; a name: the parent's node */
	struct inode_id inode; /* that node's */
	bool names; /* a node: all names that the tree has for it may lead there still */
	uint8_t name_len;
	char name[NAME_BYTES_MAX + 1];
};

struct nodes *nodes_new(void); /* with the root; NULL: no memory */
void nodes_free(struct nodes *t); /* accepts NULL; handles must be closed */

/* false: never given out, or forgotten (the request gets ERR_STALE). */
bool nodes_get(struct nodes *t, uint64_t nodeid, struct known *ret);
/* The same for an id that the kernel may be letting go of, if anything is kept of it: what it
 * stands for, and whether that is open. */
bool nodes_inode(struct nodes *t, uint64_t nodeid, struct inode_id *ret, bool *open);
/* The file number by which to see inode's attached node, if the kernel has it open; else 0. */
uint64_t nodes_open_file(struct nodes *t, struct inode_id inode);
struct nodes_state {
	uint64_t file; /* number of the newest handle; 0: none is open */
	bool detached; /* an old version: no lookup finds it */
	bool retired; /* detached, as a directory that was removed here */
	uint64_t size_max; /* the kernel must not be told a greater size */
};
void nodes_state(struct nodes *t, const struct known *k, struct nodes_state *ret);
bool nodes_is_written(struct nodes *t, const struct known *k); /* open for writing */
bool nodes_have_writers(struct nodes *t); /* whether any file is */
/* Return true if tar may have the file open.  The opener of an inherited handle is unknown. */
bool nodes_may_be_open_by_tar(struct nodes *t, struct inode_id inode);
void nodes_not_plain(struct nodes *t, const struct known *k); /* struct handle says so */
/*
 * The kernel is about to be told that name in parent is inode, of which dir says whether it is a
 * directory: the id of its attached node, one lookup more, the name noted.  Under the host's lock,
 * so that what is noted is what was true.  parent 0: no name (a handle that is looked up by
 * itself).  ERR_NOMEM.
 */
enum err nodes_tell(struct nodes *t, const struct nodes_place *at, struct inode_id inode, bool dir,
		    struct known *ret) MUST_USE;
/* Likewise that there is no such name: whether the kernel may keep that; it is then due like any
 * name.  When NODES_ABSENT_MAX are kept all become due, and *due is set. */
bool nodes_tell_absent(struct nodes *t, const struct nodes_place *at, bool *due);
bool nodes_is_absent(struct nodes *t, const struct nodes_place *at); /* is what it was told last */
void nodes_forget(struct nodes *t, uint64_t nodeid, uint64_t lookups);
/* The kernel did not take what nodes_tell() had noted: it may still have what it had before. */
void nodes_untell(struct nodes *t, uint64_t parent, struct bytes name, uint64_t nodeid);
/* Whether the kernel was told of it a moment ago, and may not have it yet. */
bool nodes_is_new(struct nodes *t, uint64_t nodeid);

/* The inode that the kernel has under that name, {0, 0} if that is in doubt; false: what the tree
 * shows there, or nothing. */
bool nodes_name_inode(struct nodes *t, uint64_t parent, struct bytes name, struct inode_id *ret);
/* The kernel dropped a name itself, or moved it, or exchanged two (whether anything is due then).
 */
void nodes_name_gone(struct nodes *t, uint64_t parent, struct bytes name);
bool nodes_name_moved(struct nodes *t, const struct nodes_place *from, const struct nodes_place *to,
		      bool exchange);

/* A handle on k, whose file number is set; ERR_NOMEM. */
enum err nodes_open_handle(struct nodes *t, const struct known *k, uint64_t file, bool write,
			   struct handle **ret) MUST_USE;
void nodes_close_handle(struct nodes *t, struct handle *h); /* frees h */
/* Whether the file may be written through a mapping of another handle than h. */
bool nodes_others_may_map(struct nodes *t, const struct handle *h);
/* At the end: close() for each handle that is left, which it closes. */
void nodes_close_all(struct nodes *t, void (*close)(void *arg, struct handle *h), void *arg);
/*
 * A file was opened: whether the kernel may keep the pages it has of k.  From now on it has pages
 * of that version.  Also kept when the version is of this device and all that came over the pages
 * was written through k, and while a writer has k open: a page that is dropped in the midst of a
 * write may be read again before that has arrived.
 */
struct nodes_opened {
	struct dot version;
	bool write;
	uint64_t own; /* this device's incarnation; 0: not known */
	bool first; /* result: the kernel had no pages of k yet, and no outdated size */
	bool reads_appends; /* O_RDWR and O_APPEND */
	bool has_old_size; /* result: a version has arrived since the kernel last got the size */
};
bool nodes_keep_pages(struct nodes *t, const struct known *k, struct nodes_opened *o);
/* Make the next open drop the pages, because one that was to drop them has failed. */
void nodes_doubt_pages(struct nodes *t, const struct known *k);
void nodes_data_changed(struct nodes *t, struct inode_id inode); /* not by writes of this mount */
/* Note that the kernel is about to get the current size.  Return true if it had an old one. */
bool nodes_size_told(struct nodes *t, struct inode_id inode);
/* If inode's node has file open: it no longer stands for the inode, and all its names are due. */
bool nodes_detach(struct nodes *t, struct inode_id inode, uint64_t file);

struct nodes_file { /* an inode, and the number by which it is open; 0: it has no contents */
	struct inode_id inode;
	uint64_t file;
};
/* Appends a byte for each of its handles: whether it writes.  False: some handle, maybe of a
 * detached node, is of another version.
 */
bool nodes_handles(struct nodes *t, const struct nodes_file *f, struct wr *to);
struct nodes_opener {
	uint64_t file;
	uint32_t thread;
};
/* List the handles of all versions of an inode.  Return their number.
 * The caller frees *ret.  Without memory, the list is empty. */
uint32_t nodes_openers(struct nodes *t, struct inode_id inode, struct nodes_opener **ret);
/* Undo nodes_detach() for the node that has f open, and detach the node that took its place.  No
 * other request may be running. */
void nodes_attach(struct nodes *t, const struct nodes_file *f);
/*
 * While no other request is carried: a copy takes its place, in its node and its handles, so that
 * for the kernel it is the same file.  How often the kernel has looked a file up is not known; so
 * such a node is kept until the kernel forgets it when it has no name: then call nodes_let_go().
 * hold(): before, so that it cannot fail; ERR_NOMEM.
 */
enum err nodes_hold_for_copy(struct nodes *t, struct inode_id inode) MUST_USE;
void nodes_replace(struct nodes *t, struct inode_id inode, const struct nodes_file *by);
/* Whether it is such a node; *ret: {0, 0} if it is detached. */
bool nodes_is_uncounted(struct nodes *t, uint64_t nodeid, struct inode_id *ret);
void nodes_let_go(struct nodes *t, uint64_t nodeid);

/* ---- detached nodes that are open, and may grow (fuse/follower.h) ---- */

/* Mark those that have f open, or all if f is NULL.  Return whether there are any. */
bool nodes_recheck(struct nodes *t, const struct nodes_file *f);
bool nodes_take_recheck(struct nodes *t, struct nodes_file *ret); /* false: none is marked */
/* Limit the reported size of those that have f open, until nodes_release_size() for each. */
void nodes_freeze_size(struct nodes *t, const struct nodes_file *f, uint64_t size);
uint64_t nodes_frozen(struct nodes *t); /* the id of such a node, or 0 */
void nodes_release_size(struct nodes *t, uint64_t nodeid);
/* Ask for an inotify event on the node, with that many attempts. */
void nodes_set_grown(struct nodes *t, uint64_t nodeid, unsigned tries);
bool nodes_take_grown(struct nodes *t, struct known *ret, unsigned *tries_left); /* false: none */
/* As nodes_tell_was(), for a name that leads to such a node.  ERR_STALE: it is closed. */
enum err nodes_tell_old(struct nodes *t, const struct nodes_place *at, uint64_t nodeid) MUST_USE;

/* A directory was removed through this mount: the kernel takes it for dead for good, so its node
 * stands for it no more, should it come back.  Whether anything is due then. */
bool nodes_retire(struct nodes *t, struct inode_id inode);

/* The kernel must forget inode's attributes, or what it has under a name: queued if the kernel
 * knows them at all.  Return whether anything was queued.  vacant: nothing was there before. */
bool nodes_attr_due(struct nodes *t, struct inode_id inode);
bool nodes_name_due(struct nodes *t, struct inode_id dir, struct bytes name, bool vacant);
/* Queue a name that the kernel may have although the table does not, such as a virtual one. */
void nodes_unlisted_name_due(struct nodes *t, const struct nodes_place *at);
/* Names are normally taken first.  Put the attributes that are due now ahead of them. */
void nodes_attrs_first(struct nodes *t);
bool nodes_absent_due(struct nodes *t); /* all that it was told are not there */
/* Everything of which something is kept. */
void nodes_all_due(struct nodes *t);
/* For the rest of it: the directories in which the kernel may have names of which nothing is kept;
 * free() them.  -1: no memory. */
ssize_t nodes_dirs(struct nodes *t, struct known **ret);
/* Take one that is due; false: none. */
bool nodes_take_due(struct nodes *t, struct nodes_due *ret);
/* Whether the kernel has that name and it leads to another node than inode's; if so the name is
 * struck from the table.  inode {0, 0}: nothing is shown there. */
bool nodes_name_wrong(struct nodes *t, uint64_t parent, struct bytes name, struct inode_id inode);

/*
 * For what the kernel is told although it is not so (poked.c), without a lifetime: so it need not
 * be forgotten.  was: as nodes_tell().  stub: name in parent leads to a node that stands for no
 * inode.  nodeid: that of inode's attached node; 0: the kernel has none.
 */
uint64_t nodes_nodeid(struct nodes *t, struct inode_id inode);
enum err nodes_tell_was(struct nodes *t, const struct nodes_place *at, struct inode_id inode,
			bool dir, struct known *ret) MUST_USE;
/*
 * Return whether a program may have an inotify watch on the inode.  A watch needs a lookup, and
 * makes the kernel keep the inode.  A lookup by nodes_tell_was() alone does not count.  For a file,
 * and after a restart, the result may be true although no program has looked it up.
 */
bool nodes_may_be_watched(struct nodes *t, struct inode_id inode, bool dir);
enum err nodes_tell_stub(struct nodes *t, uint64_t parent, struct bytes name,
			 uint64_t *nodeid) MUST_USE;

/* All of it, for the daemon that takes the mount over; to->bad: no memory.  take_over(): into an
 * empty one; open gets the handles by their numbers.  What was due is not said: call
 * nodes_all_due().  ERR_NOMEM, ERR_DAMAGED: it is to be freed. */
void nodes_hand_over(struct nodes *t, struct wr *to);
enum err nodes_take_over(struct nodes *t, struct rd *r, struct numbers *open) MUST_USE;
/* From the beginning on, what the kernel holds by number is entered in l, which outlives t. note():
 * a handle, once it has its number; version: shown when it was opened.  revive(): as take_over(),
 * from what a daemon has left there. */
void nodes_keep_ledger(struct nodes *t, struct ledger *l);
void nodes_note_handle(struct nodes *t, struct handle *h, struct dot version, uint64_t request);
enum err nodes_revive(struct nodes *t, struct numbers *open) MUST_USE;
/* Mark each handle that is open for writing, because its earlier writes may have been discarded.
 * The mark survives later hand-overs and crashes.  Call this while no request runs. */
void nodes_lose_writes(struct nodes *t);

struct nodes_counts {
	uint64_t nodes, names, handles, due; /* of which something is kept */
};
void nodes_counts(struct nodes *t, struct nodes_counts *ret);
void nodes_check(struct nodes *t); /* asserts I1 to I4; costs a walk */

#endif
