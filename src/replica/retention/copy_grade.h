/* SPDX-License-Identifier: MIT */
/*
 * copy_grade.h - the one scale for what is known about a keeper's copy of a file
 *
 * keepers_holds() and node_holds() look only at rules and valid promises, so they return
 * COPY_NONE, COPY_ASSIGNED or COPY_PROMISED.  grade_of() adds what is known from contact.
 */
#ifndef COPY_GRADE_H
#define COPY_GRADE_H

/* The grades, in rising order.  A copy counts from COPY_PROMISED on. */
enum copy_grade {
	COPY_NONE, /* the device does not keep the file */
	COPY_ASSIGNED, /* the keeper should have the file, but has not confirmed it or lost it */
	COPY_LAPSED, /* it confirmed the file, but has been silent for a week or more */
	COPY_PROBABLE, /* it confirmed the file, but must renew that, as after a new keeper */
	COPY_PROMISED, /* its promise is valid */
	COPY_CHECKED, /* it is also reachable, and its store has passed since EV_CHECK_KEEPERS */
};

#endif
