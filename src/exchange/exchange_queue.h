/* SPDX-License-Identifier: MIT */
/*
 * exchange_queue.h - choose the paths that need a decision, and execute their actions in order
 *
 * Only paths that have changed are examined, so the cost of a change does not depend on the size of
 * the trees.  A change must *settle* for a second.  Temporary files are gone by then, a new file
 * has its ignore rule, both halves of a rename are known, and a mass deletion has raised its alert.
 *
 * The files of one side cross in the order of their versions, which is the order of closing.  So a
 * file is *deferred* while an earlier one has yet to settle, unless that one has failed.
 *
 * A *sweep* takes the paths that are due, and visits them once for each phase.  This module makes
 * no system call: the caller supplies the time, and executes the actions.
 */
#ifndef PEERFS_EXCHANGE_QUEUE_H
#define PEERFS_EXCHANGE_QUEUE_H

#include "exchange/exchange_plan.h"

constexpr uint64_t EXCHANGE_SETTLE_USEC = 1'000'000;
constexpr size_t EXCHANGE_WHY = 200;

struct exchange_ops {
	void *arg;
	uint64_t (*now_usec)(void *arg);
	/* Read the changes of both sides into the queue.  Returns false if the exchange must pause.
	 */
	bool (*refresh)(void *arg);
	/* Compare a file of ours with one of the same size on either side. */
	enum exchange_answer (*is_equal)(void *arg, const struct exchange_entry *ours,
					 enum exchange_side side, const struct exchange_entry *file,
					 char why[EXCHANGE_WHY]);
	/* Execute an action, unless its target has changed.  It may change the source's time. */
	bool (*execute)(void *arg, struct exchange_action *action, struct inode_id *ret_created,
			char why[EXCHANGE_WHY]);
	/* Wait until each file of ours that this computer has closed has its version. */
	void (*await_saves)(void *arg);
};

struct exchange_pending { /* a path that needs a decision */
	uint64_t since_usec, due_usec;
	bool is_change; /* it is not only the result of an action */
	unsigned deferred_saves; /* how many of its versions were deferred */
	uint64_t deferred_save; /* the timestamp of the last one */
	unsigned failures;
	enum exchange_side to; /* these two describe the last failure */
	char why[EXCHANGE_WHY];
};

struct exchange_queue {
	struct exchange_trees trees;
	struct exchange_ops ops;
	struct map *pending; /* path -> struct exchange_pending */
	struct map *held[EXCHANGE_SIDES]; /* the topmost private paths -> enum exchange_privacy */
	uint64_t held_changes; /* counts the changes of those maps */
	uint64_t changed_usec; /* when either side last changed by itself */
	uint64_t cause_usec; /* since when the clash has waited whose copy is being read, or 0 */
	struct {
		struct exchange_visit *visits;
		uint32_t count, capacity, next;
		enum exchange_phase phase;
		uint64_t began_usec;
		struct exchange_horizon { /* the earliest version that the sweep leaves out */
			uint64_t saved, due_usec;
		} horizons[EXCHANGE_SIDES];
	} sweep;
};

/* The queue must not move afterwards.  Load the base next, and then call exchange_queue_reset(). */
void exchange_queue_init(struct exchange_queue *q, struct exchange_ops ops,
			 struct exchange_files files);
void exchange_queue_fini(struct exchange_queue *q);

/* Forget all entries of a side, because it is about to be read again. */
void exchange_queue_reset(struct exchange_queue *q, enum exchange_side side, uint64_t now_usec);

/* Take note of the entry at a path, which may be absent.  An entry that replaces a directory takes
 * its contents away.  Returns false, and does nothing, if the tree lacks the parent. */
bool exchange_queue_update(struct exchange_queue *q, enum exchange_side side, struct bytes path,
			   const struct exchange_entry *entry, uint64_t now_usec);

/* Examine a path of one side again, with everything below it. */
void exchange_queue_review(struct exchange_queue *q, enum exchange_side side, struct bytes path,
			   uint64_t now_usec);

/* Give each path that has failed another attempt now. */
void exchange_queue_retry(struct exchange_queue *q, uint64_t now_usec);

/* Read a value of the map "pending". */
struct exchange_pending exchange_queue_pending(struct bytes value);

/* Return true if a path has failed again after its sides were read anew. */
static inline bool exchange_queue_is_stuck(const struct exchange_pending *p)
{
	return p->failures >= 2;
}

/* Find out again why each of our held-back paths is held back: a rule may no longer match it. */
void exchange_queue_review_reasons(struct exchange_queue *q, uint64_t now_usec);

/* Return true if each change that was read up to a time has been dealt with, or is stuck. */
bool exchange_queue_has_caught_up(const struct exchange_queue *q, uint64_t usec);

/* Return when exchange_queue_step() next has work, or UINT64_MAX. */
uint64_t exchange_queue_due(const struct exchange_queue *q);

/* Visit one path.  Returns false if nothing is due, or if the exchange must pause. */
bool exchange_queue_step(struct exchange_queue *q);

#endif
