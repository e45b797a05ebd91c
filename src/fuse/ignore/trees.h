/* SPDX-License-Identifier: MIT */
/*
 * trees.h - a mount shows two trees as one: the folder's, and that of what is ignored
 *
 * The second, the private one, is a replica like any other that has no members but this device
 * (host_open_private()); there is none until something is ignored.  It lies over the shared tree
 * path by path, as in overlayfs: two directories at one path are twins, and are shown as the shared
 * one with the entries of both; of anything else the private one hides the other.  A twin that is
 * there only to hold what is in it is made and removed by route.c.
 *
 * Ids of inodes tell the tree.  That of the root means the shared one.
 */
#ifndef TREES_H
#define TREES_H

#include "folder/host.h"

#define TREES_OWN_NAME ".peerfsignore.local" /* in the root: never shown of the shared tree */
#define TREES_UNDECIDED_KEY "peerfs.undecided" /* a hidden extended attribute: undecided.h */
#define TREES_PARTNER_KEY "peerfs.partner" /* a hidden extended attribute: trees_partner() */
#define TREES_BUILD_KEY "peerfs.build" /* another one: builds.c */
#define TREES_ORIGIN_KEY "peerfs.origin" /* another one: backups.h */
#define TREES_WHITEOUT_MS 3000

struct trees;
/* before: files, reopen and reopen_arg of the private tree, if a mount goes on; may be NULL.  The
 * errors of host_open(). */
enum err trees_new(struct host *shared, const struct host_config *before,
		   struct trees **ret) MUST_USE;
/* A private tree with nothing in it goes for good.  Accepts NULL. */
void trees_free(struct trees *t);
/* Before that: it stays as it is for the next daemon.  Appends nothing if there is none. */
void trees_hand_over(struct trees *t, struct wr *files);

/* ---- without the lock ---- */

struct host *trees_host(struct trees *t, struct inode_id inode);
struct host *trees_private(struct trees *t); /* NULL: there is none */
enum err trees_make_private(struct trees *t) MUST_USE; /* if there is none; one call at a time */

/* Store the result of trees_partner().  NULL makes dir an ignored directory in its own right. */
enum err trees_set_partner(struct trees *t, struct inode_id dir,
			   const struct inode_id *partner) MUST_USE;

/* Names in the private tree, but for directories; and the bytes that it takes of the disk. */
void trees_count(struct trees *t, uint64_t *files, uint64_t *bytes);

/* The locks of both hosts.  Who has that of the shared one alone may ask it, and call nothing
 * below. */
void trees_lock(struct trees *t);
void trees_unlock(struct trees *t);

/* ---- under the lock ---- */

bool trees_is_private(struct trees *t, struct inode_id inode);
struct node *trees_node(struct trees *t, struct inode_id inode);
struct view *trees_view(struct trees *t, struct inode_id inode);

struct twins { /* the directories at one path; {0, 0}: that tree has none there */
	struct inode_id shared, private;
};
/* dir is one of them, also if it is shown no more.  ERR_NOMEM. */
enum err trees_twins(struct trees *t, struct inode_id dir, struct twins *ret) MUST_USE;
/* Return true if a private directory is or was a twin.  *ret is then the shared directory that it
 * follows, or {0, 0} if that has been removed. */
bool trees_partner(struct trees *t, struct inode_id dir, struct inode_id *ret);
/* Appends the names down to dir, each with a NUL.  ERR_NOENT: it is not shown; ERR_NOMEM. */
enum err trees_path(struct trees *t, struct inode_id dir, struct wr *to) MUST_USE;

struct trees_stamp { /* a moment in the life of both trees; zeroed: none */
	uint64_t shared, private;
	bool is_valid;
};
struct trees_stamp trees_stamp_now(struct trees *t);
/* Return true if a path certainly leads through the same directories as at a stamp, and none of
 * them has got or lost a file of ignore rules. */
bool trees_keeps_rule_files(struct trees *t, const struct trees_stamp *since, struct bytes path);

/* As view_lookup(), view_next(), view_find_kth(), view_is_itself(), of what both show together. */
enum err trees_lookup(struct trees *t, struct inode_id dir, struct bytes name,
		      struct shown *ret) MUST_USE;
enum err trees_next(struct trees *t, struct inode_id dir, struct bytes after,
		    struct shown *ret) MUST_USE;
enum err trees_find(struct trees *t, struct inode_id id, uint32_t k, struct shown *ret) MUST_USE;
bool trees_is_itself(struct trees *t, struct inode_id dir);
/* As node_stat().  A directory with a twin has one link: that is how file systems say that they do
 * not count directories. */
enum err trees_stat(struct trees *t, struct inode_id inode, uint64_t file,
		    struct node_stat *ret) MUST_USE;
/* Before a private entry leaves its name: if it hides a shared one, that stays hidden for
 * TREES_WHITEOUT_MS.  Else a program that saves by making the name again would write into it. */
void trees_white_out(struct trees *t, struct inode_id dir, struct bytes name);
bool trees_is_white(struct trees *t, struct inode_id dir, struct bytes name);
bool trees_has_whiteouts(const struct trees *t); /* nobody is told when they end */

struct trees_entry {
	struct inode_id id;
	bool is_dir, private;
	bool hides; /* the shared tree has something else there */
};
/* What is at a path such as trees_path() gives; zeroed on error. */
enum err trees_walk(struct trees *t, struct bytes path, struct trees_entry *ret) MUST_USE;
enum err trees_by_ino(struct trees *t, uint64_t ino, struct inode_id *ret) MUST_USE;

#endif
