/* SPDX-License-Identifier: MIT */
/*
 * close_record.h - find out whether the writer of a version has closed the file
 *
 * The mark of a version says that its file was still open (codec/save_mark.h).  If the program then
 * closes the file without another write, no version tells other devices.  A second version with the
 * same contents would conflict with a concurrent edit, and bring back a removed file.  The writer's
 * device therefore sends a *close record*: it removes the extended attribute CLOSE_RECORD_KEY,
 * which no file has.  That changes only the stamp of the attribute, in every release.
 *
 * A device also sends one before its first open version of a file, as a promise to send another.
 */
#ifndef PEERFS_CLOSE_RECORD_H
#define PEERFS_CLOSE_RECORD_H

#include "codec/record.h"
#include "replica/tree/row_types.h"
#include "replica/tree/view/view.h"

#define CLOSE_RECORD_KEY "peerfs.closed"

enum close_state {
	CLOSE_BEFORE_VERSION, /* no writer had the file when the version was committed */
	CLOSE_UNKNOWN, /* the version's device has not promised a close record */
	CLOSE_AWAITED, /* the writer still has the file open */
	CLOSE_AFTER_VERSION, /* a close record has followed the version */
};

struct close_facts {
	uint64_t version_t;
	uint64_t record_t; /* of the file's latest close record, or 0 */
	bool has_same_device; /* that record and the version come from one device */
};

enum close_state close_record_decide(const struct close_facts *facts);

/* Return true if the timestamp of a version says that a writer still had the file open. */
bool close_record_was_open(uint64_t version_t);

/* Return true for a close record. */
bool close_record_is(const struct record *r);

/* Return the stamp of a file's latest close record, or zeros. */
struct stamp close_record_stamp(struct view *v, struct inode_id file);

/* Return the state of one of a file's current versions. */
enum close_state close_record_state_of(struct view *v, struct inode_id file,
				       const struct origin *version);

/* Return the state of the version that a file shows.  It is CLOSE_UNKNOWN for a conflict copy, and
 * for an inode without a version. */
enum close_state close_record_state(struct view *v, struct inode_id file);

#endif
