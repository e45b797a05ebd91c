/* SPDX-License-Identifier: MIT */
/*
 * brake.h - one device does much harm to the tree at once: the others wait for a word
 *
 * Counted are the files that a device's bundles remove or give other contents within
 * BRAKE_WINDOW_MS of its clock, but for those that it had made itself within BRAKE_WINDOW_MS
 * before: programs make files for a moment by the thousand.  The bundle that would bring them over
 * both limits (a number, and a share of the tree as it was) is held, and all of its incarnation
 * behind it, until a member accepts or rejects them in the roster.  The old tree is served
 * meanwhile.  If the log forks they stay held in the branch where they stand (node_accept.c).
 *
 * So is a bundle that no honest device makes, and whose one step would keep programs here waiting:
 * enum brake_why.  These limits are counted before it is applied, and always hold.
 *
 * Each device that may write decides for itself, and its decision stands in its journal.  What is
 * counted is not kept over a restart: then a device may go on for as much again.
 *
 * Rows: TABLE_STATE 'k', incarnation -> first bundle held, when (ms since 1970), why unless
 * BRAKE_MASS
 */
#ifndef BRAKE_H
#define BRAKE_H

#include "core/log.h"

#define BRAKE_WINDOW_MS (10 * 60 * 1000)
#define BRAKE_PERCENT 30
#define BRAKE_FILES 1000
#define BRAKE_DEVICES_MAX 64 /* counted at once; the one that was counted least goes */

/* Twice what a program may make, for devices that work apart can nest more than each of them. */
#define BRAKE_DEPTH (2 * VIEW_DEPTH_MAX)
/* From directories to their parents, for all that a bundle places: what a full one of moves takes.
 */
#define BRAKE_STEPS (512 * VIEW_DEPTH_MAX)

enum brake_why {
	BRAKE_NONE,
	BRAKE_MASS, /* much is removed or rewritten */
	BRAKE_LARGE, /* more than BUNDLE_RECORDS_STEP records */
	BRAKE_DEEP, /* a directory is put deeper than BRAKE_DEPTH; or more than BRAKE_STEPS */
	BRAKE_FULL /* it makes inodes, and the tree has an eighth more than it may */
};

struct brake;
struct brake_limits {
	uint32_t percent; /* of the tree; 0: no brake */
	uint64_t files; /* and more than so many */
};
struct braked { /* one incarnation that is held */
	uint64_t inc, from; /* from: the first bundle held */
	int64_t wall_ms;
	enum brake_why why;
};

struct brake *brake_new(struct kv *kv, const struct brake_limits *limits); /* NULL: no memory */
void brake_free(struct brake *b); /* accepts NULL */
enum err brake_load(struct brake *b) MUST_USE;
/*
 * A bundle of another device is about to be applied: count, and hold its incarnation if that is too
 * much (*why, else BRAKE_NONE).
 */
struct brake_tree { /* before it is applied */
	void *arg;
	uint64_t files; /* names in it */
	/* Whether it knows an inode, and that was not made by the device at or after since_ms. */
	bool (*stood)(void *arg, struct inode_id inode, const struct device_id *device,
		      uint64_t since_ms);
	bool (*parent)(void *arg, struct inode_id dir, struct inode_id *ret); /* view_parent() */
	bool full; /* BRAKE_FULL */
};
enum err brake_look(struct brake *b, struct step *s, const struct bundle *of,
		    const struct brake_tree *tree, enum brake_why *why) MUST_USE;
/* What follows the name of a device that is held for that: "removed ...". */
const char *brake_text(enum brake_why why);
/* Somebody has decided: hold it no more. */
enum err brake_release(struct brake *b, struct step *s, uint64_t inc) MUST_USE;
enum err brake_replay(struct brake *b, struct bytes body) MUST_USE; /* J_BRAKE */
uint32_t brake_count(const struct brake *b);
const struct braked *brake_at(const struct brake *b, uint32_t k); /* borrowed until a change */

#endif
