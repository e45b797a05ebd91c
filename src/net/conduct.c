// SPDX-License-Identifier: MIT
/* conduct.c - see conduct.h.  A bill comes when the work is done: a bucket may be in debt. */
#include "net/conduct.h"
#include "base/ratelimit.h"

uint64_t conduct_charge(struct conduct *c, const struct conduct_bill *b, uint64_t now)
{
	const uint64_t requests = ratelimit_charge(
		&c->full_usec[0], b->requests, CONDUCT_REQUESTS_BURST, CONDUCT_REQUESTS_RATE, now);
	const uint64_t records = ratelimit_charge(&c->full_usec[1], b->records,
						  CONDUCT_RECORDS_BURST, CONDUCT_RECORDS_RATE, now);
	const uint64_t bytes = ratelimit_charge(&c->full_usec[2], b->bytes, CONDUCT_BYTES_BURST,
						CONDUCT_BYTES_RATE, now);
	const uint64_t wait = MAX(requests, MAX(records, bytes));

	c->slowed_usec += wait;
	return wait;
}

void conduct_lied(struct conduct *c, uint64_t now)
{
	const bool first = !c->lies || now > c->barred_usec + CONDUCT_FORGIVE_USEC;

	c->bar_usec = first ? CONDUCT_BAR_MIN_USEC : MIN(2 * c->bar_usec, CONDUCT_BAR_MAX_USEC);
	c->barred_usec = now + c->bar_usec;
	c->lies++;
}
