/* SPDX-License-Identifier: MIT */
/*
 * grade.h - how well this replica knows that another device has a file
 *
 * Only keepers report their contents, so every other device has the grade COPY_NONE, as has a
 * distrusted keeper.  Grades are for reports and for choosing candidates.  None of them shows that
 * the file's blocks were read.
 */
#ifndef GRADE_H
#define GRADE_H

#include "replica/node.h"

/* Grade a device's copy of a file as it is here.  This device has COPY_NONE.  For a directory, only
 * the difference between COPY_NONE and the other grades has a meaning. */
enum copy_grade grade_of(struct node *n, struct inode_id file, const struct device_id *device);

/* Count the keepers whose copy has at least this grade.  without may be NULL. */
uint32_t grade_count(struct node *n, struct inode_id file, enum copy_grade min,
		     const struct device_id *without);

/* Write the names of the keepers whose copy counts, one on each line, as far as they fit. */
void grade_holders(struct node *n, struct inode_id file, char *buf, size_t size);

/* Return the next other keeper, or NULL after the last.  *position is 0 at first. */
const struct device_id *grade_next_keeper(struct node *n, uint32_t *position);

/* Which promises satisfy "wait --copies".  An absent keeper cannot be asked, so it meets all. */
enum grade_demand {
	GRADE_USABLE, /* a connected keeper has no failing bucket */
	GRADE_NOT_FAILING, /* it also has no overdue check */
	GRADE_PASSED, /* its store has also passed since EV_CHECK_KEEPERS */
};

/* The keepers whose sessions carry nothing, but have not ended yet.  They count as absent.  A
 * pointer to this may be NULL. */
struct grade_silent {
	uint32_t count;
	struct device_id keepers[MEMBERS_MAX];
};

bool grade_is_silent(const struct grade_silent *silent, const struct device_id *keeper);

/* Count the keepers that have promised a file, and meet a demand. */
uint32_t grade_count_meeting(struct node *n, struct inode_id file, enum grade_demand demand,
			     const struct grade_silent *silent);

/* Count the keepers that do not meet a demand, whatever they have promised. */
uint32_t grade_count_failing(struct node *n, enum grade_demand demand,
			     const struct grade_silent *silent);

/* Return a keeper that is not silent, and has yet to answer a request for a check; or NULL. */
const struct device_id *grade_find_checking(struct node *n, const struct grade_silent *silent);

/* Return true if blocks can be requested from a device now, directly or through a member. */
bool grade_is_reachable(struct node *n, const struct device_id *device);

#endif
