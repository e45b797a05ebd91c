/* SPDX-License-Identifier: MIT */
/*
 * grade.h - how well this replica knows that another device has a file
 *
 * Only keepers report their contents, so every other device has the grade COPY_NONE.  Grades are
 * for reports and for choosing candidates.  None of them shows that the file's blocks were read.
 */
#ifndef GRADE_H
#define GRADE_H

#include "replica/node.h"

/* The grades, in rising order.  A copy counts from COPY_PROMISED on. */
enum copy_grade {
	COPY_NONE,
	COPY_ASSIGNED, /* the keeper should have the file, but has not confirmed it or lost it */
	COPY_LAPSED, /* it confirmed the file, but has been silent for a week or more */
	COPY_PROBABLE, /* it confirmed the file, but must renew that, as after a change of keepers
			*/
	COPY_PROMISED, /* its promise is valid */
	COPY_CHECKED, /* it is also reachable, and its store has passed since EV_CHECK_KEEPERS */
};

/* Grade a device's copy of a file as it is here.  This device has COPY_NONE.  For a directory, only
 * the difference between COPY_NONE and the other grades has a meaning. */
enum copy_grade grade_of(struct node *n, struct inode_id file, const struct device_id *device);

/* Count the keepers whose copy has at least this grade.  without may be NULL. */
uint32_t grade_count(struct node *n, struct inode_id file, enum copy_grade min,
		     const struct device_id *without);

/* Write the names of the keepers whose copy counts, one on each line, as far as they fit. */
void grade_holders(struct node *n, struct inode_id file, char *buf, size_t size);

/* Which promises satisfy "wait --copies".  An absent keeper cannot be asked, so it meets both. */
enum grade_demand {
	GRADE_NOT_FAILING, /* a connected keeper has no overdue check and no failing bucket */
	GRADE_PASSED, /* its store has also passed since EV_CHECK_KEEPERS */
};

/* Count the keepers that have promised a file, and meet a demand. */
uint32_t grade_count_meeting(struct node *n, struct inode_id file, enum grade_demand demand);

/* Count the keepers that do not meet a demand, whatever they have promised. */
uint32_t grade_count_failing(struct node *n, enum grade_demand demand);

/* Return true if blocks can be requested from a device now, directly or through a member. */
bool grade_is_reachable(struct node *n, const struct device_id *device);

#endif
