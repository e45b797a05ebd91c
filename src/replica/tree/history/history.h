/* SPDX-License-Identifier: MIT */
/*
 * history.h - what was: versions that are heads no more, names that ended
 *
 * Rows are written as records are applied, and let go by the clock when keep_versions is over.
 * Nothing of what is shown depends on them (I2), so members may differ in what they remember.
 * tree/past asks them what stood where, and when.
 */
#ifndef HISTORY_H
#define HISTORY_H

#include "replica/tree/cells.h"

#define HISTORY_SWEEP_ROWS 256 /* looked at in one step */
#define HISTORY_SWEEP_USEC (50u * 1000) /* between two steps of a sweep */
#define HISTORY_PASS_USEC (UINT64_C(3600) * 1000 * 1000) /* between two sweeps */
#define HISTORY_FOLLOWS_LOOKS 1000 /* past versions among which those that are followed may be */
#define HISTORY_FOLLOWS_MAX 8 /* that one version follows: more than one are equal */
#define HISTORY_AHEAD_MS (INT64_C(86400) * 1000) /* a date so far ahead is no date */

enum history_end {
	HISTORY_REPLACED = 1, /* by a version whose author had seen it */
	HISTORY_DROPPED, /* a conflict copy that was removed */
	HISTORY_PROMOTED, /* a conflict copy that became a file of its own */
	HISTORY_GONE /* the last of a removed file whose registers are forgotten */
};
struct history_version { /* a zeroed struct is empty */
	struct inode_id inode;
	struct head h; /* content is borrowed from raw */
	int64_t since_ms; /* when that was heard of here: it is forgotten by this */
	uint64_t until_t; /* timestamp of the record that ended it */
	int64_t until_ms; /* and its time */
	enum history_end end;
	uint64_t by; /* incarnation that ended it */
	struct dot ender; /* that record; for HISTORY_GONE, the last removal */
	struct where ender_in; /* its bundle; seq 0: an own record that was in none yet */
	struct wr raw;
};
/* Name n of inode stood at (parent, name) from from_t until record (until, by). */
struct history_name {
	struct inode_id parent, inode;
	struct name_id n;
	enum inode_type type;
	bool moved; /* to another place; else removed */
	uint64_t from_t;
	struct stamp until; /* inc: who ended it */
	uint64_t until_op; /* of that record; set when a row is read */
	int64_t from_ms, until_ms; /* the times of those two records */
	int64_t since_ms;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
};
#define auto_past __attribute__((cleanup(history_version_fini))) struct history_version

/* ---- written by the view ---- */

/* Record r took head h of inode i away. */
void history_took(struct view *v, struct inode_id i, const struct head *h, const struct record *r);
/* Record r drops version dot of a file, which somebody had as a conflict copy, or makes it a file
 * of its own; whatever else ended that version before. */
void history_copy(struct view *v, struct inode_id file, struct dot dot, const struct record *r);
/* Note that record r promotes a copy which another record has promoted already. */
void history_copy_again(struct view *v, struct inode_id file, struct dot dot,
			const struct record *r);
/* Version r came and others stand beside it: it is told which ones it follows, for its author may
 * have seen the others, too. */
void history_followed(struct view *v, const struct record *r);
/* Record r ends a name; until, until_ms and since_ms are filled in. */
void history_name_ended(struct view *v, struct history_name *h, const struct record *r);
/* Record r removes a name of a file, which another may take over. */
void history_removed(struct view *v, const struct record *r);
/* What the write set of record r is about to take out of places. */
void history_left(struct view *v, const struct record *r);
/* Remember the version, name or removal in a record whose bundle is held and not applied, until the
 * next rebuild.  Other records are ignored.  A removal needs r->in and r->vec.  ERR_IO, ERR_NOMEM.
 */
enum err history_hold(struct view *v, const struct record *r) MUST_USE;
/* Keep the version in a record that was skipped because the tree lacks its file, as after a
 * checkpoint has dropped it.  Other records are ignored.  ERR_IO, ERR_NOMEM. */
enum err history_skip(struct view *v, const struct record *r) MUST_USE;
/* Give a version the end that history_skip() gives it: HISTORY_GONE, by its own record. */
void history_end_as_skipped(struct history_version *h);
bool history_is_skipped(const struct history_version *h);
/* Before the registers of an inode are forgotten: its heads and attributes; and each row of its
 * xattrs. */
void history_forget_xattr(struct view *v, const struct inode_row *i, const struct rkey *row,
			  struct bytes value);
void history_forget(struct view *v, const struct inode_row *i);

/* Give the rows that those two functions would store to a sink.  removal is from history_removal().
 */
struct history_sink {
	void (*put)(void *arg, const struct rkey *key, struct bytes value);
	void *arg;
};
void history_rows_of_inode(struct view *v, const struct inode_row *i,
			   const struct history_version *removal, const struct history_sink *to);
void history_row_of_xattr(struct view *v, const struct rkey *row, struct bytes value,
			  const struct history_version *removal, const struct history_sink *to);
void history_put_version(struct view *v, const struct history_version *h,
			 const struct history_sink *to);
/* Note that a version with this timestamp has been imported.  Its record may still come. */
void history_note_import(struct view *v, uint64_t t);

/* ---- asked ---- */

/* Decode the row of a version.  The content borrows from value, and ret->raw is not touched. */
bool history_read_version(struct view *v, const struct rkey *k, struct bytes value,
			  struct history_version *ret);
/* Return the dot of the record that wrote a row, or zeros if the row has none. */
struct dot history_writer_of(struct view *v, const struct rkey *k, struct bytes value);

/* Return true if a bundle that is held or quarantined has a version or a name of a file. */
bool history_has_held(struct view *v, struct inode_id file);
/* Walk over the removals of a file that are in such bundles. */
struct walk history_held_removals(struct inode_id file);
bool history_held_removals_next(struct view *v, struct walk *w, struct origin *ret);

/* Versions of inode, stamps falling, those with a clock <= t; begun by history_versions(). */
struct walk history_versions(struct inode_id inode, uint64_t t);
bool history_versions_next(struct view *v, struct walk *w, struct history_version *ret);
/* Head k of inode i as a version that did not end. */
void history_head(struct view *v, const struct inode_row *i, uint32_t k,
		  struct history_version *ret);
void history_version_fini(struct history_version *h);
/* Return true if a version that was given to history_hold() replaces this one. */
bool history_is_held_base(struct view *v, struct dot version);
/* Describe the end of a file without names as HISTORY_GONE.  ret->h and ret->raw become empty. */
void history_removal(struct view *v, const struct inode_row *i, struct history_version *ret);
/* Return the last removal of an inode without names, or zeros if it is not known. */
struct dot history_last_removal(struct view *v, struct inode_id id);
/* Names that ended at a place, the last first. */
struct walk history_names(struct inode_id parent, struct bytes name);
/* Start that walk at the last name that ended at or before timestamp t. */
struct walk history_names_until(struct inode_id parent, struct bytes name, uint64_t t);
bool history_names_next(struct view *v, struct walk *w, struct history_name *ret);
/* Decode the row of such a name. */
bool history_read_name(struct view *v, const struct rkey *k, struct bytes value,
		       struct history_name *h);
/* Files of which somebody removed name n, wherever that was, and whatever is shown there since. */
struct walk history_formers(struct name_id n);
bool history_formers_next(struct view *v, struct walk *w, struct inode_id *ret);
/* The first name > after (len 0: any) in parent that something ended at. */
bool history_name_after(struct view *v, struct inode_id parent, struct bytes after,
			uint8_t ret[NAME_BYTES_MAX], size_t *len);
/* Attributes of an inode whose registers are forgotten; it has no heads: they are versions. */
bool history_inode(struct view *v, struct inode_id id, struct inode_row *ret);
/* The next xattr with a key > after of such an inode. */
bool history_xattr(struct view *v, struct inode_id id, struct bytes after, struct wr *key,
		   struct wr *value);
/* The file and version that a copy is of which was promoted or dropped. */
bool history_origin(struct view *v, struct inode_id id, struct inode_id *file, struct dot *dot);
/* The versions that the one of inode with origin o follows, and how many they are; 0: all that its
 * author had seen. */
uint32_t history_follows(struct view *v, struct inode_id inode, const struct origin *o,
			 struct origin ret[HISTORY_FOLLOWS_MAX]);
/* Find the base of a version that has named exactly one, which may be unknown in its inode.  That
 * is recorded only if other versions were beside it. */
bool history_sole_base(struct view *v, struct inode_id inode, const struct origin *o,
		       struct dot *ret);
/* Let the row of a version name the bundle that an imported row for the same version names. */
void history_take_bundle(struct view *v, const struct history_version *imported);
/* Mark a stored version as skipped if the imported one is, and the tree has neither its record nor
 * the record that ended it. */
void history_take_skip(struct view *v, const struct history_version *imported);
/* Return true if the tree lacks a record, although the history may still have its rows.  It was
 * quarantined, or was lost when this device loaded a checkpoint. */
bool history_is_lost(struct view *v, struct dot record);
/* Whether that was told of a version: h->end is only what was heard first. */
bool history_was_copy(struct view *v, const struct history_version *h);
/* The same, but return false if the record that promoted or dropped the copy is lost. */
bool history_was_accepted_copy(struct view *v, const struct history_version *h);

/* ---- expiry ---- */

/* Return true if a hold, an undecided mass change or an open conflict needs an expired row. */
bool history_outlasts_expiry(struct view *v, const struct rkey *k, struct bytes value);

struct history_sweep { /* zeroed: at the beginning */
	uint64_t due_usec; /* of the next step */
	struct rkey at; /* rows up to there are done; len 0: a sweep begins */
	bool has_collector; /* only the collector of contents deletes rows, as it knows the holds */
	bool has_garbage; /* set when a row is left for it; the caller clears it */
};
/*
 * One step of a sweep, if it is due: rows whose end is longer ago than keep_ms go.  A date that is
 * ahead of the clock by more than HISTORY_AHEAD_MS becomes now.  keep_ms 0: all is kept.
 * ERR_IO, ERR_NOMEM.
 */
enum err history_sweep(struct view *v, struct history_sweep *s, uint64_t now_usec, int64_t wall_ms,
		       int64_t keep_ms) MUST_USE;

struct history_expiry {
	int64_t today_ms; /* the new date of rows that are protected, or dated in the future */
	int64_t cutoff_ms; /* rows with an earlier date have expired */
	/* Optional: return true to leave an expired row for later.  writer is its record. */
	bool (*defers)(void *arg, struct dot writer);
	void *arg;
};
enum history_found {
	HISTORY_FOUND_END,
	HISTORY_FOUND_VERSION,
	HISTORY_FOUND_HELD, /* by history_hold(); only the content and the date are set */
	HISTORY_FOUND_NAME, /* with an expiry, if it has not expired; only the two dates are set */
	HISTORY_FOUND_OTHER
};
/*
 * Read the row after *at, which starts zeroed, for the collector of contents.  Unless expiry is
 * NULL, another row is swept.  Names come before versions, so no name outlasts its contents.
 * Failures are in v->bad.
 */
enum history_found history_scan(struct view *v, struct rkey *at,
				const struct history_expiry *expiry, struct history_version *ret);
/* Find the next version that was given to history_hold().  *at starts zeroed.  The manifest *ret is
 * valid until the next use of the view.  Returns false at the end, or with a failure in v->bad. */
bool history_next_held(struct view *v, struct rkey *at, struct bytes *ret);
enum err history_delete(struct view *v, const struct history_version *h) MUST_USE;

#endif
