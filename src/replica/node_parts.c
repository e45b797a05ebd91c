// SPDX-License-Identifier: MIT
/* node_parts.c - see node_parts.h */
#include "replica/node_parts.h"
#include "replica/node_backfill.h"
#include "replica/node_checkpoint.h"
#include "replica/node_floor.h"
#include "replica/node_floor_raise.h"
#include "replica/node_impl.h"
#include "replica/node_purge_run.h"
#include "replica/node_rescue.h"

struct part {
	enum journal_kind first, last; /* its entries */
	enum err (*load)(struct node *n);
	enum err (*replay)(struct node *n, const struct compact_entry *entry);
	bool (*needs)(struct node *n, const struct compact_entry *entry);
	enum err (*tick)(struct node *n);
	size_t (*room)(const struct node *n);
	enum err (*end_step)(struct node *n, const struct event *ev);
	uint64_t (*deadline)(const struct node *n);
};

static const struct part parts[] = {
	{J_CHECKPOINT, J_BASE, node_checkpoint_load, node_checkpoint_replay, node_checkpoint_needs,
	 node_checkpoint_tick, node_checkpoint_room, node_checkpoint_end_step,
	 node_checkpoint_deadline},
	{J_FLOOR, J_HISTORY, node_floor_load, node_floor_raise_replay, node_floor_raise_needs,
	 node_floor_raise_tick, node_floor_raise_room, node_floor_raise_end_step,
	 node_floor_raise_deadline},
	{J_RESCUE, J_RESCUED, node_rescue_load, node_rescue_replay, node_rescue_needs,
	 node_rescue_tick, node_rescue_room, node_rescue_end_step, node_rescue_deadline},
	{J_BACKFILL, J_BACKFILL, node_backfill_load, node_backfill_replay, node_backfill_needs,
	 node_backfill_tick, node_backfill_room, node_backfill_end_step, node_backfill_deadline},
	{J_PURGE, J_PURGE, node_purge_run_load, node_purge_replay, node_purge_needs,
	 node_purge_run_tick, node_purge_room, node_purge_run_end_step, node_purge_run_deadline},
};

/* A replica without struct node_io only replays the entries. */
static size_t active_parts(const struct node *n)
{
	return n->config.io.read ? ARRAY_LEN(parts) : 0;
}

bool node_parts_init(struct node *n)
{
	n->checkpoints = checkpoints_new(n->kv, &n->config.io);
	n->checkpoint = node_checkpoint_new(n);
	n->floor = node_floor_new();
	n->rescue = node_rescue_new();
	n->backfill = node_backfill_new();
	n->purge = node_purge_new();
	return n->checkpoints && n->checkpoint && n->floor && n->rescue && n->backfill && n->purge;
}

void node_parts_fini(struct node *n)
{
	node_purge_free(n->purge);
	node_backfill_free(n->backfill);
	node_rescue_free(n->rescue);
	node_floor_free(n->floor);
	node_checkpoint_free(n->checkpoint);
	checkpoints_free(n->checkpoints);
}

enum err node_parts_load(struct node *n)
{
	enum err e = checkpoints_load(n->checkpoints);

	for (size_t k = 0; k < ARRAY_LEN(parts) && !e; k++)
		e = parts[k].load(n);
	return e;
}

static const struct part *owner_of(enum journal_kind kind)
{
	for (size_t k = 0; k < ARRAY_LEN(parts); k++)
		if (parts[k].first <= kind && kind <= parts[k].last)
			return &parts[k];
	return NULL;
}

bool node_parts_has(enum journal_kind kind)
{
	return owner_of(kind) != NULL;
}

enum err node_parts_replay(struct node *n, const struct compact_entry *entry)
{
	const struct part *owner = owner_of(entry->kind);

	return owner ? owner->replay(n, entry) : fail(ERR_DAMAGED);
}

bool node_parts_needs(struct node *n, const struct compact_entry *entry)
{
	const struct part *owner = owner_of(entry->kind);

	return !owner || owner->needs(n, entry);
}

enum err node_parts_tick(struct node *n)
{
	enum err e = ERR_OK;

	for (size_t k = 0; k < active_parts(n) && !e; k++)
		e = parts[k].tick(n);
	return e;
}

size_t node_parts_room(const struct node *n)
{
	size_t room = 0;

	for (size_t k = 0; k < active_parts(n); k++)
		room += parts[k].room(n);
	return room;
}

enum err node_parts_end_step(struct node *n, const struct event *ev)
{
	enum err e = ERR_OK;

	for (size_t k = 0; k < active_parts(n) && !e; k++)
		e = parts[k].end_step(n, ev);
	return e;
}

uint64_t node_parts_deadline(const struct node *n)
{
	uint64_t due = UINT64_MAX;

	for (size_t k = 0; k < active_parts(n); k++) {
		const uint64_t part_due = parts[k].deadline(n);

		due = MIN(due, part_due);
	}
	return due;
}
