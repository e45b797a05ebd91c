// SPDX-License-Identifier: MIT
/* version_fetch.c - see version_fetch.h */
#include "replica/parts/load/version_fetch.h"
#include "replica/parts/core/core.h"

#define STEP_BLOCKS 256

struct first_missing {
	struct kv *kv;
	struct hash name;
};

static enum err stop_at_missing(void *arg, const struct missing *block)
{
	struct first_missing *first = arg;

	first->name = block->name;
	return mapping_has(first->kv, &block->name);
}

static enum err want_if_missing(void *node, const struct missing *block)
{
	struct node *n = node;
	const struct missing alone = {
		.name = block->name, .kind = block->kind, .stored = block->stored};
	const enum err e = mapping_has(n->kv, &block->name);

	if (e != ERR_NOENT)
		return e;
	return fetch_want(n->fetch, &alone, FETCH_PIN, (struct waiter){WAITER_RESTORE, 0});
}

enum err version_fetch_step(struct node *n, struct version_fetch *f,
			    const struct manifest *manifest)
{
	struct first_missing first = {.kv = n->kv};
	struct mapping_walk walk = {
		.show = stop_at_missing, .arg = &first, .off = f->offset, .looks = STEP_BLOCKS};
	enum err e = mapping_walk(n->kv, manifest, &walk);

	f->offset = walk.off;
	f->is_waiting = e == ERR_NOENT;
	if (walk.blind)
		return ERR_UNREACHABLE;
	if (!e)
		return walk.off >= manifest->size ? ERR_OK : ERR_AGAIN;
	if (e != ERR_NOENT)
		return e;
	if (f->is_local)
		return ERR_UNREACHABLE;
	if (!fetch_peers(n->fetch) || fetch_is_wanted(n->fetch, &f->awaited))
		return ERR_AGAIN;
	if (memcmp(&first.name, &f->awaited, sizeof(first.name)) == 0) /* Its request has failed. */
		return ERR_UNREACHABLE;
	f->awaited = first.name;
	walk = (struct mapping_walk){
		.show = want_if_missing, .arg = n, .off = walk.off, .looks = STEP_BLOCKS};
	e = mapping_walk(n->kv, manifest, &walk);
	if (e == ERR_FULL || e == ERR_EXIST) /* A later step requests the rest. */
		return ERR_AGAIN;
	return e ? e : ERR_AGAIN;
}

bool version_fetch_is_ready(const struct node *n, const struct version_fetch *f)
{
	return !f->is_waiting || (fetch_peers(n->fetch) && !fetch_is_wanted(n->fetch, &f->awaited));
}
