// SPDX-License-Identifier: MIT
/* node_backfill.c - see node_backfill.h */
#include "replica/node_backfill.h"
#include "replica/node_impl.h"

struct node_backfill {
	bool unused;
};

struct node_backfill *node_backfill_new(void)
{
	return calloc(1, sizeof(struct node_backfill));
}

void node_backfill_free(struct node_backfill *state)
{
	free(state);
}

enum err node_backfill_load(struct node *n)
{
	(void)n;
	return ERR_OK;
}

enum err node_backfill_replay(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return ERR_OK;
}

bool node_backfill_needs(struct node *n, const struct compact_entry *entry)
{
	(void)n;
	(void)entry;
	return true;
}

enum err node_backfill_tick(struct node *n)
{
	(void)n;
	return ERR_OK;
}

size_t node_backfill_room(const struct node *n)
{
	(void)n;
	return 0;
}

enum err node_backfill_end_step(struct node *n, const struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

uint64_t node_backfill_deadline(const struct node *n)
{
	(void)n;
	return UINT64_MAX;
}

enum err node_backfill_on_message(struct node *n, struct event *ev)
{
	(void)n;
	(void)ev;
	return ERR_OK;
}

enum err node_backfill_begin(struct node *n)
{
	(void)n;
	return ERR_OK;
}
