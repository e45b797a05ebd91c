/* SPDX-License-Identifier: MIT */
/*
 * node_clock.h - the folder's time, and the time that expiry may trust
 *
 * The folder's time is the local clock, or that of other members if they show that the local clock
 * is wrong.  Each step runs with the folder's time as its wall time.
 */
#ifndef NODE_CLOCK_H
#define NODE_CLOCK_H

#include "replica/clocks.h"
#include "replica/expiry.h"
#include "replica/step/step.h"

struct node;

enum node_date_flags { /* of a J_DATE entry */
		       NODE_DATE_CONFIRMED = 1, /* another device's clock agreed */
		       NODE_DATE_BEHIND = 2 /* expiry_is_behind() */
};

struct node_clock { /* a zeroed struct is valid */
	struct clocks clocks;
	struct expiry expiry;
	bool running; /* a step has run since the start */
	bool has_expiry; /* the journal has a J_CLOCKS entry */
	uint64_t now_usec, slept_usec; /* of the last step */
	uint64_t saved_usec; /* when J_CLOCKS was written, or the start */
	int64_t held_ms, hold_until_ms; /* offset that timestamps stay at, up to that uptime */
	uint8_t date_flags; /* of the last J_DATE */
	bool knows_admission;
	const struct vector *admission; /* what the members had when this device joined; owned */
	/* What peers are told.  The version grows when they must be told again. */
	uint32_t version;
	int64_t told_ms, told_up_ms;
	enum wire_clock_trust told_trust;
};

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

/* Set the time of the step that begins. */
void node_clock_begin_step(struct node *n, const struct event *ev);
/* Tell peers of changes, and save the expiry clock if that is due. */
enum err node_clock_end_step(struct node *n, const struct event *ev, bool may_write) MUST_USE;
enum err node_clock_on_clock(struct node *n, struct event *ev) MUST_USE;
/* Estimate the clock of a peer without FEATURE_CLOCKS from an acknowledgement that it sent. */
enum err node_clock_on_ack(struct node *n, uint64_t session, struct bytes ack) MUST_USE;
/* Write J_DATE if the last one is out of date.  Call it before records enter the tree. */
void node_clock_note_date(struct node *n, bool remote);
enum err node_clock_sweep_history(struct node *n) MUST_USE;
int64_t node_clock_history_date(void *node); /* struct view_hooks: now */
int64_t node_clock_arrival(void *node); /* struct view_hooks: arrived */
bool node_clock_preceded(void *node, struct where in); /* struct view_hooks: preceded */
/* Return the bundles that the members had when this device first joined, or NULL.  The caller does
 * not own the vector. */
const struct vector *node_clock_admission(struct node *n);
void node_clock_fini(struct node_clock *c);
enum err node_clock_replay_date(struct node *n, struct bytes body) MUST_USE; /* J_DATE */
enum err node_clock_replay_expiry(struct node *n, struct bytes body) MUST_USE; /* J_CLOCKS */
enum err node_clock_load(struct node *n) MUST_USE;

#endif
