/* SPDX-License-Identifier: MIT */
/*
 * view.h - the registers and the one tree they show (peerfs-merge(7))
 *
 * view_apply() takes records in causal order and keeps the rows; all else asks.  The tree is a
 * function of the records applied: the model in tests/model is the judge.  Evaluation is
 * incremental: a record costs what it touches.  The entries of a directory that are derived
 * (losers, copies) are worked out together when they are first asked for, and then follow the
 * records.  The view is the only producer of "changed".
 *
 * One owner, under the node's lock.  Borrowed results (names, targets, contents, values) are
 * valid until the next call on the view, queries included, unless a struct holds its own buffer.
 */
#ifndef VIEW_H
#define VIEW_H

#include "replica/db/kv.h"
#include "replica/tree/shown.h"

/* Of what programs make; moves, and devices that work apart, can bring about more. */
#define VIEW_DEPTH_MAX 1024 /* directories in one another, the root not counted */
#define VIEW_INODES_MAX UINT64_C(50000000) /* view_inodes() */

struct view;

/* kv outlives the view.  NULL: no memory. */
struct view *view_new(struct kv *kv, const struct view_hooks *hooks);
void view_free(struct view *v); /* accepts NULL */
/* Whether changes of entries tell what was there before, which costs a look for each. */
void view_tell_before(struct view *v, bool yes);
/* Set the table of ended logs, to which the vectors of rows are bound. */
void view_set_ended(struct view *v, const struct ended *table);
/* Make the view skip discard records, as the first release does.  Call it before any record. */
void view_skip_discards(struct view *v);
/* Set whether local operations write discard records.  At first they do not. */
void view_write_discards(struct view *v, bool yes);
void view_reload(struct view *v); /* other rows have replaced its own: forget what is cached */

/*
 * Apply one record: r->in (own records not yet cut: {incarnation, 0}) and r->vec are set.
 * "r saw s" is: same dot.inc: r.op > s.op; else, when line() says so: r.t > s.t; else r.vec covers
 * s.in. (in.seq 0, own records not yet cut: ask where().) A record whose dot was applied before is
 * a no-op.  Unknown kinds are a no-op. ERR_MALFORMED when it refers to what its author cannot have
 * seen (an unknown inode): nothing is changed then.  ERR_NOMEM, ERR_IO.
 */
enum err view_apply(struct view *v, const struct record *r) MUST_USE;
/* Show or hide the removed file that an applied record is about, if the hooks now give other
 * answers about who had seen the record.  The view must still be rebuilt.  ERR_NOMEM, ERR_IO. */
enum err view_review_kept(struct view *v, const struct record *r) MUST_USE;

/* The work of all calls so far: rows looked for, ids compared, bytes copied, weighed so that
 * VIEW_WORK_MS take about a millisecond.  It follows from the calls alone, not from the machine. */
#define VIEW_WORK_MS 250000
#define VIEW_WORK_SEARCH 64 /* for the next row */
uint64_t view_work(const struct view *v);
void view_spend(struct view *v, uint64_t work); /* what a hook does counts, too */
/*
 * A trial: until view_tried(), calls fail with ERR_TOOBIG once they have taken more than so much
 * work.  If they did (*undone), all rows are as they were before, and what changed() was told in
 * the meantime is void.  ERR_NOMEM, ERR_IO: they could not be put back.
 */
void view_try(struct view *v, uint64_t work);
enum err view_tried(struct view *v, bool *undone) MUST_USE;

/* ---- what is shown ---- */

/* dir: shown (canonical) directory.  ERR_NOENT, ERR_NOTDIR (no such directory is shown). */
enum err view_lookup(struct view *v, struct inode_id dir, struct bytes name,
		     struct shown *ret) MUST_USE;
/* The first entry with a name > after in byte order (after.len 0: the first); ERR_NOENT at the end.
 */
enum err view_next(struct view *v, struct inode_id dir, struct bytes after,
		   struct shown *ret) MUST_USE;
/* One shown entry of inode id (the one beside the oldest name first); ERR_NOENT if not shown. */
enum err view_find(struct view *v, struct inode_id id, struct shown *ret) MUST_USE;
/* The k-th of them, from 0. */
enum err view_find_kth(struct view *v, struct inode_id id, uint32_t k, struct shown *ret) MUST_USE;
/* The path from the root, "/" separated, into buf; ERR_NOENT if not shown, ERR_RANGE. */
enum err view_path(struct view *v, struct inode_id id, char *buf, size_t size) MUST_USE;

/* Also for inodes that are shown nowhere any more but are still known; ERR_NOENT if unknown. */
enum err view_stat(struct view *v, struct inode_id id, struct view_attr *ret) MUST_USE;
enum err view_born(struct view *v, struct inode_id id, struct stamp *ret) MUST_USE; /* likewise */
/* Of a file without names: whether it lost them by removals of lives that is() says yes to, and by
 * no others.  False also if it is not known. */
bool view_removed_by(struct view *v, struct inode_id id, bool (*is)(void *arg, uint64_t life),
		     void *arg);
bool view_is_shown(struct view *v, struct inode_id id);
/* Whether it is a directory that is shown, and not as another that it is united with. */
bool view_is_itself(struct view *v, struct inode_id dir);
/* Where a directory stands, or stood; false: it is the root, or no directory. */
bool view_parent(struct view *v, struct inode_id dir, struct inode_id *ret);
/* value borrowed; ERR_NODATA */
enum err view_xattr(struct view *v, struct inode_id id, struct bytes key,
		    struct bytes *value) MUST_USE;
/* The first key > after with a value; ERR_NODATA at the end. */
enum err view_xattr_next(struct view *v, struct inode_id id, struct bytes after,
			 struct bytes *key) MUST_USE;
/* Dots of the visible head of inode id that is shown as itself, and of the heads hidden behind
 * it: what a new version replaces.  At most max; ERR_NOENT, ERR_FULL. */
enum err view_bases(struct view *v, struct inode_id id, struct dot *ret, uint32_t max,
		    uint32_t *count) MUST_USE;

/* A hash over the whole shown tree (paths, types, contents, modes, xattrs, ids): equal trees, equal
 * digests.  Costs a walk. */
enum err view_digest(struct view *v, struct hash *ret) MUST_USE;
/* Forget what no record to come can concern, a bounded part of it in one call.  Shows nothing
 * else than before.  Called between bundles. */
enum err view_forget(struct view *v, const struct forget_below *b, struct forgotten *ret) MUST_USE;
/*
 * Whether, since it was last asked, a record met something that may have been forgotten: an inode
 * that is not known, or a file of which heads were.  If its author had applied less than all that
 * was forgotten here, it may mean what is no more, and the view must be made again without
 * forgetting: members who had not forgotten it show it.
 */
bool view_doubtful(struct view *v);
/* Whether it depends on who had seen whom what is shown of the inodes that a record is about. */
bool view_contested(struct view *v, const struct record *r);
/* Return true if the tree differs from that of a device that skips discard records.  Garbage
 * collection and rebuilds do not change the answer. */
bool view_depends_on_discards(struct view *v);
/* Mark the view as needing a rebuild.  The mark survives a restart, and ends with the rebuild. */
enum err view_note_stray(struct view *v) MUST_USE;
enum err view_is_stray(struct view *v, bool *ret) MUST_USE;
/* The vector below which all lies that was forgotten since the view was made; owned; NULL: nothing
 * was. */
enum err view_forgot(struct view *v, struct vector **ret) MUST_USE;
enum err view_forgetting(struct view *v, struct forgetting *ret) MUST_USE;
uint64_t view_inodes(struct view *v); /* inodes known, for statfs */
uint64_t view_names(struct view *v); /* of files, symlinks and the like that stand somewhere */
void view_check(struct view *v); /* asserts the invariants of its rows; costs a walk */

#endif
