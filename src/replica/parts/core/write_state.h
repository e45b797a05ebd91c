/* SPDX-License-Identifier: MIT */
/*
 * write_state.h - whether this device has an incarnation to write in
 *
 * A device writes to its current incarnation, which is one log.  After a start it resumes that
 * log.  It needs a new incarnation if it has none, or if the store was moved.  Later it begins a
 * new one when the current one is limited, forked or outdated.  A folder has a fixed number of
 * slots for incarnations, so each attempt can fail.  The usual transitions are:
 *
 *	WAITING -> ACTIVE                 the start resumes the current incarnation
 *	WAITING -> PENDING -> ACTIVE      the start needs a new one
 *	PENDING, ACTIVE -> FULL           no slot is free
 *
 * write_state.c has the complete table.  The state is in memory only, and every run begins in
 * WRITE_WAITING.  The only illegal transition is a second start.  node_begin() excludes it, so no
 * input from a peer or from the disk can cause it.
 *
 * Five flags of other parts also restrict writing, but they are not states.  Each caches an answer
 * of the roster or the log.  A peer's message can change that answer in any phase:
 *
 *	admitted     this device has the folder key, or is a helper
 *	unsettled    the tree must be rebuilt
 *	own_limited  members accept nothing more of the current incarnation
 *	own_ended    the incarnation was limited since the tree was last settled, forks aside
 *	apart        the right to write follows only from several roster heads together
 */
#ifndef WRITE_STATE_H
#define WRITE_STATE_H

enum write_phase {
	WRITE_WAITING, /* for EV_START, and for admission to the folder */
	WRITE_PENDING, /* a new incarnation begins as soon as the tree is settled */
	WRITE_ACTIVE, /* the current incarnation is in use */
	WRITE_FULL, /* the last attempt found no free slot: this device only reads */
	/* A waiting device also replaces a limited or forked incarnation, and that can fail. */
	WRITE_WAITING_FULL,
	WRITE_PENDING_FULL,
};
#define WRITE_PHASES (WRITE_PENDING_FULL + 1)

enum write_input {
	WRITE_RESUME, /* start with the current incarnation */
	WRITE_RENEW, /* start, and ask for a new incarnation */
	WRITE_BEGUN, /* an incarnation has begun */
	WRITE_NO_SLOT, /* an incarnation could not begin */
};
#define WRITE_INPUTS (WRITE_NO_SLOT + 1)

/* A zeroed struct is the initial state.  The flags are independent of the phase. */
struct write_state {
	enum write_phase phase;
	bool moved; /* the store was copied or restored before this run */
	bool fresh; /* the current incarnation began in this run */
	bool is_frozen; /* writes are refused until a checkpoint is loaded: node_rescue.c */
	bool cuts_due; /* what a crash left unsealed is still to be cut, once the tree is settled */
};

/* Return true if the table allows this input in this phase. */
bool write_state_allows(enum write_phase phase, enum write_input input);

/* Record whether the store was moved.  The start may come later, when the device is admitted. */
void write_state_set_moved(struct write_state *w, bool moved);

/* Leave the waiting phase.  has_incarnation tells whether the store has a current incarnation. */
void write_state_start(struct write_state *w, bool has_incarnation);

/* Record the result of an attempt to begin an incarnation. */
void write_state_begun(struct write_state *w);
void write_state_no_slot(struct write_state *w);

static inline void write_state_set_frozen(struct write_state *w, bool is_frozen)
{
	w->is_frozen = is_frozen;
}

static inline void write_state_set_cuts_due(struct write_state *w, bool cuts_due)
{
	w->cuts_due = cuts_due;
}

static inline bool write_state_is_started(const struct write_state *w)
{
	return w->phase != WRITE_WAITING && w->phase != WRITE_WAITING_FULL;
}

static inline bool write_state_is_pending(const struct write_state *w)
{
	return w->phase == WRITE_PENDING || w->phase == WRITE_PENDING_FULL;
}

static inline bool write_state_is_active(const struct write_state *w)
{
	return w->phase == WRITE_ACTIVE;
}

static inline bool write_state_is_full(const struct write_state *w)
{
	return w->phase == WRITE_FULL || w->phase == WRITE_WAITING_FULL ||
	       w->phase == WRITE_PENDING_FULL;
}

/*
 * Return true if this device continues an incarnation of an earlier run.  Only then can members
 * have more of its bundles than the store has.
 */
static inline bool write_state_is_resumed(const struct write_state *w)
{
	return write_state_is_started(w) && !write_state_is_pending(w) && !w->fresh;
}

#endif
