/* SPDX-License-Identifier: MIT */
/*
 * unionfs.h - the files of a mount, addressed by inode and name
 *
 * A mount shows the files of its folder together with those that stay on this device.  This
 * interface presents them as one tree.  The modules behind it decide where a new name is stored,
 * move files when a rename needs that, and take the locks.  Callers only know inodes, names, and
 * the numbers of open files.  Such a number has a meaning only together with its inode.
 *
 * Queries need unionfs_lock(), so that a caller can combine several of them with an update of the
 * kernel's inode table.  Bytes that a query returns are valid until the next query.  Call all other
 * functions without that lock.
 */
#ifndef UNIONFS_H
#define UNIONFS_H

#include "folder/host.h"
#include "fuse/cache/lists.h"
#include "fuse/cache/notify.h"
#include "fuse/ignore/rules.h"

struct unionfs;

/* ---- life cycle ---- */

struct unionfs_config { /* all pointers are borrowed */
	struct host *folder;
	struct nodes *nodes;
	struct lists *lists;
	struct ledger *ledger; /* may be NULL */
	pthread_rwlock_t *turns; /* the request lock: context_lock() */
	/* If a mount is resumed: the bytes of unionfs_hand_over() as files, and reopen. */
	struct host_config resume;
};

/* Open the files of a folder.  Returns the errors of host_open(). */
enum err unionfs_new(const struct unionfs_config *c, struct unionfs **ret) MUST_USE;

/* Call notify_new() for these files, before the first operation.  The caller frees *ret. */
enum err unionfs_new_notify(struct unionfs *u, struct notify_config c,
			    struct notify **ret) MUST_USE;

/* Append the state of open files that the folder's host does not have, which may be nothing.  Only
 * unionfs_free() may follow. */
void unionfs_hand_over(struct unionfs *u, struct wr *to);

void unionfs_free(struct unionfs *u); /* accepts NULL */

/* Report a change of the folder, under the folder lock. */
void unionfs_changed(struct unionfs *u, const struct change *c);

/* Let ignored entries follow the renames among those changes.  Call it before each request, without
 * any lock. */
void unionfs_catch_up(struct unionfs *u);

/* ---- queries ---- */

void unionfs_lock(struct unionfs *u); /* includes the folder lock */
void unionfs_unlock(struct unionfs *u);

/* Find an entry by name, or the first entry after a name.  ERR_NOENT if there is none, ERR_NOTDIR
 * if dir is not shown. */
enum err unionfs_lookup(struct unionfs *u, struct inode_id dir, struct bytes name,
			struct shown *ret) MUST_USE;
enum err unionfs_next(struct unionfs *u, struct inode_id dir, struct bytes after,
		      struct shown *ret) MUST_USE;

/* Find an entry of an inode, or the inode with an st_ino.  ERR_NOENT if there is none. */
enum err unionfs_find(struct unionfs *u, struct inode_id inode, struct shown *ret) MUST_USE;
enum err unionfs_by_ino(struct unionfs *u, uint64_t ino, struct inode_id *ret) MUST_USE;

/* Get the attributes that programs see.  file selects the version of a handle, or is 0. */
enum err unionfs_stat(struct unionfs *u, struct inode_id inode, uint64_t file,
		      struct node_stat *ret) MUST_USE;

/* Get only the stored attributes, such as type, mode and owner, which is cheaper. */
enum err unionfs_attr(struct unionfs *u, struct inode_id inode, struct view_attr *ret) MUST_USE;

/* Get an extended attribute, or the first key after one.  ERR_NODATA if there is none. */
enum err unionfs_xattr(struct unionfs *u, struct inode_id inode, struct bytes key,
		       struct bytes *ret) MUST_USE;
enum err unionfs_xattr_next(struct unionfs *u, struct inode_id inode, struct bytes after,
			    struct bytes *ret) MUST_USE;

/* Return true if the inode has a name. */
bool unionfs_is_shown(struct unionfs *u, struct inode_id inode);

/* Return true if a directory is shown, and not as a part of another one at the same path. */
bool unionfs_is_itself(struct unionfs *u, struct inode_id dir);

/* Return true while a name may appear without a notification.  The kernel must then not cache
 * listings or absent names. */
bool unionfs_has_hidden_names(struct unionfs *u);

/* Return true if this device has created the inode, and it has this type. */
bool unionfs_is_made_here(struct unionfs *u, struct inode_id inode, enum inode_type type);

/* Return true if only the recent writes to a file can be read, because the rest is elsewhere. */
bool unionfs_is_partly_absent(struct unionfs *u, struct inode_id inode);

/* Return the incarnation under which this device writes a file that has this version, or 0 if that
 * is not known. */
uint64_t unionfs_own_incarnation(struct unionfs *u, struct inode_id inode, struct dot version);

/* ---- names; these need a current request ---- */

/*
 * Execute EV_MAKE, EV_LINK, EV_UNLINK, EV_RMDIR or EV_RENAME.  It is delayed if the store is
 * behind.
 *
 * A link or a rename may replace the file by a copy, also for its open handles, and then sets *copy
 * to the new inode.  It fails with ERR_XDEV if that is impossible, or if copy is NULL.
 */
enum err unionfs_change_name(struct unionfs *u, struct event *ev, struct inode_id *copy) MUST_USE;

/* Return true if removing a name from dir may uncover another entry of that name. */
bool unionfs_may_uncover(struct unionfs *u, struct inode_id dir);

/* Make up a free name for the EV_MAKE of a file that gets no name. */
#define UNIONFS_UNUSED_NAME_TEXT 32
void unionfs_unused_name(char ret[UNIONFS_UNUSED_NAME_TEXT]);

/* Make all changes of names durable. */
enum err unionfs_sync_names(struct unionfs *u) MUST_USE;

/* Turn the unshared file at a name into the journal of a shared SQLite database.  Returns ERR_BUSY
 * if it is open or has gone. */
enum err unionfs_share_journal(struct unionfs *u, const struct place *at,
			       struct inode_id database) MUST_USE;

/* ---- inodes and contents ---- */

/* Execute an event that concerns one inode, such as EV_OPEN, EV_SETATTR or EV_TRUNCATE. */
enum err unionfs_step(struct unionfs *u, struct inode_id inode, struct event *ev) MUST_USE;

/* Undo one EV_OPEN.  A failure is logged. */
void unionfs_release(struct unionfs *u, struct nodes_file f, bool write);

/* Read at most len bytes, without waiting for other devices.  polite: do not fetch absent bytes.
 * Returns ERR_AGAIN if bytes are absent that another device may have. */
struct unionfs_read {
	uint64_t off;
	uint32_t len;
	bool polite;
};
enum err unionfs_read(struct unionfs *u, struct nodes_file f, struct unionfs_read r, uint8_t *buf,
		      uint32_t *done) MUST_USE;

struct unionfs_write {
	struct nodes_file to;
	uint64_t off;
	struct bytes data;
	bool append;
	bool is_page; /* the kernel writes back a page of a mapping */
	uint64_t program; /* as in struct event */
};

/* Wait if the store is behind, and check the free space.  Call it before each unionfs_write(). */
enum err unionfs_admit_write(struct unionfs *u, const struct unionfs_write *w) MUST_USE;
enum err unionfs_write(struct unionfs *u, const struct unionfs_write *w) MUST_USE;

/* Call hostspace_wait_begin() for a file. */
struct hostspace_wait;
bool unionfs_begin_wait(struct unionfs *u, struct inode_id file, struct span range,
			struct hostspace_wait *ret);

/* Call host_import(), unless the file is ignored or would be at that path. */
enum err unionfs_import(struct unionfs *u, struct nodes_file to, struct bytes path,
			uint64_t size) MUST_USE;

/* Execute EV_COPY.  Returns ERR_NOTSUP if the two files cannot share their contents. */
enum err unionfs_copy(struct unionfs *u, struct inode_id from, struct inode_id to,
		      struct event *ev) MUST_USE;

/* These work as host_reserve(), host_seek() and host_fsync() do, for one file. */
enum err unionfs_reserve(struct unionfs *u, struct nodes_file f, uint64_t off,
			 uint64_t len) MUST_USE;
enum err unionfs_seek(struct unionfs *u, struct nodes_file f, bool hole, uint64_t *at) MUST_USE;
enum err unionfs_sync(struct unionfs *u, struct nodes_file f, uint64_t program) MUST_USE;

/* Return the time in ns that a write to the inode would set now.  It has whole milliseconds. */
int64_t unionfs_now_ns(struct unionfs *u, struct inode_id inode);

/* ---- claims (replica/claims.h) ---- */

/* Return the claim on a file or NULL, and whether it is shown read-only.  These need the lock. */
const struct claim *unionfs_claim(struct unionfs *u, struct inode_id inode);
bool unionfs_is_protected(struct unionfs *u, struct inode_id inode);

/* Return ERR_REFUSED if another device has claimed the file, or one of the names. */
struct policy_operands;
enum err unionfs_check_inode(struct unionfs *u, struct inode_id inode) MUST_USE;
enum err unionfs_check_names(struct unionfs *u, const struct policy_operands *operands) MUST_USE;

/* Return true if a claim has made one of those checks fail.  This needs the folder lock. */
bool unionfs_has_refused(const struct unionfs *u, const struct claim *c);

/* Queue the attributes of claimed files for invalidation, if the claims have changed. */
void unionfs_invalidate_claimed(struct unionfs *u);
void unionfs_directory_moved(struct unionfs *u); /* a file may now be at a claimed path */

/* Return true if a program has the file open for writing. */
bool unionfs_has_writer(struct unionfs *u, struct inode_id inode);

/* ---- state ---- */

/* Return node_ctimes_hidden().  This needs the folder lock. */
int64_t unionfs_hidden_ctime(struct unionfs *u, struct inode_id inode);

/* Return true if the inode is replicated, so that other devices can read and change it. */
bool unionfs_is_shared(struct unionfs *u, struct inode_id inode);

/* Write the value of the attribute user.peerfs.KEY.  ERR_NODATA if there is none. */
#define UNIONFS_STATE_TEXT 1024
enum err unionfs_state(struct unionfs *u, struct inode_id inode, const char *key,
		       char ret[UNIONFS_STATE_TEXT]) MUST_USE;

/* Set user.peerfs.pin to "keep", "auto" or "evict", without waiting for the effect.  ERR_INVAL for
 * another value, ERR_PERM if the contents cannot be evicted. */
enum err unionfs_pin(struct unionfs *u, struct inode_id inode, struct bytes value) MUST_USE;

/* Get the space and the number of inodes for statfs(2). */
enum err unionfs_space(struct unionfs *u, struct files_space *ret, uint64_t *inodes) MUST_USE;

/* Find what is at a path, and which rule matches it.  Each name of the path is followed by a NUL.
 * Returns false if nothing is there. */
bool unionfs_explain(struct unionfs *u, struct bytes path, struct trees_entry *entry,
		     struct ruling *ruling);

/* Count the ignored files and their bytes, and write why the rules do not apply in full, or "". */
void unionfs_count_ignored(struct unionfs *u, uint64_t *files, uint64_t *bytes,
			   char error[RULES_ERROR_MAX]);

#endif
