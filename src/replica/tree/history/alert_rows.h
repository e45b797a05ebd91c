/* SPDX-License-Identifier: MIT */
/*
 * alert_rows.h - the rows in which the mass-change guard remembers what each device destroyed
 *
 * alerts.h explains the design.  Each key starts with TABLE_ALERT and a letter:
 *
 *	'a' device		struct alert_author
 *	'e' device position	struct alert_entry
 *	'i' inode device	struct alert_latest
 *	'c' device ~first	struct alert_change; the newest sorts first
 *	'n' device ~first	struct alert_change of an accident (accidents.h)
 *	'w' device		struct alert_window
 *	'b' device		struct alert_window of a burst (accidents.c)
 *
 * A position orders the entries of one device.  It is the timestamp of the entry's record, raised
 * where necessary to keep positions increasing.  It is never read as a time.
 *
 * Functions that return bool return false if the row is absent.  Failures are in v->bad.
 */
#ifndef ALERT_ROWS_H
#define ALERT_ROWS_H

#include "replica/tree/author_clock.h"
#include "replica/tree/row_types.h"

enum alert_entry_kind { ALERT_REMOVED = 1, ALERT_REWRITTEN, ALERT_MOVED };

/* What a change costs the user.  view/harm.h has the rule. */
enum harm { HARM_FILE, HARM_REPOSITORY, HARM_GENERATED, HARM_INTENDED };

/* One record that removed, rewrote or renamed something, with what is needed to undo it. */
struct alert_entry {
	uint64_t position;
	uint64_t run; /* the position of the first entry of its run */
	bool after_pause; /* a short pause, which does not end the run, came before it */
	uint64_t elapsed_ms; /* of the author's struct author_clock */
	int64_t wall_ms;
	enum alert_entry_kind kind;
	struct dot dot;
	struct where in; /* seq 0: a local record that was in no bundle yet */
	struct inode_id inode;
	enum harm harm;
	uint64_t weight; /* the files that it adds to an accident */
	bool deletes; /* it removes or trashes them, and no other file takes their name */
	/* The state before the record: */
	enum inode_type type;
	bool had_links; /* the inode had several names */
	struct dot version;
	int64_t mtime_ns;
	struct name_id name_id;
	struct spot place;
};

/* The latest entry of one device about one inode. */
struct alert_latest {
	uint64_t position;
	bool counted; /* the inode is part of the device's count */
};

/* The entries of one device from first to last, which together passed the limits. */
struct alert_change {
	uint64_t first, last;
	uint64_t files;
	int64_t first_ms, last_ms; /* by the author's clock */
	struct dot last_dot, bulk_dot; /* its last record, and the last one when it grew by much */
	struct where last_in, bulk_in; /* their bundles */
	bool raised; /* it is shown as an alert, unless accepted_through covers it */
	uint64_t raised_at; /* the position at which a mass change was raised */
	int64_t arrived_ms; /* the local time of its last record, by which a mass change expires */
};

/* The recent entries of a device that have a weight. */
struct alert_window {
	uint64_t first, last;
	uint64_t files, deleted;
	uint64_t total; /* the folder had at least so many files that count */
};

struct alert_author {
	struct device_id device;
	struct author_clock clock;
	uint64_t last; /* the position of the latest entry */
	uint64_t first; /* the window, or the growing change, starts at this position */
	uint64_t files; /* counted since first */
	uint64_t harmless; /* those of them that raise no alert */
	struct dot intended; /* the record after the device's latest DECISION_INTENDED */
	uint64_t names; /* in the tree since first, at most */
	bool growing; /* the entries since first are a mass change */
	uint64_t active_ms, active_files; /* elapsed_ms and files when it last grew by much */
	uint64_t run; /* the current run */
	int64_t run_ms; /* the wall time of its latest entry */
	uint64_t accepted_through; /* changes that start at or before this position are decided */
	uint64_t swept; /* the entries before this position belong to alerts, or are deleted */
	bool prune; /* there may be too many decided changes */
	struct dot restore_mark; /* the device's latest DECISION_RESTORING */
	uint64_t restore_from; /* the change that it undoes wrote nothing before this timestamp */
	uint64_t restore_first,
		restore_last; /* the timestamps that the marks of one day apply to */
	int64_t restore_ms; /* the wall time of the first of them */
};

/* What the guard needs from the replica.  The view has none if the guard is off. */
struct alert_rules {
	void *arg;
	uint32_t percent;
	uint64_t files; /* a mass change exceeds both limits */
	/* Find the device behind a writer id.  Returns false if it is unknown. */
	bool (*device)(void *arg, uint64_t life, struct device_id *ret);
	/* Return the local time at which a record is applied.  A replay must give the same. */
	int64_t (*local_ms)(void *arg, const struct device_id *author, const struct record *r);
	/* Return true if a record is within the base, so that its entry may be missing. */
	bool (*is_in_base)(void *arg, struct dot dot);
	/* Return true if a mass change that includes this record raises an alert. */
	bool (*warns)(void *arg, const struct record *r);
	/* Return true if a device's acceptance of an author's undecided changes counts. */
	bool (*may_accept)(void *arg, const struct device_id *by, const struct device_id *author);
	/* Called when an entry was written.  news: an alert may have appeared or ended. */
	void (*changed)(void *arg, bool news);
};

/* Read a device's row.  If it has none, *ret is set to the initial state. */
bool alert_rows_author(struct view *v, const struct device_id *d, struct alert_author *ret);
/* Read the row of the first device after *after, or of the first device if after is NULL. */
bool alert_rows_next_author(struct view *v, const struct device_id *after,
			    struct alert_author *ret);
void alert_rows_put_author(struct view *v, const struct alert_author *a);

/* Read the first entry of a device at or after a position. */
bool alert_rows_entry(struct view *v, const struct device_id *d, uint64_t from,
		      struct alert_entry *ret);
/* Write an entry, and make it the latest one of its inode. */
void alert_rows_put_entry(struct view *v, const struct device_id *d, const struct alert_entry *e,
			  bool counted);
void alert_rows_delete_entry(struct view *v, const struct device_id *d,
			     const struct alert_entry *e);
bool alert_rows_latest(struct view *v, const struct device_id *d, struct inode_id inode,
		       struct alert_latest *ret);

/* Read the newest change of a device that starts at or before a position. */
bool alert_rows_change(struct view *v, const struct device_id *d, uint64_t position,
		       struct alert_change *ret);
void alert_rows_put_change(struct view *v, const struct device_id *d, const struct alert_change *c);
void alert_rows_delete_change(struct view *v, const struct device_id *d,
			      const struct alert_change *c);

/* The same for accidents.  Writing one without files deletes it. */
bool alert_rows_accident(struct view *v, const struct device_id *d, uint64_t position,
			 struct alert_change *ret);
void alert_rows_put_accident(struct view *v, const struct device_id *d,
			     const struct alert_change *c);
struct alert_window alert_rows_window(struct view *v, const struct device_id *d);
void alert_rows_put_window(struct view *v, const struct device_id *d, struct alert_window w);
struct alert_window alert_rows_burst(struct view *v, const struct device_id *d);
void alert_rows_put_burst(struct view *v, const struct device_id *d, struct alert_window w);

static inline bool alert_rows_is_harmless(const struct alert_entry *e)
{
	return e->harm == HARM_GENERATED || e->harm == HARM_INTENDED;
}

static inline bool alert_rows_is_undecided(const struct alert_author *a,
					   const struct alert_change *c)
{
	return c->raised && c->first > a->accepted_through;
}

/*
 * Return true if an undecided mass change replaced or removed something, which must then be kept.
 * Every collector of history or contents asks this before it deletes.
 *
 * inode is the file or directory, or zeros if it is not known.  ended is the stamp of the record
 * that replaced the version or removed the name, or zeros if it is not known.
 */
bool alert_rows_protects(struct view *v, struct inode_id inode, struct stamp ended);
/* Return true if a device that has destroyed much within the last window_ms has changed this inode,
 * so that a mass change may yet include it. */
bool alert_rows_may_protect(struct view *v, struct inode_id inode, int64_t now_ms,
			    uint64_t window_ms);

#endif
