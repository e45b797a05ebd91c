/* SPDX-License-Identifier: MIT */
/* dial_log.h - what dials have found out about addresses: their last errors, and their host names
 */
#ifndef PEERFS_DIAL_LOG_H
#define PEERFS_DIAL_LOG_H

#include "net/link.h"

#define DIAL_LOG_OTHER_DEVICE "another computer answers"

struct keep;

/* These three are for the loop's thread.  An empty text hides the address.  NULL means that a dial
 * begins, and replaces no error. */
void dial_log_error(struct link *l, struct keep *k, const char *addr, const char *text);
void dial_log_clear(struct link *l, struct keep *k);
void dial_log_resolved(struct link *l, const char *name, const struct sockaddr *to);

/* Forget the addresses that the last round of dials has not tried, such as one that a beacon once
 * named.  This is for the loop's thread. */
void dial_log_begin_round(struct link *l, struct keep *k);

/* Show the last error of each address at which a device was dialled lately, and since its last
 * session.  show runs under the link's lock. */
void dial_log_each(struct link *l, uint32_t folder, const struct device_id *who,
		   void (*show)(void *arg, const char *addr, const char *text), void *arg);

/* Return true if the dials for a folder have yet to begin, or if the first round for some device is
 * not over.  This is for the loop's thread. */
bool dial_log_is_first_round(struct link *l, uint32_t folder);

/* Find a HOST:PORT that has recently led to a numeric address. */
bool dial_log_name_of(struct link *l, const char *addr, char ret[WIRE_ADDR_MAX]);

#endif
