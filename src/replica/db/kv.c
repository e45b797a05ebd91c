// SPDX-License-Identifier: MIT
/*
 * kv.c - the calls of kv.h, and the kv that is a map in memory alone
 *
 * The checks of key and value sizes stand here, so that each kv behind the interface may rely on
 * them and none of them can differ.
 */
#include "replica/db/kv.h"
#include "base/map.h"
#include <stdlib.h>

static void check_key(struct bytes key)
{
	assert(key.len >= 1 && key.len <= KV_KEY_MAX);
}

enum err kv_get(struct kv *kv, struct bytes key, struct bytes *ret)
{
	check_key(key);
	return kv->ops->get(kv->self, key, ret);
}

enum err kv_has(struct kv *kv, struct bytes key)
{
	struct bytes value;

	check_key(key);
	return kv->ops->has ? kv->ops->has(kv->self, key) : kv->ops->get(kv->self, key, &value);
}

enum err kv_put(struct kv *kv, struct bytes key, struct bytes value)
{
	check_key(key);
	assert(value.len <= KV_VALUE_MAX);
	return kv->ops->put(kv->self, key, value);
}

enum err kv_del(struct kv *kv, struct bytes key)
{
	check_key(key);
	return kv->ops->del(kv->self, key);
}

enum err kv_next(struct kv *kv, struct bytes from, bool beyond, struct bytes *key,
		 struct bytes *value)
{
	return kv_next_in(kv, from, 0, beyond, key, value);
}

enum err kv_next_in(struct kv *kv, struct bytes from, size_t within, bool beyond, struct bytes *key,
		    struct bytes *value)
{
	const struct kv_from f = {from, beyond, within, NULL};

	return kv_next_from(kv, &f, key, value);
}

enum err kv_next_from(struct kv *kv, const struct kv_from *from, struct bytes *key,
		      struct bytes *value)
{
	check_key(from->key);
	assert(from->within <= from->key.len);
	return kv->ops->next(kv->self, from, key, value);
}

uint64_t kv_disk_reads(struct kv *kv)
{
	return kv->ops->disk_reads ? kv->ops->disk_reads(kv->self) : 0;
}

enum err kv_each(struct kv *kv, struct bytes prefix, kv_show *show, void *arg)
{
	uint8_t at[KV_KEY_MAX];
	struct bytes last = {at, prefix.len}, key, value;
	enum err e;

	memcpy(at, prefix.at, prefix.len);
	while (!(e = kv_next_in(kv, last, prefix.len, true, &key, &value))) {
		memcpy(at, key.at, key.len);
		last.len = key.len;
		e = show(arg, last, value);
		if (e)
			return e;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Absence is an answer, not a failure: it leaves no note in the trail of errors. */
static enum err map_kv_get(void *self, struct bytes key, struct bytes *ret)
{
	return map_get(self, key, ret) ? ERR_OK : ERR_NOENT;
}

static enum err map_kv_put(void *self, struct bytes key, struct bytes value)
{
	return map_put(self, key, value);
}

static enum err map_kv_del(void *self, struct bytes key)
{
	(void)map_del(self, key);
	return ERR_OK;
}

static enum err map_kv_next(void *self, const struct kv_from *from, struct bytes *key,
			    struct bytes *value)
{
	const struct bytes prefix = {from->key.at, from->within};
	struct bytes k, v, behind;

	if (!map_next_two(self, from->key, from->beyond, &k, &v, &behind) ||
	    !bytes_prefix(k, prefix))
		return ERR_NOENT;
	if (from->last)
		*from->last = !behind.at || !bytes_prefix(behind, prefix);
	*key = k;
	*value = v;
	return ERR_OK;
}

static const struct kv_ops map_ops = {
	.get = map_kv_get, .put = map_kv_put, .del = map_kv_del, .next = map_kv_next};

struct kv *kv_new_map(void)
{
	struct kv *kv = malloc(sizeof(*kv));
	struct map *m = map_new();

	if (!kv || !m) {
		free(kv);
		map_free(m);
		return NULL;
	}
	*kv = (struct kv){.ops = &map_ops, .self = m};
	return kv;
}

void kv_free_map(struct kv *kv)
{
	if (!kv)
		return;
	map_free(kv->self);
	free(kv);
}
