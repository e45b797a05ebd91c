/* SPDX-License-Identifier: MIT */
/*
 * part.h - the hooks through which the replica drives its parts
 *
 * A part is a module with a private state and one struct part.  Every member of that is optional.
 * node_parts.c lists the parts, in the order in which their hooks are called.
 */
#ifndef PART_H
#define PART_H

#include "replica/step/step.h"

struct node;
struct tree_state;

struct compact_entry {
	enum journal_kind kind;
	struct bytes body;
	uint64_t at; /* journal offset of the body */
};

struct part {
	size_t slot, size; /* PART_STATE() */
	unsigned waits_for; /* the doubts about the tree that stop its work: node_trust.h */
	bool needs_io; /* without struct node_io, it only loads and replays */

	bool (*init)(struct node *n); /* returns false without memory */
	void (*fini)(struct node *n); /* also called if init has failed, or has not run */
	enum err (*load)(struct node *n); /* reads its rows, before the replay */

	uint8_t entries[4]; /* the kinds of journal entries that it replays */
	enum err (*replay)(struct node *n, const struct compact_entry *entry);
	/* Return false if a compaction may drop one of those entries. */
	bool (*needs)(struct node *n, const struct compact_entry *entry);

	enum err (*start)(struct node *n); /* in EV_START */
	enum err (*rebuilt)(struct node *n); /* the tree was replaced; it must not write entries */
	void (*roster_grew)(struct node *n);

	void (*begin_step)(struct node *n, const struct event *ev); /* before the event's handler */
	/* Both run after the handler.  end_step is skipped if that of an earlier part has failed.
	 */
	void (*note_step)(struct node *n, const struct event *ev);
	enum err (*end_step)(struct node *n, const struct event *ev);

	uint64_t (*deadline)(const struct node *n); /* when it needs a tick; UINT64_MAX: never */
	size_t (*room)(const struct node *n); /* the journal space that its next tick needs */
	enum err (*tick)(struct node *n);
	enum err (*full_tick)(struct node *n); /* in place of tick, on a full disk */

	/* Assert its invariants between two steps, once started.  It must be cheap and change
	 * nothing. */
	void (*check)(struct node *n);
};

/* Have a zeroed state allocated for this pointer of struct node, before any hook is called. */
#define PART_STATE(field)                                                                          \
	.slot = offsetof(struct node, field), .size = sizeof(*((struct node *)0)->field)

/* Allocate the states, and then call init.  Returns false without memory. */
bool part_init_all(struct node *n);
/* Call fini and free the states, in reverse order. */
void part_fini_all(struct node *n);
/* Return the part that replays journal entries of this kind, or NULL. */
const struct part *part_of_entry(const struct node *n, enum journal_kind kind);
/* Each of these calls one hook of all parts, and returns the first error. */
enum err part_load_all(struct node *n) MUST_USE;
enum err part_start_all(struct node *n) MUST_USE;
enum err part_rebuilt_all(struct node *n) MUST_USE;
void part_roster_grew_all(struct node *n);
void part_begin_step_all(struct node *n, const struct event *ev);
enum err part_end_step_all(struct node *n, const struct event *ev) MUST_USE;
enum err part_tick_all(struct node *n, const struct part *const *order) MUST_USE;
size_t part_room_all(const struct node *n);
void part_check_all(struct node *n);

#endif
