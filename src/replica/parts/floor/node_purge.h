/* SPDX-License-Identifier: MIT */
/* node_purge.h - the purges that this device has requested, or has yet to complete */
#ifndef NODE_PURGE_H
#define NODE_PURGE_H

#include "codec/purge_list.h"
#include "replica/parts/core/part.h"

struct node_purge;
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
 *
 * PURGE_ALLOW calls purge_wait_allow().
 */
struct purge_request {
	enum { PURGE_ASK, PURGE_REPEAT, PURGE_ALLOW, PURGE_FILES_ERASED } what;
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
	bool is_saved; /* the journal has the request and the ledger */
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
/* Read the list of a checkpoint.  Returns ERR_NOENT if it has none that can be used. */
enum err node_purge_read_list(struct node *n, const struct checkpoint *c, struct wr *to) MUST_USE;
/* Return or replace the list that purge_wait.c stores here.  The next tick saves a change. */
struct bytes node_purge_ledger(const struct node *n);
enum err node_purge_set_ledger(struct node_purge *p, struct wr *take) MUST_USE;

/* ---- for node_purge_run.c ---- */

#define PURGE_LIST_BYTES_MAX ((size_t)PURGE_ENTRIES_MAX * PURGE_ENTRY_BYTES)

struct purge_progress {
	enum purge_phase phase;
	uint64_t seen, erased; /* as in struct purge_state */
	struct bytes list;
	bool has_missed, has_request;
	bool is_carried; /* the base has a list that is still in the request */
	bool is_unsaved;
};

/* Begin a phase. */
void node_purge_enter(struct node_purge *p, enum purge_phase phase);
/* Write the rows that have changed, and their journal entries. */
enum err node_purge_save(struct node *n) MUST_USE;
/* Add to the request.  Returns ERR_MALFORMED, ERR_TOOBIG or ERR_NOMEM. */
enum err node_purge_add_request(struct node_purge *p, const struct purge_request *request,
				int64_t now_ms, uint64_t now_t) MUST_USE;
/* Add the list of a checkpoint to what is being erased.  If the checkpoint is the base, also take
 * the list out of the request. */
enum err node_purge_add_list(struct node_purge *p, struct bytes list, bool is_base) MUST_USE;
/* Return a copy of the state.  Its list is valid until the next transition. */
struct purge_progress node_purge_progress(const struct node *n);
/* Set the last purge of the base. */
void node_purge_announce(struct node_purge *p, uint64_t number);
/* Take on a later purge.  is_missed says that its list is unknown. */
void node_purge_see(struct node_purge *p, uint64_t number, bool is_missed);
/* Record that the history from before a missed purge has gone. */
void node_purge_end_missed(struct node_purge *p);
void node_purge_end_carried(struct node_purge *p);
/* Record that all purges are complete on this device. */
void node_purge_complete(struct node_purge *p);
/* Make the last purge incomplete again, and write that to the journal. */
enum err node_purge_reopen(struct node *n) MUST_USE;
void node_purge_cancel_request(struct node_purge *p);

extern const struct part node_purge_part;

#endif
