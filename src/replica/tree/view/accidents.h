/* SPDX-License-Identifier: MIT */
/*
 * accidents.h - find large changes that are no mass changes
 *
 * An *accident* is a range of one device's entries (alerts.h) that deletes, trashes or rewrites a
 * large share of the folder, or deletes or trashes very many files.  It is accepted and rejected
 * like a mass change.  But it is never held, and protects no version.
 *
 * In its struct alert_change, raised says that it has reached the share, and last_ms is the date by
 * which it expires.  Failures are in v->bad.
 */
#ifndef ACCIDENTS_H
#define ACCIDENTS_H

#include "replica/tree/history/alert_rows.h"

#define ACCIDENTS_PERCENT 30
#define ACCIDENTS_MIN_FILES 20 /* for the share */
#define ACCIDENTS_MANY_FILES 1000

/* Return true if so many files of any age reach either size.  gone of them are not in the tree. */
bool accidents_is_large(struct view *v, uint64_t files, uint64_t gone);

/* Return true if a record moves something from the directory from into the trash. */
bool accidents_is_trashing(struct view *v, const struct record *r, struct inode_id from);
/* Return true if an adoption has copied a file into the folder.  It counts however young it is. */
bool accidents_is_adopted(struct view *v, const struct inode_row *i);
/* Return true if an entry is a removal, and no other file has taken the name since. */
bool accidents_has_left_gap(struct view *v, const struct alert_entry *e);
/* Set the weight of a record's entry from its harm, before it is written.  i is the inode as it was
 * before the record. */
void accidents_weigh(struct view *v, const struct alert_author *a, const struct record *r,
		     const struct inode_row *i, struct alert_entry *e);
/* Let the latest accident include a written entry without a weight, if the same program goes on
 * removing.  previous is the position of the entry before it. */
void accidents_extend(struct view *v, const struct device_id *d, const struct alert_entry *e,
		      uint64_t previous);
/* Add a written entry to the window.  Returns true if an accident begins or reaches the share. */
bool accidents_add(struct view *v, const struct alert_author *a, const struct record *r,
		   const struct alert_entry *e);
/* Take the entries out of the window that are before a->first, or older than window_ms. */
void accidents_shrink_window(struct view *v, const struct alert_author *a, uint64_t window_ms);
/* Note that a new file has taken over a name id, so that the last removal was a rewrite. */
void accidents_note_replaced(struct view *v, const struct device_id *d, struct name_id name);

/* End the accidents within a range of positions.  The caller writes *a. */
void accidents_end(struct view *v, struct alert_author *a, uint64_t first, uint64_t last);
/* Copy the accidents that a rebuilt view lacks because a checkpoint has replaced their records.
 * Leave out those dated before cutoff_ms, and purged files.  ERR_NOMEM, ERR_IO, ERR_DAMAGED. */
enum err accidents_carry(struct view *from, struct view *to, int64_t cutoff_ms) MUST_USE;

#endif
