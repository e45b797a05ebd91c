/* SPDX-License-Identifier: MIT */
/*
 * duplicates.h - detect that one device key runs on two machines
 *
 * A member has one session for each key, so two machines with one key keep replacing each other's
 * session.  Each run of a daemon has a random instance number.  A restart changes the number for
 * good, and a reconnection keeps it.  Only a second machine can make an earlier number return.
 *
 * Times are monotonic, in microseconds.  The caller serializes calls.
 */
#ifndef DUPLICATES_H
#define DUPLICATES_H

#include <stdint.h>

#define DUPLICATES_INSTANCES 4
#define DUPLICATES_ADDRESS 80
#define DUPLICATES_TEXT (2 * DUPLICATES_ADDRESS)
/* Longer than the machine without a session can wait before it dials again. */
#define DUPLICATES_HOLD_USEC UINT64_C(75000000)

/* The state of one key.  A zeroed one is empty. */
struct duplicates {
	uint32_t instances[DUPLICATES_INSTANCES]; /* the most recent first */
	char address[DUPLICATES_ADDRESS]; /* of the most recent session */
	char addresses[DUPLICATES_TEXT]; /* of both machines, separated by a comma */
	uint64_t until_usec;
};

/*
 * Record a new session.  Returns true if it shows that the key is on two machines, which raises or
 * renews the alarm.  Instance 0 stands for any run of an older version.
 */
bool duplicates_note(struct duplicates *d, uint32_t instance, const char *address, uint64_t now);

/* Raise or renew the alarm. */
void duplicates_raise(struct duplicates *d, const char *addresses, uint64_t now);

bool duplicates_is_raised(const struct duplicates *d, uint64_t now);
bool duplicates_was_raised(const struct duplicates *d); /* at any time */

#endif
