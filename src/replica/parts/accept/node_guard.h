/* SPDX-License-Identifier: MIT */
/*
 * node_guard.h - the replica's side of mass changes: alerts, decisions, and who holds what
 *
 * tree/alerts finds mass changes, tree/revert undoes them, and oplog/brake holds them back.  This
 * module connects them with the roster and the acknowledgements, because the devices of one folder
 * can have different settings:
 *
 * - A decision about an alert is a record in the log (codec/decision.h).  A device that holds the
 *   change cannot apply that record.  If there may be such a device, the decision comes with a
 *   *release*: a MEMBER_ACCEPT that lets the author's bundles through.  A mark in its vector says
 *   that it dismisses no alert.
 * - Any other MEMBER_ACCEPT comes from a device that held the change.  It dismisses the alert.
 * - A MEMBER_REJECT quarantines the change, and the alert goes with the rebuild.  If another member
 *   has built on the change, it is applied after all, and raises an alert on the holders too.
 * - A member may hold the records that undo a mass rewrite.  Every other writer that finds them
 *   harmless releases them.
 *
 * tree/alert_rows.h has the query for collectors, alert_rows_protects().
 */
#ifndef NODE_GUARD_H
#define NODE_GUARD_H

#include "replica/oplog/log.h"
#include "replica/parts/core/part.h"
#include "replica/tree/undo/revert.h"

/* What is known about another member and the changes of this device. */
struct node_guard_peer {
	bool holds; /* it has received changes and does not apply them */
	struct device_id cause; /* the author of the change that needs a decision there */
	bool unconfirmed; /* it has not yet said that it applied our latest mass change */
};
void node_guard_peer(struct node *n, const struct device_id *member, struct node_guard_peer *ret);

/* Sum up the events of a device (alert_events.h).  Returns ERR_NOENT if it has none. */
enum err node_guard_alert(struct node *n, const struct device_id *d, struct alert *ret) MUST_USE;
/* Step through the alerts about all devices, with *cursor 0 at first. */
bool node_guard_next_alert(struct node *n, uint32_t *cursor, struct alert *ret);
/* Step through a device's events, newest first.  *cursor is UINT64_MAX at first. */
bool node_guard_next_event(struct node *n, const struct device_id *d, uint64_t *cursor,
			   struct alert *ret);
/* Return true during the three days after an event has arrived on this device.  The author's clock
 * does not matter, and a device that was switched off gets the full time. */
bool node_guard_is_recent(const struct alert *event, int64_t now_ms);
/* Return the directory of an event, relative to the root.  It is valid until the next call. */
const char *node_guard_directory(struct node *n, const struct alert *event);
/* Return true if an event is an accident that has rewritten no file. */
bool node_guard_only_deletes(struct node *n, const struct alert *event);
/* Count the files that a device's undecided events have deleted or trashed. */
uint64_t node_guard_count_removed(struct node *n, const struct device_id *d);
/* Return true if this device is a guest's, and may not accept those events (roster_guest.h). */
bool node_guard_needs_admin(struct node *n, const struct device_id *d);
/* Return true while a new event may still be growing, so that it is too early to describe it. */
bool node_guard_is_unfolding(const struct node *n, uint64_t now_usec);

/* Find where the k-th bundle that is stored but not applied is in the journal.  Or ERR_NOENT. */
enum err node_guard_unapplied(struct node *n, uint32_t k, struct arrival *ret) MUST_USE;

/* ---- for the other parts of the node ---- */

/* Apply the roster's acceptances to the alerts.  Call this after each frame of a replay. */
enum err node_guard_review(struct tree_state *tree) MUST_USE;
enum err node_guard_on_decide(struct node *n, struct event *ev) MUST_USE; /* EV_DECIDE */

/* Return an emitter that marks each removal as intended, and passes all records to the outbox. */
struct emitter node_guard_intending_emitter(struct node *n);

/* Let a new tree find mass changes. */
void node_guard_watch(struct tree_state *tree);
/* Copy the accidents within the base into a rebuilt tree, before it replaces the live one. */
enum err node_guard_carry(struct node *n, struct tree_state *rebuilt) MUST_USE;
/* Take over the state of a rebuilt tree's alerts. */
void node_guard_take_over(struct tree_state *live, const struct tree_state *rebuilt);

extern const struct part node_guard_part;

#endif
