/* SPDX-License-Identifier: MIT */
/*
 * content.h - open files, what programs write into them, and when that becomes a version
 *
 *	clean --write--> active --last close, quiet, or its time--> cut --EV_SEALED--> version
 *
 * A close in a loop of appends commits later: see appends.h.
 *
 * A handle stays on the version it was opened on: when another version comes to be shown, the
 * file is stale (ACT_NEW_DATA), new opens get a new file, and what is written through the old
 * handle continues the old version.  A stale file that is only read may grow: see follow.h.
 */
#ifndef CONTENT_H
#define CONTENT_H

#include "replica/content/streams.h"
#include "replica/content/work.h"
#include "replica/transfer/fetch.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/query/past.h"

#define CONTENT_QUIET_USEC (2u * 1000 * 1000) /* without writes: a version is cut */
#define CONTENT_BUSY_USEC (30u * 1000 * 1000) /* at the latest, or 10 times its sealing time */
#define CONTENT_BUSY_BYTES (UINT64_C(4) << 30) /* or when so much of it is in the data log */
#define CONTENT_RETRY_USEC (5u * 1000 * 1000) /* after a failed sealing, at the least */
#define CONTENT_RETRY_MAX_USEC (UINT64_C(480) * 1000 * 1000)

struct content;
struct content_config {
	struct kv *kv;
	struct view *view;
	struct outbox *outbox;
	struct fetch *fetch;
	const char *device_name; /* in the names of files that stand beside; outlives it */
	/* Report a change that the view does not know of, as view_hooks.changed() does. */
	void (*changed)(void *arg, const struct change *c);
	void *arg;
};
struct content *content_new(const struct content_config *c);
void content_free(struct content *c); /* accepts NULL */
/*
 * Set the function that is asked before a version overwrites all of a file's visible version.  If
 * it returns true, that one stays as a conflict copy, and the base is *ret_base, or none if that is
 * zero.
 */
typedef bool content_base_hook(void *arg, struct inode_id file, struct process_id saver,
			       struct dot *ret_base);
void content_set_base_hook(struct content *c, content_base_hook *hook, void *arg);
enum err content_load(struct content *c) MUST_USE;
enum err content_start(struct content *c, struct step *s) MUST_USE; /* cut what a crash left */
/* node_hand_over(), node_take_over() */
void content_hand_over(struct content *c, struct wr *to);
enum err content_take_over(struct content *c, struct bytes files) MUST_USE;
/* After a replay: what was written over other versions of inode than that is not for new opens. */
void content_shown_is(struct content *c, struct inode_id inode, struct dot version);

bool content_has_room(const struct content *c); /* for a file more: NODE_FILES_MAX */
enum err content_made(struct content *c, struct step *s, struct event *ev) MUST_USE;
/* What is written to inode and could not be cut is looked at again, by the next tick. */
void content_wake(struct content *c, const struct step *s, struct inode_id inode);
enum err content_open(struct content *c, struct event *ev) MUST_USE;
/* A version as it is, to be read; released as any file.  ERR_NFILE, ERR_NOMEM. */
enum err content_open_version(struct content *c, const struct past_version *v,
			      uint64_t *file) MUST_USE;
/* Whether something is written into inode that is no version yet. */
bool content_is_written(struct content *c, struct inode_id inode);
struct content_opened {
	struct inode_id inode;
	struct dot version;
	struct bytes manifest; /* of that version, until the next step; empty: it has none */
	bool is_open; /* a program still has it */
	bool is_written; /* it is open for writing, or has a draft */
};
/* Describe a file number of EV_OPEN.  The result is zeroed if there is no such file. */
struct content_opened content_describe_open(struct content *c, uint64_t file);
enum err content_release(struct content *c, struct step *s, struct event *ev) MUST_USE;
enum err content_write(struct content *c, struct step *s, struct event *ev) MUST_USE;
enum err content_truncate(struct content *c, struct step *s, struct event *ev) MUST_USE;
enum err content_zero(struct content *c, struct step *s, struct event *ev) MUST_USE;
enum err content_copy(struct content *c, struct step *s, struct event *ev) MUST_USE;
/* Set the modification time on what is being written, or sealed; false: its version is cut already,
 * or there is none: an attribute record is needed too. */
enum err content_touch(struct content *c, struct step *s, struct inode_id inode, uint64_t file,
		       int64_t mtime_ns, bool *ret) MUST_USE;
/* Set the mode, owner or time of an open file whose inode is no longer in the tree.  The value is
 * kept in memory, and other attributes are not kept.  Return false if inode is no such file. */
bool content_set_dropped(struct content *c, struct inode_id inode, const struct attr_value *v);
/*
 * The last name of inode, at that place, is about to go by a local operation.  What was written to
 * it over an older version than the one shown, is closed and has not been sealed is then no part of
 * what the operation saw: it becomes a file of its own, beside the place, when it is sealed, as it
 * would have stood there as a conflict copy had it been sealed in time.
 */
enum err content_beside(struct content *c, struct step *s, struct inode_id inode,
			const struct place *at) MUST_USE;
/*
 * Call these before and after the tree is replaced by a checkpoint, which may lack a file that is
 * being written.  What is written to such a file becomes a new file beside its old place.
 */
enum err content_note_places(struct content *c, struct step *s) MUST_USE;
void content_review_places(struct content *c);
/* Note the old place of a file that the tree has lost already. */
enum err content_note_place(struct content *c, struct step *s, struct inode_id inode,
			    const struct place *at) MUST_USE;
/* Set whether the sealing of drafts is put off, so that none becomes a version. */
void content_pause(struct content *c, bool is_paused);
enum err content_sealed(struct content *c, struct step *s, struct event *ev) MUST_USE;
/* Declare that the history does not need the versions of removed files that are still in the data
 * log: one of them, or all.  Such a version is dropped if sealing it fails for lack of space.  The
 * second function also retries the failed ones now.  Neither writes to the journal. */
void content_expire_draft(struct content *c, uint64_t work);
enum err content_expire_drafts(struct content *c, struct step *s) MUST_USE;
enum err content_cut_all(struct content *c, struct step *s) MUST_USE;
/* Another device's bundle is about to be applied.  What was written here to files that it removes
 * becomes a version first, which has not seen that: so it stays, as any edit does.  Without
 * may_commit, the drafts become such versions later. */
enum err content_cut_before(struct content *c, struct step *s, const struct bundle *b,
			    bool may_commit) MUST_USE;
/* It was applied.  Who holds a file for writing that lost its last name by that may go on: what is
 * written then has not seen the removal either. */
enum err content_removed(struct content *c, struct step *s) MUST_USE;
/* The view says another version of inode may be shown.  *news: the kernel's pages of it are out of
 * date (they are not when the version is what was written here). */
enum err content_changed(struct content *c, struct step *s, struct inode_id inode,
			 bool *news) MUST_USE;
/* The view is about to be made again; it was made again: as content_changed() for every open file.
 */
enum err content_before(struct content *c) MUST_USE;
enum err content_recheck(struct content *c, struct step *s) MUST_USE;
/* Do that for the names alone, if the previous daemon has called content_before() and then handed
 * over.  Otherwise nothing happens. */
enum err content_review_names(struct content *c) MUST_USE;
enum err content_tick(struct content *c, struct step *s) MUST_USE;
uint64_t content_deadline(const struct content *c);
void content_settled(struct content *c, struct step *s, uint64_t work,
		     enum err err); /* of WAITER_WORK */
enum err content_replay(struct content *c, const struct step *s, uint8_t kind,
			struct bytes body) MUST_USE;
/* Show each run of bytes in the data log that a journal payload names; ends at an error of look().
 */
struct written {
	uint64_t addr, len, sum; /* sum: as it came with EV_WRITE */
	int64_t mtime_ns;
};
enum err content_written(struct bytes payload, enum err (*look)(void *arg, const struct written *w),
			 void *arg) MUST_USE;
uint64_t content_written_since(const struct content *c); /* node_unsealed_since() */

bool content_unsealed(void *content, struct inode_id inode, uint64_t t); /* hook of the outbox */
enum err content_stat(struct content *c, struct inode_id inode, uint64_t file,
		      struct node_stat *ret) MUST_USE;
enum err content_seek(struct content *c, uint64_t file, uint64_t off, bool hole,
		      uint64_t *ret) MUST_USE; /* node_seek() */
/* Map a range of an open file.  Missing pieces are listed in the sink. */
struct content_range {
	uint64_t file, off, len;
	uint64_t size; /* result: of the file */
	struct inode_id inode; /* result */
	struct dot version; /* result: the one that the file is based on */
};
enum err content_map(struct content *c, struct content_range *r, struct sink *sink) MUST_USE;
enum err content_work_map(struct content *c, uint64_t work, uint64_t off, uint64_t len,
			  struct sink *sink) MUST_USE;
/* Return the kind of SQLite journal that the sealer must read for this work, or SQLITE_NONE. */
enum sqlite_kind content_work_journal(struct content *c, uint64_t work);
uint64_t content_work_size(struct content *c, uint64_t work);
struct inode_id content_work_inode(struct content *c, uint64_t work); /* {0, 0}: no such work */
/* Of an open file that stands on the version shown; else {0, 0}. */
struct inode_id content_shown_inode(struct content *c, uint64_t file);
bool content_work_shown(struct content *c, uint64_t work); /* over the version that is shown */
enum err content_work_reuse(struct content *c, uint64_t work, uint64_t off,
			    struct entry *ret) MUST_USE;
/* How an open file is being read, and its size; NULL: it is not open. */
struct streams *content_streams(struct content *c, uint64_t file, uint64_t *size);
bool content_segment_in_use(struct content *c, uint64_t segment);
/* The oldest version that has its clock and is not emitted yet, if it is older than *ret. */
void content_held(struct content *c, struct oldest *ret);
/* Less of *acked, an owned vector: what may yet be written to files that others removed will not
 * have seen all of that.  own: the log that it goes into.  *any: there are such files, until they
 * are closed. */
enum err content_unaware(struct content *c, uint64_t own, struct vector **acked,
			 bool *any) MUST_USE;
bool content_is_open(struct content *c, struct inode_id inode);
bool content_has_writers(struct content *c); /* any file is open for writing */
bool content_busy(struct content *c, struct inode_id inode); /* open, or being written */
/* Show each manifest that a file or its drafts rely on, until show fails.  file 0: of all files. */
enum err content_each_manifest(struct content *c, uint64_t file,
			       enum err (*show)(void *arg, struct bytes manifest),
			       void *arg) MUST_USE;
struct content_draft {
	struct inode_id inode;
	struct bytes base; /* encoded manifest, borrowed; may be empty */
	struct dot dot; /* this and the timestamp are zero until the draft is committed */
	uint64_t t;
};
/* Append the number of each file that has a draft, as a u64. */
void content_list_drafts(struct content *c, struct wr *files);
/* Describe the oldest draft of a file.  Return false if it has none, or the file is gone. */
bool content_get_draft(struct content *c, uint64_t file, struct content_draft *ret);
/* Return true if an edit has given a removed file its name back since the previous call. */
bool content_take_relinked(struct content *c);
/* Return true if a version is open for writing, or is the base of a draft. */
bool content_is_edited(struct content *c, struct inode_id inode, struct dot version);
/* Return true if a program has any version of a file open for writing. */
bool content_is_open_for_writing(struct content *c, struct inode_id inode);
/* Return the table of the versions that programs have read. */
struct loads *content_loads(struct content *c);
/* Return true if a version is open in any way, as its file or as a conflict copy. */
bool content_is_open_at(struct content *c, struct inode_id inode, struct dot version);
/* Return true if an attempt to seal a version is under way that began at usec or before. */
bool content_seals_since(const struct content *c, uint64_t usec);
/* Return true if the sealing of a draft has failed, or waits for blocks of its base. */
bool content_has_stalled_seal(const struct content *c);
/* Return true if a version may yet be published that takes over blocks which are not here, and
 * which no current version of its file needs.  Other members must then keep old versions.
 * The same holds while a removed file may come back as a conflict copy (overtaken.h).
 * *ret_edits_replaced is set if a replaced version is edited at all, even with all blocks here. */
bool content_borrows(struct content *c, bool *ret_edits_replaced);
/* Return true if an open file is such a version, so that no copy may take over its blocks. */
bool content_is_outdated(struct content *c, uint64_t file);
/*
 * Handle EV_LOAD, which must succeed before EV_RESTORE refers to a version that is not current:
 * other devices may drop its blocks at any time.  The version must stay open until then.
 * ERR_BUSY: step again.  ERR_AGAIN: blocks were requested, so step again when one has come.
 * ERR_UNREACHABLE: a block cannot be fetched or stored.
 */
enum err content_load_version(struct content *c, struct event *ev) MUST_USE;
uint64_t content_works(const struct content *c); /* that are yet to be published */
/* What this device writes is not accepted any more, from some point on, or that is over.  Files may
 * have lost their names by that alone: until it is over versions of them go out, too. */
void content_ends(struct content *c, bool ended);
uint64_t content_bytes(const struct content *c); /* unsealed, in the data log */

#define REUSE_ADDR UINT64_MAX /* in a struct sealed_piece: the block was stored already */
struct reuse_search { /* of one ingestion; zeroed at first */
	struct map *by_id; /* chunk id -> struct entry; the caller frees it */
	uint64_t off, end; /* the caller sets its offset in the draft; by_id serves up to end */
};
/* Find a stored chunk of a draft's sources that claims the id, length and epoch of ret->entry. */
bool content_ingest_candidate(struct content *c, uint64_t work, struct reuse_search *search,
			      struct piece *ret);
/* Return the encoded manifest whose chunks the ingestion of a draft takes over.  It may be empty.
 */
struct bytes content_ingest_base(struct content *c, uint64_t work);
/* Begin an import into a new, empty file without a name.  Return its number, or 0. */
uint64_t content_ingest_import(struct content *c, uint64_t file, uint64_t now);
/* Handle EV_SEALED.  Returns ERR_NOENT if it is not of an import, and ERR_STALE if that was
 * cancelled.  An empty manifest gives the import up. */
enum err content_ingest_imported(struct content *c, struct step *s, struct event *ev) MUST_USE;

#endif
