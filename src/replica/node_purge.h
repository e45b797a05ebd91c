/* SPDX-License-Identifier: MIT */
/* node_purge.h - the purges that this device has requested, or has yet to complete */
#ifndef NODE_PURGE_H
#define NODE_PURGE_H

#include "codec/purge_list.h"
#include "replica/step/step.h"

struct node;
struct node_purge;
struct compact_entry;
struct checkpoint;
struct purge_plan;

/* ---- for the daemon ---- */

/*
 * The argument of EV_PURGE.  PURGE_ASK returns ERR_REFUSED if this device is no admin,
 * ERR_MALFORMED, and ERR_TOOBIG if too many inodes wait for a purge.  The next tick writes it to
 * the journal.
 *
 * PURGE_REPEAT begins the last purge again, if there is one.  Send it after adding blocks that may
 * have been purged.  If the purge was complete, the step writes the change to the journal.
 */
struct purge_request {
	enum { PURGE_ASK, PURGE_REPEAT, PURGE_FILES_ERASED } what;
	struct bytes list; /* ASK: borrowed */
	uint16_t tag; /* ASK: a checksum of the path, for node_purge_was_asked() */
	uint64_t number; /* FILES_ERASED: from node_purge_files_due() */
};

enum purge_phase {
	PURGE_IDLE,
	PURGE_TRUNCATING, /* the logs; it waits until all members have adopted the checkpoint */
	PURGE_FORGETTING, /* rows */
	PURGE_IN_USE, /* a program has a purged file open */
	PURGE_COLLECTING,
	PURGE_UNREAD, /* a manifest is missing without which no block may go */
	PURGE_AWAITS_MEMBERS, /* on a helper */
	PURGE_LISTING, /* on a helper */
	PURGE_ERASING_FILES
};
struct purge_status {
	enum purge_phase phase;
	bool is_requested; /* this admin has a list for its next checkpoint */
	bool is_saved; /* the journal has the request */
	uint64_t number; /* of the last checkpoint with a purge, or 0 */
};
void node_purge_status(const struct node *n, struct purge_status *ret);
/* Return true if one of this device's last requests had this tag, and is not older than since_ms.
 */
bool node_purge_was_asked(const struct node *n, uint16_t tag, int64_t since_ms);
/* Return true if this device has requested the purge of an inode while that was deleted, and not
 * before the removal with the timestamp removed_t. */
bool node_purge_was_deleted(const struct node *n, struct inode_id inode, uint64_t removed_t);
/* Append the list of all that this device has requested, or is erasing. */
void node_purge_put_lists(const struct node *n, struct wr *to);
/* Call purge_plan_work() on the present tree. */
enum err node_purge_plan(struct node *n, struct purge_plan *plan) MUST_USE;
/* Return a timestamp that no record in the tree exceeds. */
uint64_t node_purge_now(const struct node *n);
/*
 * Return a number if the rows and blocks of a purge are gone, or 0.  The owner must then remove all
 * unused bytes from the store's files, and answer with PURGE_FILES_ERASED.  It must begin again if
 * it gets another number.
 */
uint64_t node_purge_files_due(const struct node *n);
/* Let the next tick drop the tombstones that it can, instead of waiting for the usual delay. */
void node_purge_hurry_tombstones(struct node *n);

/* ---- for the other parts of the node ---- */

struct node_purge *node_purge_new(void); /* NULL: no memory */
void node_purge_free(struct node_purge *state); /* accepts NULL */
enum err node_purge_load(struct node *n) MUST_USE;
enum err node_purge_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
bool node_purge_needs(struct node *n, const struct compact_entry *entry);
size_t node_purge_room(const struct node *n);
/* Return the PART_PURGE of this admin's next checkpoint.  It is empty if none is wanted. */
struct bytes node_purge_pending(struct node *n);
/* Call this when a checkpoint has become the base, also in a replay. */
enum err node_purge_adopted(struct node *n, const struct checkpoint *c) MUST_USE;
/* Return the number of the checkpoint up to which this device has completed all purges. */
uint64_t node_purge_erased(const struct node *n);
/* Return false while history_pages_export() would not leave out all that has been purged. */
bool node_purge_is_ready(const struct node *n);
/* Return true while history_pages_export() leaves out everything, because a purge was missed. */
bool node_purge_drops_history(const struct node *n);
/* Return true from the adoption of a purge until this device has dropped its blocks. */
bool node_purge_is_collecting(const struct node *n);
/* Return the checkpoint up to which a purge needs the logs truncated, or 0. */
uint64_t node_purge_floor_wanted(const struct node *n);

#endif
