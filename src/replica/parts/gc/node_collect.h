/* SPDX-License-Identifier: MIT */
/*
 * node_collect.h - garbage collection of contents: requests, reports and the schedule
 *
 * The replica collects by itself, unless node_config.keep_ms is 0 or the device is a helper.
 * EV_COLLECT asks for a round now.  It returns a ticket, or ERR_BUSY while another request waits,
 * or ERR_NOTSUP on a helper.  Rounds run in ticks, also on a full disk.
 */
#ifndef NODE_COLLECT_H
#define NODE_COLLECT_H

#include "replica/parts/core/part.h"
#include "replica/retention/collect.h"
#include "replica/retention/disk_order.h"

struct collect_report {
	struct collect_result last; /* of the last round; all zeros before the first */
	uint64_t rounds; /* that have ended since the start, except dry runs */
	uint64_t productive_rounds; /* those that freed a block or deleted a version */
	uint64_t freed_bytes; /* since the start */
	int64_t ended_ms; /* the folder's time when the last round ended; 0: none has */
	uint64_t rested_usec; /* a round before this time would take too much of the processor */
	bool skipped; /* the last request was not served, because the tree must be rebuilt */
};

/* Return true once the request with this ticket has been served. */
bool node_collect_done(const struct node *n, uint64_t ticket);
/* Get the result of the last EV_COLLECT that was served.  The totals are the current ones. */
void node_collect_answer(const struct node *n, struct collect_report *ret);
/* Get the state of the store by the configured retention, as of the last round that measured it. */
void node_collect_report(const struct node *n, struct collect_report *ret);

/* Return the files whose history takes the most space, as of that round. */
const struct history_costs_top *node_collect_costliest(const struct node *n);

struct collect_range { /* of the history that a round has left */
	int64_t start_ms; /* nothing in it ended before this time */
	int64_t keep_ms; /* the retention time, or 0 if something has outlasted it */
	int64_t expired_ms; /* what ended before this time had expired; 0: nothing expires */
	int64_t requested_ms; /* the earliest start_ms since the last EV_COLLECT, or 0 */
};
/* Get the range after the last round.  Returns false if no round has seen all of the history. */
bool node_collect_range(const struct node *n, struct collect_range *ret);

enum collect_obstacle {
	COLLECT_OBSTACLE_NONE,
	COLLECT_OBSTACLE_AWAITED, /* a member that has not answered may have the node */
	COLLECT_OBSTACLE_LOST, /* no member can read the file */
	COLLECT_OBSTACLE_HISTORY, /* the node is of a replaced or deleted version of the file */
	COLLECT_OBSTACLE_DUPLICATE /* the lost node is of an equal version behind the file's own */
};
/* Find a file or conflict copy whose manifest node the last round lacked, and say why.  The user
 * may be advised to remove that file, so this checks that the report still holds. */
enum collect_obstacle node_collect_find_obstacle(struct node *n, struct inode_id *ret);

/* Get the holds that the last round has reported, except those whose upload has resumed.  Return
 * their number. */
uint32_t node_collect_holds(struct node *n, struct hold_report ret[HOLD_REPORTS_MAX]);
/* Return this folder's claim on its disk, and what it gives up there, as of the last round. */
struct disk_claim node_collect_claim(const struct node *n);
struct disk_order node_collect_order(const struct node *n);
/* Return true if a hold kept an expired version in the last round that stored the holds. */
bool node_collect_has_held(const struct node *n);
/* Return true if a reachable keeper has yet to confirm the latest changes. */
bool node_collect_awaits_keeper(struct node *n);

struct collect_blocker {
	struct device_id device;
	int64_t since_ms; /* its last acknowledgement, or else its admission */
	bool connected;
};
/* List the members that have not acknowledged what COLLECT_UNSTABLE waits for, in the answer or in
 * the report.  Return their number, at most max. */
uint32_t node_collect_blockers(struct node *n, bool of_answer, struct collect_blocker *ret,
			       uint32_t max);

/* Start a round that frees all garbage.  If that is less than bytes, it also drops superseded
 * versions for which no other device relies on this one, the oldest first. */
void node_collect_reclaim(struct node *n, uint64_t bytes);
/* Schedule a background round, and let it drop all such versions. */
void node_collect_reclaim_later(struct node *n);
/* Start the next background round now, if one is scheduled. */
void node_collect_hurry(struct node *n);
/* Return true if the store may have blocks that only an uncommitted draft has, or has had.  That
 * ends with the draft's commit, or with a round that follows its removal by itself. */
bool node_collect_has_unshared(const struct node *n);
/* Helpers and buckets wait for that twice as long as a busy file takes to be committed. */
#define COLLECT_UNSHARED_WAIT_MS 60000
/* Schedule a background round for the end of the collector's rest. */
void node_collect_count_soon(struct node *n);
/* Return false if such a round would find nothing to free. */
bool node_collect_may_reclaim(const struct node *n);
/* Return true while a round runs or is about to. */
bool node_collect_is_busy(const struct node *n);
bool node_collect_is_running(const struct node *n);

struct collect_listener {
	void *arg;
	/* Called for each block of every version that has not expired, whether it stores the
	 * block or not.  Names may repeat. */
	void (*block)(void *arg, const struct hash *name);
	/* Called for a manifest node that is not here.  The blocks below it are left out. */
	void (*unread)(void *arg, const struct missing *node);
	/* Called once, in a step.  If complete is false, the listing was given up. */
	void (*done)(void *arg, bool complete);
};
/* List the live blocks in a round that drops nothing.  Return ERR_BUSY while another listing waits
 * or runs, and ERR_NOTSUP on a helper. */
enum err node_collect_list(struct node *n, const struct collect_listener *listener) MUST_USE;

/* ---- for the other parts of the node ---- */

enum err node_collect_on_event(struct node *n, struct event *ev) MUST_USE; /* EV_COLLECT */
/* Change node_config.keep_ms, from the next round on.  0 changes nothing. */
void node_collect_set_retention(struct node *n, int64_t keep_ms);
uint64_t node_collect_deadline(const struct node *n);
/* Report the vector that is stable now. */
void node_collect_stable(struct node *n, const struct vector *stable);
void node_collect_history_grew(struct node *n); /* without a record */
void node_collect_history_fetched(struct node *n); /* from other members */
void node_collect_touched(struct node *n, struct inode_id file); /* by a record */
void node_collect_keep(struct node *n, const struct hash *block); /* something relies on it now */
/* Keep a block of another device's draft until a version has it, or for wait_usec. */
enum err node_collect_anticipate(struct node *n, const struct hash *block,
				 uint64_t wait_usec) MUST_USE;
/* Stop waiting for the versions of such blocks, and collect the blocks soon. */
void node_collect_end_anticipation(struct node *n);

/* Report that a keeper may now have the files whose last readable versions are spared. */
void node_collect_review_fallbacks(struct node *n);
/* Return the time before which ended versions have expired, or were given up by a request. */
int64_t node_collect_cutoff_ms(const struct node *n);

extern const struct part node_collect_part;

#endif
