/* SPDX-License-Identifier: MIT */
/* failing.h - a kv in front of another, the n-th access to which fails */
#ifndef FAILING_H
#define FAILING_H

#include "replica/db/kv.h"

struct failing { /* fails_at 0: none does */
	struct kv kv;
	struct kv *under;
	uint64_t calls, fails_at;
	bool wrote; /* something */
};

static inline bool failing_due(struct failing *k)
{
	return ++k->calls == k->fails_at;
}

static inline enum err failing_get(void *self, struct bytes key, struct bytes *ret)
{
	struct failing *k = self;

	return failing_due(k) ? ERR_IO : k->under->ops->get(k->under->self, key, ret);
}

static inline enum err failing_put(void *self, struct bytes key, struct bytes value)
{
	struct failing *k = self;

	if (failing_due(k))
		return ERR_IO;
	k->wrote = true;
	return k->under->ops->put(k->under->self, key, value);
}

static inline enum err failing_del(void *self, struct bytes key)
{
	struct failing *k = self;

	if (failing_due(k))
		return ERR_IO;
	k->wrote = true;
	return k->under->ops->del(k->under->self, key);
}

static inline enum err failing_next(void *self, const struct kv_from *from, struct bytes *key,
				    struct bytes *value)
{
	struct failing *k = self;

	return failing_due(k) ? ERR_IO : k->under->ops->next(k->under->self, from, key, value);
}

static const struct kv_ops failing_ops = {
	.get = failing_get, .put = failing_put, .del = failing_del, .next = failing_next};

#endif
