/* SPDX-License-Identifier: MIT */
/*
 * node_clock.h - the folder's time, and the time that expiry may trust
 *
 * The folder's time is the local clock, or that of other members if they show that the local clock
 * is wrong.  Each step runs with the folder's time as its wall time.
 */
#ifndef NODE_CLOCK_H
#define NODE_CLOCK_H

#include "replica/parts/core/part.h"
#include "replica/parts/time/clocks.h"
#include "replica/parts/time/expiry.h"

enum node_date_flags { /* of a J_DATE entry */
		       NODE_DATE_CONFIRMED = 1, /* another device's clock agreed */
		       NODE_DATE_BEHIND = 2, /* expiry_is_behind() */
		       NODE_DATE_CTIMES = 4, /* the daemon noted arrivals: node_ctimes.h */
		       NODE_DATE_LATE = 8 /* the device is catching up: node_late.c */
};
#define NODE_DATE_REMOTE_MS 1000 /* between two J_DATE entries, while bundles arrive */

/* ---- queries ---- */

/* Return the folder's time at the last step. */
int64_t node_clock_wall_ms(const struct node *n);
/* Return the amount to add to the local clock to get the folder's time. */
int64_t node_clock_correction_ms(const struct node *n);
/* Return true if the local clock has jumped since the last step.  Then step EV_CLOCK without a
 * message.  up_usec is the monotonic time plus the time slept. */
bool node_clock_has_jumped(const struct node *n, uint64_t up_usec, int64_t wall_ms);

/*
 * Return the time that expiry may trust, as of the last step: data dated before this time minus
 * the retention time may be deleted.  It does not follow jumps, and it trails the folder's time
 * after a pause.  A caller that is told to trust the clock uses node_clock_wall_ms() instead.
 */
int64_t node_clock_expiry_ms(const struct node *n);
/* Return true if the hourly sweep has found expired history since the last call. */
bool node_clock_take_expired(struct node *n);

struct node_clock_fault {
	int64_t offset_ms; /* positive if the clock is ahead; 0 if it is unset and nothing is known
			    */
	bool unset; /* it shows a time before TIMES_EARLIEST_MS */
	bool certain; /* otherwise the local clock may be the wrong one */
	bool corrected; /* that device uses the time of other members */
};
/* Return true if a member's clock is off.  For a member that is not connected, this is the last
 * reading since the start. */
bool node_clock_fault(const struct node *n, const struct device_id *device,
		      struct node_clock_fault *ret);

/* ---- for the other parts of the node ---- */

enum err node_clock_on_clock(struct node *n, struct event *ev) MUST_USE;
/* Write J_DATE if the last one is out of date.  Call it before records enter the tree. */
void node_clock_note_date(struct node *n, bool remote);
void node_clock_note_late(struct node *n, bool is_late); /* journal NODE_DATE_LATE */
int64_t node_clock_history_date(void *tree); /* struct view_hooks: now */
int64_t node_clock_arrival(void *tree); /* struct view_hooks: arrived */
bool node_clock_preceded(void *tree, struct where in); /* struct view_hooks: preceded */
/* Return the bundles that the members had when this device first joined, or NULL.  The caller does
 * not own the vector. */
const struct vector *node_clock_admission(struct tree_state *tree);
enum err node_clock_replay_date(struct tree_state *tree, struct bytes body) MUST_USE; /* J_DATE */

/* Return true in the first step of each day since the start.  All daily writes and checks happen
 * then, so that an idle disk wakes only once. */
bool node_clock_is_new_day(const struct node *n);
/* Return the length of the pauses that do not count for expiry yet. */
int64_t node_clock_paused_ms(const struct node *n);
/* Return the readings of the members' clocks. */
const struct clocks *node_clock_readings(const struct node *n);

/* Let the timestamps of this step stay at a past time.  They still follow the known changes. */
void node_clock_hold_back_stamps(struct node *n, int64_t time_ms);

/* Send this device's clock to all peers at the end of the step. */
void node_clock_tell_again(struct node *n);

extern const struct part node_clock_part;

#endif
