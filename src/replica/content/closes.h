/* SPDX-License-Identifier: MIT */
/*
 * closes.h - tell other devices when a file is closed that got a version while it was open
 *
 * close_record.h explains the record.  Each such file has a row until its close has been
 * reported.  A replay restores the rows, so the first tick after a crash reports the files that
 * have lost their writers.
 */
#ifndef PEERFS_CLOSES_H
#define PEERFS_CLOSES_H

#include "replica/content/content.h"

/* Review all rows.  Without is_shared, no close record is promised, and so none is sent. */
void closes_start(struct content *c, bool is_shared);

/* Promise a close record, unless this device has done so for the file.  Call it before a version
 * of an open file gets its timestamp. */
enum err closes_promise(struct content *c, struct step *s, struct inode_id file) MUST_USE;

/* Note that a file has got a version while it was open.  The replay must call this too. */
enum err closes_note_version(struct content *c, struct inode_id file) MUST_USE;

/* Note that a writer is about to close the open file with this number. */
void closes_note_release(struct content *c, uint64_t file);

/* Note that a file without writers has lost a draft. */
void closes_review(struct content *c, struct inode_id file);

/* Return true if closes_next() may find a file. */
bool closes_are_due(const struct content *c);

/*
 * Find a file whose close must be reported now, after *file, which starts as zeros.
 *
 * Returns ERR_NOENT after the last one.  It removes the rows that are no longer needed.
 */
enum err closes_next(struct content *c, struct inode_id *file) MUST_USE;

/* Send the close record of a file that closes_next() has found. */
enum err closes_report(struct content *c, struct step *s, struct inode_id file) MUST_USE;

/* Note that another device's close record for a file has been applied. */
void closes_arrived(struct content *c, struct step *s, struct inode_id file);

#endif
