// SPDX-License-Identifier: MIT
/* budget.c - see budget.h */
#include "net/budget.h"
#include "base/hash.h"
#include "base/ratelimit.h"
#include <netinet/in.h>

struct budget_source budget_source(const struct sockaddr *from)
{
	struct budget_source s = {{[10] = 0xff, [11] = 0xff}};
	struct sockaddr_in four;
	struct sockaddr_in6 six;

	if (from->sa_family == AF_INET) {
		memcpy(&four, from, sizeof(four));
		memcpy(s.b + 12, &four.sin_addr, 4);
	} else if (from->sa_family == AF_INET6) {
		memcpy(&six, from, sizeof(six));
		memcpy(s.b, &six.sin6_addr, sizeof(s.b));
		if (!IN6_IS_ADDR_V4MAPPED(&six.sin6_addr) && !IN6_IS_ADDR_LINKLOCAL(&six.sin6_addr))
			memset(s.b + 8, 0, 8);
	}
	return s;
}

bool budget_take(struct budget *b, const struct budget_source *from, uint64_t now_ms)
{
	struct hash h;

	hash_keyed(b->secret, BYTES_OF(from->b), &h);
	return ratelimit_take(&b->full_ms[bytes_get_u32(h.b) % BUDGET_BUCKETS], b->burst,
			      b->each_ms, now_ms);
}

bool budget_take_total(struct budget_total *b, uint64_t now_ms)
{
	return ratelimit_take(&b->full_ms, b->burst, b->each_ms, now_ms);
}

/* Return the position of an address, or count. */
static size_t find_recent(const struct budget_recent *r, const struct budget_source *source)
{
	size_t k = 0;

	while (k < r->count && memcmp(&r->at[k], source, sizeof(*source)) != 0)
		k++;
	return k;
}

static void remove_recent(struct budget_recent *r, size_t k)
{
	assert(k < r->count);
	r->count--;
	memmove(r->at + k, r->at + k + 1, (r->count - k) * sizeof(r->at[0]));
}

void budget_recent_add(struct budget_recent *r, const struct budget_source *source)
{
	const size_t k = find_recent(r, source);

	if (k < r->count)
		remove_recent(r, k);
	else if (r->count == BUDGET_RECENT_MAX)
		remove_recent(r, 0);
	r->at[r->count++] = *source;
}

bool budget_recent_has(const struct budget_recent *r, const struct budget_source *source)
{
	return find_recent(r, source) < r->count;
}
