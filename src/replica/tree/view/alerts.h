/* SPDX-License-Identifier: MIT */
/*
 * alerts.h - find mass changes in the records that are applied, and remember how to undo them
 *
 * Alerts are derived from the records, like the history.  Every device therefore finds them by
 * itself, whether it wrote the records or receives them weeks later, and finds them again when its
 * index is rebuilt.  The visible tree does not depend on them.
 *
 * Each record that removes, rewrites or renames something leaves an *entry* (alert_rows.h).  The
 * entries of a device pass through these states:
 *
 *	in the window --limits exceeded--> in a change --decision--> deleted by alerts_sweep()
 *	      `--older than ALERTS_WINDOW_MS--------------------------------^
 *
 * A *change* starts with the whole window, so it includes the files before the limit was reached.
 * It grows until the device has destroyed little for ALERTS_WINDOW_MS.  An *alert* is the list of
 * one device's undecided changes.  If alert_rules.warns() says no, a change counts as decided from
 * the start.  The last few decided changes are remembered, to recognize the records that undo them.
 *
 * Harmless files (harm.h) are part of a change, because another member may hold it back.  But only
 * the other files raise its alert.  An alert that nobody decides ends with the history.
 *
 * Entries also form *runs*, without a pause.  revert_scope.h uses them to tell a change from the
 * ordinary work just before and after it.
 *
 * Functions that return enum err can fail with ERR_NOMEM, ERR_IO and ERR_DAMAGED.
 */
#ifndef ALERTS_H
#define ALERTS_H

#include "codec/decision.h"
#include "replica/tree/history/alert_rows.h"

/* A device's own file does not count for so long after its creation: programs make many of them. */
#define ALERTS_YOUNG_MS (UINT64_C(10) * 60 * 1000)
/* The longest time over which oplog/brake counts, so that what it holds is an alert elsewhere. */
#define ALERTS_WINDOW_MS (2 * ALERTS_YOUNG_MS)

enum alert_kind {
	ALERT_MASS_CHANGE,
	ALERT_LARGE_SHARE, /* this and the next are accidents (accidents.h) */
	ALERT_MANY_DELETED
};

struct alert {
	enum alert_kind kind;
	struct device_id device;
	struct alert_change latest; /* the newest undecided change */
	uint64_t changes, files; /* of all undecided changes */
	int64_t since_ms; /* when the oldest began, by the author's clock */
};

/* Turn the guard on.  The rules must outlive the view. */
void alerts_enable(struct view *v, const struct alert_rules *rules);

/* Take note of a record that view_apply() has put into the write set, or of a decision. */
void alerts_note(struct view *v, const struct record *r);

/* Return true if the author of a record created its inode at most ALERTS_YOUNG_MS before. */
bool alerts_is_young(struct view *v, const struct device_id *author, const struct record *r);

/*
 * Return true if a record that is about to be applied destroys only what a recent mass change, or
 * its undoing, has written.  A DECISION_RESTORING exempts only such records from the guard.
 */
bool alerts_is_restoring(struct view *v, const struct record *r);

/* Return true if a version was written to undo a mass change. */
bool alerts_is_restored(struct view *v, const struct origin *version);

/* Return true if an inode was created by the author of a change, during or just after it. */
bool alerts_is_made_in(struct view *v, const struct device_id *author, const struct alert_change *c,
		       struct inode_id inode);

/* Find the alert about a device.  Returns ERR_NOENT if there is none. */
enum err alerts_find(struct view *v, const struct device_id *d, struct alert *ret) MUST_USE;
/* Find the alert about the next device after *after, which is NULL at first.  Or ERR_NOENT. */
enum err alerts_next(struct view *v, const struct device_id *after, struct alert *ret) MUST_USE;
/* Find the newest change of a device, decided or not.  Returns ERR_NOENT if there is none. */
enum err alerts_last_change(struct view *v, const struct device_id *d,
			    struct alert_change *ret) MUST_USE;

/*
 * Return true if a mass change is undecided, or may be under way because a device has passed half
 * of both limits within its window.  now_ms is the local time.  A failure also returns true.
 */
bool alerts_are_pending(struct view *v, int64_t now_ms);

/* Accept the changes of a device as far as accepted() returns true for their records. */
typedef bool alerts_accepted(void *arg, const struct device_id *d, struct dot dot, struct where in);
enum err alerts_accept_where(struct view *v, const struct device_id *d, alerts_accepted *accepted,
			     void *arg) MUST_USE;

/* End the alerts about mass changes that arrived before cutoff_ms.  Sets *oldest_ms to the arrival
 * of the oldest one that is left, or to INT64_MAX.  STORED(0.4.0): releases before 0.5.0 promised
 * to keep an alert until its decision, so one of theirs counts as arriving at now_ms. */
enum err alerts_expire(struct view *v, int64_t now_ms, int64_t cutoff_ms,
		       int64_t *oldest_ms) MUST_USE;

/* Delete a bounded number of rows that are no longer needed, including the accidents dated before
 * cutoff_ms.  Sets *more if some are left. */
enum err alerts_sweep(struct view *v, int64_t cutoff_ms, bool *more) MUST_USE;

#endif
