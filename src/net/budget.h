/* SPDX-License-Identifier: MIT */
/*
 * budget.h - how often a source address may make us work: token buckets in a fixed table
 *
 * Addresses share a bucket by a hash under a secret, so nobody can choose whose it empties, and
 * there is nothing to fill or to evict.  One thread.
 */
#ifndef BUDGET_H
#define BUDGET_H

#include "base/ids.h"
#include <sys/socket.h>

#define BUDGET_BUCKETS 1024

struct budget_source { /* what counts as one address */
	uint8_t b[16];
};
/* IPv4, mapped or not: the address.  IPv6: its /64, which one host may own; but a link-local one
 * whole, for all neighbours share that /64. */
struct budget_source budget_source(const struct sockaddr *from);

struct budget {
	uint32_t burst, each_ms; /* so many at once, then one in so long */
	uint8_t secret[KEY_LEN]; /* random */
	uint64_t full_ms[BUDGET_BUCKETS];
};
/* Take one if there is one.  now_ms: monotonic. */
bool budget_take(struct budget *b, const struct budget_source *from, uint64_t now_ms);

struct budget_total { /* one bucket for all addresses */
	uint32_t burst, each_ms;
	uint64_t full_ms;
};
/* Take a token.  Returns false if there is none. */
bool budget_take_total(struct budget_total *b, uint64_t now_ms);

#define BUDGET_RECENT_MAX 256

struct budget_recent { /* the addresses that were added last; zeroed: none */
	struct budget_source at[BUDGET_RECENT_MAX]; /* the oldest first */
	size_t count;
};
/* Make an address the newest.  If the list is full, the oldest is forgotten. */
void budget_recent_add(struct budget_recent *r, const struct budget_source *source);
bool budget_recent_has(const struct budget_recent *r, const struct budget_source *source);

#endif
