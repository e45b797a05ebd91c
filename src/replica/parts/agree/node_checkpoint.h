/* SPDX-License-Identifier: MIT */
/*
 * node_checkpoint.h - propose, verify and adopt checkpoints
 *
 * peerfs-checkpoint(5) describes the protocol.
 */
#ifndef NODE_CHECKPOINT_H
#define NODE_CHECKPOINT_H

#include "codec/member.h"
#include "replica/checkpoint/checkpoints.h"
#include "replica/parts/core/part.h"

/* ---- for the daemon ---- */

enum checkpoint_activity {
	CHECKPOINT_IDLE,
	CHECKPOINT_AWAITS_ACKS, /* this admin wants to make one */
	CHECKPOINT_MAKING,
	CHECKPOINT_AWAITS_APPROVAL, /* of the candidate, by other members */
	CHECKPOINT_FETCHING,
	CHECKPOINT_VERIFYING,
	CHECKPOINT_AWAITS_DECISION, /* about a mass change or held changes */
	CHECKPOINT_DELAYS_PURGE, /* purge_wait.h */
	CHECKPOINT_LOADING
};
struct checkpoint_status {
	enum checkpoint_activity activity;
	bool is_enabled; /* false if a member lacks them, or in a compatible folder */
	bool is_behind; /* the tree is incomplete or outdated until a checkpoint has been loaded */
	bool has_request; /* node_checkpoint_request() has not been served yet */
	bool has_spare_rows; /* the rows of a replaced tree are still being deleted */
	uint64_t base, candidate; /* numbers; 0: none */
	int64_t base_ms; /* when the base was made */
	uint64_t base_bytes;
	uint64_t log_bytes; /* of the bundles after the base */
	uint64_t done, total; /* bytes, while fetching */
};
void node_checkpoint_status(struct node *n, struct checkpoint_status *ret);
/* Return true if a user waits for a checkpoint, on this device or on an admin that has said so. */
bool node_checkpoint_is_requested(const struct node *n);

enum checkpoint_blocker {
	BLOCKER_NONE,
	BLOCKER_OLD_VERSION, /* it does not support checkpoints */
	BLOCKER_NO_ACK, /* it has not acknowledged the changes */
	BLOCKER_NO_APPROVAL, /* it has not verified the candidate */
	BLOCKER_MISMATCH, /* it has computed another tree for the candidate */
	BLOCKER_NOT_ADOPTED /* it has not confirmed the base, so nothing is truncated */
};
struct checkpoint_member {
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1];
	bool is_self, is_connected;
	bool is_silent; /* another device that is not connected, or whose folder has stopped */
	bool has_tree;
	bool delays_purge; /* the reason for BLOCKER_NO_APPROVAL */
	bool has_report; /* false after a recovery from a bucket, which has no reports */
	enum checkpoint_blocker blocker;
	uint64_t base, floor, erased; /* as in its last report */
	struct history_range history, stored; /* the same */
};
/* Step through the members, with *cursor 0 at first.  Returns false after the last one. */
bool node_checkpoint_next_member(struct node *n, uint32_t *cursor, struct checkpoint_member *ret);

/* ---- for the other parts of the node ---- */

/*
 * Make a checkpoint of all changes up to now, unless the base has them and no purge is pending.
 * Returns ERR_REFUSED if this device is no admin, and ERR_VERSION if checkpoints are not enabled.
 */
enum err node_checkpoint_request(struct node *n) MUST_USE;

/* Return a checkpoint that must replace the tree, or NULL.  It is trusted, complete and valid.  Its
 * number is above the base's.  node_floor.c adopts it. */
const struct checkpoint *node_checkpoint_to_load(const struct node *n);
/* Return true if this device has made or approved a checkpoint, and applies all its bundles. */
bool node_checkpoint_has_applied(struct node *n, const struct checkpoint *x);
/* Return true if the members agree that the logs may be truncated up to the base.  If they would
 * agree except that the roster lacks the statement that excludes older versions, write it. */
bool node_checkpoint_may_truncate(struct node *n);
/* Tell the module that the state of node_floor.c, node_rescue.c or node_purge.c has changed. */
void node_checkpoint_wake(struct node *n);
/* Return true while unused checkpoints may still be stored.  A compaction would keep them. */
bool node_checkpoint_is_drop_due(const struct node *n);
/* Return true while a checkpoint is being fetched or loaded that will replace the tree. */
bool node_checkpoint_is_behind(const struct node *n);

enum err node_checkpoint_on_message(struct node *n, struct event *ev) MUST_USE; /* EV_CHECKPOINT */
uint64_t node_checkpoint_deadline(const struct node *n);

extern const struct part node_checkpoint_part;

#endif
