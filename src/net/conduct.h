/* SPDX-License-Identifier: MIT */
/*
 * conduct.h - what one device may cost us, and what follows when it lies
 *
 * Whoever is over a budget is not read from until it is within it again: an honest one is only
 * slowed, by TCP.  Whoever lies is dropped and kept out for a time that doubles with each lie.
 * Both go by device: it does not help to come again.  Times are monotonic, in usec.  One thread.
 */
#ifndef CONDUCT_H
#define CONDUCT_H

#include <stdbool.h>
#include <stdint.h>

/* So many at once, then so many a second. */
#define CONDUCT_REQUESTS_BURST 1000000
#define CONDUCT_REQUESTS_RATE 100000
#define CONDUCT_RECORDS_BURST 4000000
#define CONDUCT_RECORDS_RATE 50000
#define CONDUCT_BYTES_BURST (1u << 30)
#define CONDUCT_BYTES_RATE (32u << 20)
#define CONDUCT_SIGNATURE 16 /* requests that one to be verified counts for */
#define CONDUCT_BAR_MIN_USEC UINT64_C(1000000)
#define CONDUCT_BAR_MAX_USEC UINT64_C(3600000000)
#define CONDUCT_FORGIVE_USEC UINT64_C(86400000000) /* without a lie: the next is a first one */

struct conduct_bill { /* of one message */
	uint32_t requests; /* itself, and each name or record of the roster in it */
	uint32_t records;
	uint32_t bytes; /* but for contents that were asked for */
};
struct conduct { /* zeroed: nothing is known against it */
	uint64_t full_usec[3]; /* the buckets, see ratelimit_charge() */
	uint64_t slowed_usec; /* in all */
	uint64_t barred_usec; /* until when it is kept out */
	uint64_t bar_usec; /* for how long it was, last */
	uint32_t lies;
	uint8_t other_version; /* of the protocol, which kept it from its last session; or 0 */
	bool is_too_old; /* its last session ended because it lacked FEATURES_REQUIRED */
	bool unreadable; /* it has signed a bundle that is none: its log ends there */
};
/* For how long it is not to be read from now; 0: it may go on. */
uint64_t conduct_charge(struct conduct *c, const struct conduct_bill *b, uint64_t now);
void conduct_lied(struct conduct *c, uint64_t now);
static inline bool conduct_is_barred(const struct conduct *c, uint64_t now)
{
	return now < c->barred_usec;
}

#endif
